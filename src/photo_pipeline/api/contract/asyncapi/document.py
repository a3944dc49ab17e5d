"""Assemble ``/asyncapi.json``, the description of all messages (AsyncAPI 3.0)."""

import json
from collections.abc import Iterator
from functools import cache
from typing import Final, override
from urllib.parse import urlsplit

from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue
from pydantic_core import core_schema

from photo_pipeline import __version__
from photo_pipeline.api.contract.asyncapi.channels import (
    API,
    BROKER,
    FEED_QUEUE,
    REPLY_QUEUE,
    SEARCH_REPLY_QUEUE,
    Channel,
    broker_channels,
    exchange_id,
    queue_id,
    stream_channels,
)
from photo_pipeline.api.contract.asyncapi.messages import (
    DEAD_OUTCOME,
    DEAD_WORK,
    DRY_RUN,
    DRY_RUN_REPLY,
    MALFORMED,
    OUTCOME,
    REPEATED_OUTCOME,
    SEARCH_REPLY,
    SEARCH_REQUEST,
    SIZE,
    STATUS,
    WORK,
    MessageSpec,
    amqp,
    components,
)
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.contract.schemas import Json, with_schemas
from photo_pipeline.domain.photo import DETECT, RESIZE
from photo_pipeline.pipeline.broker.publisher import CONTENT_TYPE, DELIVERY_MODE
from photo_pipeline.pipeline.broker.topology import Names, Topology
from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl

_DESCRIPTION: Final = """\
The messages between the roles of the pipeline, over RabbitMQ, and from the API to its clients, \
over WebSockets.

- To receive the outcome of every photo, bind a queue of your own to the fanout exchange of \
the channel `exchange.processed_images`. An event may be repeated, with the same `event_id`.
- Messages refer to pictures and never contain them. They are persistent. Ignore unknown fields.
- RabbitMQ adds headers such as `x-death` to messages that it has delayed or dead-lettered.
"""

_API_ROLE: Final = "api"
_RECONCILE: Final = "reconcile"
_SEARCH: Final = "search"

type _Operation = tuple[str, Json]  # an operation's id, and its object in the AsyncAPI document


@cache
def asyncapi_document(
    endpoints: tuple[Endpoint, ...],
    names: Names,
    topology: Topology,
    public_url: PublicUrl = UNKNOWN,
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
        "operations": _operations(names, topology, streams),
        "components": components(),
    }
    return json.dumps(with_schemas(document, generator=_Draft7), ensure_ascii=False)


def _api_server(public_url: PublicUrl) -> Json:
    if public_url.text:
        url = urlsplit(public_url.websocket(""))
        return {"host": url.netloc, "protocol": url.scheme, "pathname": url.path or "/"}
    return {
        "host": "{api}",
        "protocol": "ws",
        "variables": {"api": {"description": "The host that serves this document."}},
    }


class _Draft7(GenerateJsonSchema):
    """Write tuples as in JSON Schema draft 7, which AsyncAPI uses."""

    @override
    def tuple_schema(self, schema: core_schema.TupleSchema) -> JsonSchemaValue:
        described = super().tuple_schema(schema)
        if (items := described.pop("prefixItems", None)) is not None:
            described["items"] = items
        return described


def _operations(names: Names, topology: Topology, streams: list[Channel]) -> Json:
    """Describe which role sends and receives which messages."""
    operations = [
        *_api_operations(names, topology, streams),
        *_reconcile_operations(names, topology),
    ]
    operations += _search_operations(names)
    for stage in topology.stages:
        operations += _stage_operations(names, topology, stage)
    for name in topology.subscribers:
        operations += _subscriber_operations(names, topology, name)
    return dict(operations)


def _reconcile_operations(names: Names, topology: Topology) -> Iterator[_Operation]:
    outcomes = [DEAD_OUTCOME] if topology.subscribers else []
    yield _send(names, _RECONCILE, names.work, WORK)
    yield _send(names, _RECONCILE, names.outcomes, OUTCOME)
    yield _receive(_RECONCILE, queue_id(names, names.dead_files), DEAD_WORK, *outcomes, MALFORMED)


def _search_operations(names: Names) -> Iterator[_Operation]:
    yield _receive(_SEARCH, queue_id(names, names.search), SEARCH_REQUEST)
    yield _operation(_SEARCH, "send", SEARCH_REPLY_QUEUE, (SEARCH_REPLY,), bindings={})
    for client in (_API_ROLE, DETECT):
        yield _receive(client, SEARCH_REPLY_QUEUE, SEARCH_REPLY, ack=False)


def _api_operations(
    names: Names, topology: Topology, streams: list[Channel]
) -> Iterator[_Operation]:
    repeated = [REPEATED_OUTCOME] if topology.subscribers else []
    yield _send(names, _API_ROLE, names.work, WORK, DRY_RUN, SIZE, SEARCH_REQUEST, *repeated)
    yield _send(names, _API_ROLE, names.outcomes, OUTCOME)
    yield _receive(_API_ROLE, REPLY_QUEUE, DRY_RUN_REPLY, ack=False)
    yield _send(names, _API_ROLE, names.status, STATUS)
    # No acknowledgements, because a lost status message does no harm: MongoDB has the status.
    yield _receive(_API_ROLE, FEED_QUEUE, STATUS, ack=False)
    for stream in streams:
        yield _operation(_API_ROLE, "send", stream.id, stream.messages, bindings={})


def _stage_operations(names: Names, topology: Topology, stage: str) -> Iterator[_Operation]:
    yield _receive(stage, queue_id(names, names.stage_queue(stage)), WORK, DRY_RUN)
    yield _operation(stage, "send", REPLY_QUEUE, (DRY_RUN_REPLY,), bindings={})
    if stage == RESIZE:
        yield _receive(stage, queue_id(names, names.sizes), SIZE)
    is_last_stage = stage == topology.stages[-1]
    forwarded = [] if is_last_stage else [WORK]
    searches = [SEARCH_REQUEST] if stage == DETECT else []
    if sent := forwarded + searches:
        yield _send(names, stage, names.work, *sent)
    yield _send(names, stage, names.outcomes, OUTCOME)
    yield _send(names, stage, names.status, STATUS)
    for delay in _delay_exchanges(names, topology):
        yield _send(names, stage, delay, WORK)
    yield _send(names, stage, names.dead, DEAD_WORK, MALFORMED)


def _subscriber_operations(names: Names, topology: Topology, name: str) -> Iterator[_Operation]:
    yield _receive(name, queue_id(names, names.subscriber_queue(name)), OUTCOME, REPEATED_OUTCOME)
    for delay in _delay_exchanges(names, topology):
        yield _send(names, name, delay, REPEATED_OUTCOME)
    yield _send(names, name, names.dead, DEAD_OUTCOME, MALFORMED)


def _delay_exchanges(names: Names, topology: Topology) -> list[str]:
    """Return the exchanges that delay retries."""
    immediate = (names.work, names.dead, names.outcomes, names.status)
    return [each.name for each in topology.exchanges if each.name not in immediate]


def _send(names: Names, role: str, exchange: str, *messages: MessageSpec) -> _Operation:
    # Outcomes and status messages may have no receiver; any other message needs one.
    mandatory = exchange not in (names.outcomes, names.status)
    bindings = amqp({"deliveryMode": int(DELIVERY_MODE), "mandatory": mandatory})
    return _operation(role, "send", exchange_id(names, exchange), messages, bindings)


def _receive(role: str, queue: str, *messages: MessageSpec, ack: bool = True) -> _Operation:
    return _operation(role, "receive", queue, messages, amqp({"ack": ack}))


def _operation(
    role: str, action: str, channel: str, messages: tuple[MessageSpec, ...], bindings: Json
) -> _Operation:
    reference = f"#/channels/{channel}"
    described = {
        "action": action,
        "channel": {"$ref": reference},
        "messages": [{"$ref": f"{reference}/messages/{each.name}"} for each in messages],
        "tags": [{"name": role}],
        "bindings": bindings,
    }
    return f"{role}.{action}.{channel}", described
