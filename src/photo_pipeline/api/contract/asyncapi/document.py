"""Assemble ``/asyncapi.json``, the description of all messages (AsyncAPI 3.0)."""

import json
from collections.abc import Iterable
from typing import Final
from urllib.parse import urlsplit

from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue
from pydantic_core import core_schema

from photo_pipeline import __version__
from photo_pipeline.api.contract.asyncapi.channels import (
    API,
    BROKER,
    broker_channels,
    stream_channels,
)
from photo_pipeline.api.contract.asyncapi.messages import components
from photo_pipeline.api.contract.asyncapi.operations import operations
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.contract.schemas import Json, with_schemas
from photo_pipeline.broker.publisher import CONTENT_TYPE
from photo_pipeline.broker.topology import Names, Topology
from photo_pipeline.urls.public_url import UNKNOWN, PublicUrl

_DESCRIPTION: Final = """\
The messages between the roles of the pipeline, over RabbitMQ, and from the API to its clients, \
over WebSockets.

- To receive the outcome of every photo, bind a queue of your own to the fanout exchange of \
the channel `exchange.processed_images`. An event may be repeated, with the same `event_id`.
- Messages refer to pictures and never contain them. They are persistent. Ignore unknown fields.
- RabbitMQ adds headers such as `x-death` to messages that it has delayed or dead-lettered.
"""


def asyncapi_document(
    endpoints: Iterable[Endpoint], names: Names, topology: Topology, public_url: PublicUrl = UNKNOWN
) -> str:
    """Return the document for *topology* and an API at *public_url* as JSON."""
    streams = stream_channels(endpoints)
    channels = [*broker_channels(names, topology), *streams]
    document: Json = {
        "asyncapi": "3.0.0",
        "info": {
            "title": "Photo Pipeline",
            "version": __version__,
            "description": _DESCRIPTION,
            "license": {"name": "MIT"},
        },
        "defaultContentType": CONTENT_TYPE,
        "servers": {
            # No real URL, because it would show where RabbitMQ runs, and its password.
            BROKER: {
                "host": "{broker}",
                "protocol": "amqp",
                "protocolVersion": "0.9.1",
                "title": "RabbitMQ",
                "variables": {"broker": {"description": "Ask the operator."}},
            },
            API: {"title": "The API", **_api_server(public_url)},
        },
        "channels": {channel.id: channel.described for channel in channels},
        "operations": operations(names, topology, streams),
        "components": components(),
    }
    return json.dumps(with_schemas(document, generator=_Draft7), ensure_ascii=False)


def _api_server(public_url: PublicUrl) -> Json:
    if public_url.text:
        scheme, host, path, *_ = urlsplit(public_url.websocket(""))
        return {"host": host, "protocol": scheme, "pathname": path or "/"}
    return {
        "host": "{api}",
        "protocol": "ws",
        "variables": {"api": {"description": "The host that serves this document."}},
    }


class _Draft7(GenerateJsonSchema):
    """Write tuples as in JSON Schema draft 7, which AsyncAPI uses."""

    def tuple_schema(self, schema: core_schema.TupleSchema) -> JsonSchemaValue:
        described = super().tuple_schema(schema)
        if (items := described.pop("prefixItems", None)) is not None:
            described["items"] = items
        return described
