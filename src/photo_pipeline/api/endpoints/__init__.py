"""The endpoints of the API: a module has the models and handlers of one subject.

Routes, access rules and documentation follow from the ``Endpoint`` that decorates each handler. To
add one, write a module here and put its name into the list.
"""

from functools import cache
from importlib import import_module
from typing import Final

from photo_pipeline.api.contract.endpoint import Endpoint

MODULES: Final = (
    "uploads.photos",
    "uploads.upload_urls",
    "presets",
    "photos.status",
    "photos.listing",
    "photos.days",
    "photos.batches",
    "photos.labels",
    "photos.deletion",
    "photos.duplicates",
    "photos.similar",
    "photos.editing",
    "photos.upload_texts",
    "photos.reprocessing",
    "pictures.fetching",
    "pictures.downloads",
    "owners",
    "tokens",
    "review",
    "decisions",
    "blocklist",
    "streams.websocket",
    "streams.server_sent_events",
    "session",
    "monitoring.counts",
    "monitoring.hours",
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


@cache
def all_endpoints() -> tuple[Endpoint, ...]:
    """Import all modules, and return their endpoints."""
    modules = (import_module(f"{__name__}.{name}") for name in MODULES)
    found = (value for module in modules for value in vars(module).values())
    return tuple(value for value in found if isinstance(value, Endpoint))
