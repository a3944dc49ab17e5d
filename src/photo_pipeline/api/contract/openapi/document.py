"""Assemble ``/openapi.json``, the description of the HTTP API (OpenAPI 3.1)."""

import json
from collections import defaultdict
from collections.abc import Sequence
from functools import cache
from typing import Final

from photo_pipeline import __version__
from photo_pipeline.api.contract import parts
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.contract.openapi.json_schema import ClientSchema
from photo_pipeline.api.contract.openapi.operation import (
    INTERNAL,
    METHOD_NOT_ALLOWED,
    NOT_FOUND,
    SECURITY_SCHEMES,
    operation,
)
from photo_pipeline.api.contract.schemas import Json, with_schemas
from photo_pipeline.domain.messages.bodies import OutcomeEvent, StatusEvent
from photo_pipeline.domain.views.visitor import VisitorPhoto
from photo_pipeline.runtime.http.middleware import REQUEST_ID
from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl

_COMMON_ERROR_ROWS: Final = "\n".join(
    f"| {each.status} | `{each.code}` | {each.detail} |"
    for each in (NOT_FOUND, METHOD_NOT_ALLOWED, INTERNAL)
)

# One line for each paragraph, because Swagger UI keeps line breaks.
_DESCRIPTION: Final = f"""\
- Bodies are JSON, except for pictures. \
Times are RFC 3339 in UTC. Widths and heights are pixels as displayed.
- A trailing slash makes no difference. `HEAD` works wherever `GET` does, except for streams.
- `{REQUEST_ID}` identifies a request in the log. Send your own id, or read it from the response.
- Errors are problem details (RFC 9457). \
Rely on `code`, which is stable; `detail` is a human-readable message. \
With `503`, `Retry-After` says when to try again.
- [/openapi.json?view=visitor](/openapi.json?view=visitor) describes only what a key with \
`view=visitor` may call and gets.
- [/asyncapi.json](/asyncapi.json) describes the messages on RabbitMQ and WebSockets.

Every endpoint may also return:

| Status | Code | Meaning |
| --- | --- | --- |
{_COMMON_ERROR_ROWS}
"""

_TAGS: Final = (
    {"name": parts.PHOTOS, "description": "Photos, their status and their files."},
    {"name": parts.OWNERS, "description": "The users of your platform."},
    {"name": parts.STREAM, "description": "Changes of photos, as they happen."},
    {"name": parts.SESSION, "description": "Browser sessions, created with an API key."},
    {"name": parts.OPERATION, "description": "Queues and dead letters."},
    {"name": parts.PROBES, "description": "Health and metrics of the process."},
)

# The calls that the ``notify`` role makes.
_WEBHOOK_HEADERS: Final = (
    parts.in_header(
        "webhook-id", "The `event_id`: the same in every attempt.", f"{parts.PHOTO_ID}:8"
    ),
    parts.in_header(
        "webhook-timestamp", "The time of this attempt, in Unix seconds.", "1790000000"
    ),
    parts.in_header(
        "webhook-signature",
        "`v1,` and the base64 of HMAC-SHA256 over `<webhook-id>.<webhook-timestamp>.<raw body>`. "
        "While the secret is replaced there are two, separated by a space.",
        "v1,K5oZ…",
    ),
)

_WEBHOOKS: Final[Json] = {
    "outcome": {
        "post": {
            "tags": [parts.PHOTOS],
            "summary": "Receive an event",
            "description": "The service posts this to each of `PHOTO_WEBHOOK_URLS` when a photo is "
            "done, has failed, was reviewed or deleted. Verify the signature, which follows "
            "Standard Webhooks, and ignore types that you do not know.",
            "operationId": "receiveOutcome",
            "parameters": [{**each, "required": True} for each in _WEBHOOK_HEADERS],
            "requestBody": {"required": True, "content": {parts.JSON: {"schema": OutcomeEvent}}},
            "responses": {
                "2XX": {"description": "Received. After any other status it is retried."}
            },
        }
    }
}


@cache
def openapi_document(
    endpoints: tuple[Endpoint, ...], public_url: PublicUrl = UNKNOWN, *, with_keys: bool = False
) -> str:
    """Return the document as JSON. *with_keys* says whether the API requires keys."""
    document = describe_endpoints(endpoints, public_url, with_keys=with_keys)
    document["webhooks"] = _WEBHOOKS
    with_models = with_schemas(document, StatusEvent, VisitorPhoto, generator=ClientSchema)
    return json.dumps(with_models, ensure_ascii=False)


def describe_endpoints(
    endpoints: Sequence[Endpoint], public_url: PublicUrl, *, with_keys: bool
) -> Json:
    """Return a document that still has model classes where their schemas belong."""
    used_tags = {endpoint.tag for endpoint in endpoints}
    paths: defaultdict[str, Json] = defaultdict(dict)
    for endpoint in endpoints:
        if endpoint.tag:
            described = operation(endpoint, with_keys=with_keys)
            paths[endpoint.path][endpoint.method.lower()] = described
    document: Json = {
        "openapi": "3.1.1",
        "info": {
            "title": "Photo Pipeline",
            "version": __version__,
            "summary": "Upload photos, follow their processing, and fetch the renditions.",
            # Put the public URL in front of the path in each Markdown link.
            "description": _DESCRIPTION.replace("](/", f"]({public_url}/"),
            "license": {"name": "MIT", "identifier": "MIT"},
        },
        "servers": _servers(public_url),
        "security": [],  # no global requirement, but linters expect the field
        "tags": [tag for tag in _TAGS if tag["name"] in used_tags],
        "paths": paths,
    }
    if with_keys:
        document["components"] = {"securitySchemes": SECURITY_SCHEMES}
    return document


def _servers(public_url: PublicUrl) -> list[Json]:
    here = {"url": public_url.path or "/"}
    if not public_url.text:
        return [here]
    # List the current host too: Swagger UI can call no other, and it may not be the public host.
    return [
        {"url": public_url.text, "description": "The public URL."},
        {**here, "description": "The host that serves this document."},
    ]
