"""The endpoints of the API: a module has the models and handlers of one subject.

The ``Endpoint`` that decorates a handler declares its route and access rule. The handler's entry in
``API_DOCS``, at the end of its module, documents it. List each new module in ``MODULES``.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cache
from importlib import import_module
from typing import Final

from pydantic import BaseModel

from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.errors import PhotoPipelineError

MODULES: Final = (
    "uploads.photos",
    "photos.status",
    "uploads.upload_urls",
    "uploads.tus",
    "uploads.replacing",
    "presets",
    "photos.listing",
    "photos.days",
    "photos.batches",
    "photos.labels",
    "photos.deletion",
    "photos.restoring",
    "photos.duplicates",
    "photos.similar",
    "photos.editing",
    "photos.covering",
    "photos.upload_texts",
    "photos.reprocessing",
    "pictures.fetching",
    "pictures.downloads",
    "pictures.download_links",
    "owners",
    "tokens",
    "shares",
    "moderation.reports",
    "moderation.queue",
    "moderation.deciding",
    "moderation.decisions",
    "blocklist",
    "streams.websocket",
    "streams.server_sent_events",
    "session",
    "monitoring.counts",
    "monitoring.queues",
    "monitoring.probes",
    "jobs",
    "dead_letters.listing",
    "dead_letters.replay",
    "dead_letters.discard",
    "web_ui",
    "documentation",
)
"""The documentation lists the endpoints in this order."""


@dataclass(frozen=True)
class EndpointDoc:
    """The fields of an ``Endpoint`` that describe it to clients."""

    text: str
    responses: Mapping[int, Response]
    parameters: tuple[Json, ...] = ()
    query: type[BaseModel] | None = None
    body: Json | None = None
    errors: tuple[type[PhotoPipelineError], ...] = ()


API_DOCS: Final[dict[Endpoint, EndpointDoc]] = {}


@cache
def all_endpoints() -> tuple[Endpoint, ...]:
    """Return the endpoints of all MODULES; merge the API_DOCS entry into each that has a tag."""
    endpoints: list[Endpoint] = []
    for name in MODULES:
        module = import_module(f"{__name__}.{name}")
        endpoints += [value for value in vars(module).values() if isinstance(value, Endpoint)]
    return tuple(map(_with_documentation, endpoints))


def _with_documentation(endpoint: Endpoint) -> Endpoint:
    if not endpoint.tag:
        return endpoint
    return replace(endpoint, **vars(API_DOCS[endpoint]))
