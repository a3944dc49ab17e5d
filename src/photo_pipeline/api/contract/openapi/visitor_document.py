"""Derive ``/openapi.json?view=visitor``: what a key with that view may call, and what it gets."""

import json
import re
from copy import replace
from functools import cache
from typing import Any, Final

from pydantic import BaseModel, create_model

from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.openapi.document import describe_endpoints
from photo_pipeline.api.contract.openapi.json_schema import VisitorSchema
from photo_pipeline.api.contract.parts import JSON, NO_CACHE, header
from photo_pipeline.api.contract.schemas import SCHEMAS, Json, with_schemas
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.domain.views.summary import PhotoSummary
from photo_pipeline.domain.views.visitor import VisitorPhoto
from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl

_FOR_GUESTS: Final = "filename"  # a field and an order that only the guests of a share get
_IGNORED_PARAMETERS: Final = frozenset({"wait"})
_REFERENCE: Final = re.compile(rf'"{SCHEMAS}([^"]+)"')

_PHOTO_HEADERS: Final = {"ETag": header("Changes with the response.", '"9f86d081"'), **NO_CACHE}
_PHOTO_TEXT: Final = "Return a public photo. The id of any other photo is unknown."
_PHOTO_RESPONSES: Final = {
    200: Response("The photo.", VisitorPhoto, _PHOTO_HEADERS),
    304: Response("The photo has not changed.", headers=_PHOTO_HEADERS),
}


@cache
def visitor_document(
    endpoints: tuple[Endpoint, ...],
    refused_terms: frozenset[str],
    public_url: PublicUrl = UNKNOWN,
    *,
    with_keys: bool = False,
) -> str:
    """Return the document as JSON. *refused_terms* name the query fields that visitors lack."""
    admitted = [each for each in endpoints if each.access.for_visitors or not each.access.scopes]
    viewed = [_in_view(each, refused_terms) for each in admitted]
    document = describe_endpoints(viewed, public_url, with_keys=with_keys)
    document["info"]["title"] += ", the view for visitors"
    document = with_schemas(document, generator=VisitorSchema)
    for endpoint in viewed:
        if _has_view(endpoint):
            _narrow_operation(document["paths"][endpoint.path][endpoint.method.lower()])
    schemas = document["components"]["schemas"]
    del schemas[VisitorPhoto.__name__]["properties"][_FOR_GUESTS]
    document = _with_visitors_items(document)
    _remove_unused_schemas(document)
    return json.dumps(document, ensure_ascii=False)


def _has_view(endpoint: Endpoint) -> bool:
    return endpoint.query is not None and "view" in endpoint.query.model_fields


def _in_view(endpoint: Endpoint, refused_terms: frozenset[str]) -> Endpoint:
    """Return *endpoint* as it behaves for a visitor's key."""
    if endpoint.query is None or not _has_view(endpoint):
        return endpoint
    endpoint = replace(
        endpoint,
        access=replace(endpoint.access, by_token=False, for_owners=False, for_shares=False),
        query=_without_fields(endpoint.query, refused_terms | _IGNORED_PARAMETERS),
    )
    if endpoint.responses[200].content is StatusDocument:
        return replace(endpoint, text=_PHOTO_TEXT, responses=_PHOTO_RESPONSES)
    return endpoint


def _without_fields(model: type[BaseModel], names: frozenset[str]) -> type[BaseModel]:
    fields: dict[str, Any] = {
        name: (field.annotation, field)
        for name, field in model.model_fields.items()
        if name not in names
    }
    return create_model(model.__name__, **fields)


def _narrow_operation(operation: Json) -> None:
    """Remove the order for guests, and the example, which was recorded without the view."""
    for parameter in operation["parameters"]:
        if parameter["name"] == "order":
            parameter["schema"]["enum"].remove(_FOR_GUESTS)
    operation["responses"]["200"]["content"][JSON].pop("example", None)


def _with_visitors_items(document: Json) -> Json:
    """Return *document* with a VisitorPhoto wherever a list has a PhotoSummary."""
    summary = f'"{SCHEMAS}{PhotoSummary.__name__}"'
    visitor_photo = f'"{SCHEMAS}{VisitorPhoto.__name__}"'
    replaced: Json = json.loads(json.dumps(document).replace(summary, visitor_photo))
    return replaced


def _remove_unused_schemas(document: Json) -> None:
    schemas = document["components"]["schemas"]
    used: set[str] = set()
    pending = [document["paths"]]
    while pending:
        names = set(_REFERENCE.findall(json.dumps(pending.pop()))) - used
        used |= names
        pending += [schemas[name] for name in names]
    document["components"]["schemas"] = {name: schemas[name] for name in sorted(used)}
