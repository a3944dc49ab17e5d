"""The building blocks of the API documentation that endpoints share."""

import json
from importlib.resources import files
from typing import Any, Final

from pydantic import BaseModel, Field

from photo_pipeline.api.contract.endpoint import Response
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.runtime.omitted_fields import is_empty

EXAMPLES: Final[Json] = json.loads(
    files("photo_pipeline").joinpath("api", "contract", "examples.json").read_text("utf-8")
)
"""Responses of a real run, by operation id and status; see tests/generators/record_examples.py."""

# The OpenAPI tags, which group the endpoints.
PHOTOS: Final = "photos"
OWNERS: Final = "owners"
STREAM: Final = "status stream"
SESSION: Final = "session"
OPERATION: Final = "operation"
PROBES: Final = "probes"

# The schemas have no union with VisitorPhoto, which every generated client would have to narrow.
ITEMS_MEAN: Final = (
    "The photos on this page. With `view=visitor` or a share's token, each is a `VisitorPhoto`."
)

JSON: Final = "application/json"
TEXT: Final[Json] = {"type": "string"}


def header(description: str, example: str | int, *, required: bool = True) -> Json:
    """Describe a response header; without *required*, only some responses have it."""
    schema = {"type": "integer" if isinstance(example, int) else "string"}
    return {"description": description, "required": required, "schema": schema, "example": example}


NO_CACHE: Final = {
    "Cache-Control": header(
        "Only the caller's own cache may keep it, and must revalidate it.", "private, no-cache"
    )
}
NO_STORE: Final = {"Cache-Control": header("Caches must not store it.", "private, no-store")}


def optional_flag(description: str) -> Any:
    """Return a boolean field that a response has only if it is true."""
    return Field(
        default=False, exclude_if=is_empty, description=f"Present only if true. {description}"
    )


def documented_page(model: type[BaseModel], path: str, example: str = "listPhotos") -> Response:
    """Describe a page of the list at *path*. *example* is the operation id of a recorded page."""
    cursor = EXAMPLES[f"{example} 200"]["next_cursor"]
    link = header(
        "The next page (RFC 8288), if there is one.",
        f'<{path}?limit=1&cursor={cursor}>; rel="next"',
        required=False,
    )
    return Response("A page.", model, {"Link": link, **NO_CACHE})


def json_body(
    model: type[BaseModel], limit: int, *, required: bool = True, **examples: Json
) -> Json:
    """Describe a JSON body; Swagger UI fills its form with the first example."""
    optional = "" if required else "Optional. "
    return {
        "required": required,
        "description": f"{optional}At most {limit} bytes.",
        "content": {
            JSON: {
                "schema": model,
                "examples": {
                    name.replace("_", " "): {"summary": name.replace("_", " "), "value": value}
                    for name, value in examples.items()
                },
            }
        },
    }


def in_path(name: str, description: str, example: str) -> Json:
    described = in_query(name, description, TEXT)
    return {**described, "in": "path", "required": True, "example": example}


def in_query(name: str, description: str, schema: Json) -> Json:
    """Describe an optional query parameter that is not part of a query model."""
    return {"in": "query", "name": name, "description": description, "schema": schema}


def in_header(name: str, description: str, example: str) -> Json:
    """Describe an optional request header.

    The example goes into the schema. If it were on the parameter itself, Swagger UI would fill in
    the header and send it.
    """
    schema = {**TEXT, "examples": [example]}
    return {"in": "header", "name": name, "description": description, "schema": schema}


PHOTO_ID: Final[str] = EXAMPLES["uploadPhoto 202"]["id"]
ID: Final = in_path("id", "The photo's id, from the response to its upload.", PHOTO_ID)
STATUS_LOCATION: Final = {"Location": header("The status document.", f"/status/{PHOTO_ID}")}
IF_MATCH: Final = in_header("If-Match", "The `ETag` or revision of your copy.", '"7"')
