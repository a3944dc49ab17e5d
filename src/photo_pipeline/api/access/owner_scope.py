"""Restrict everything that a token's request reads and returns to the token's owner.

``authorize`` calls handlers within ``acting_for``, and ``Services.stores`` then are that owner's
views. Caches and streams that requests share must ask ``current_owner`` themselves.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import fields, replace
from typing import Final, TypeVar

from pydantic import BaseModel

from photo_pipeline.domain.views.uploader import owner_view
from photo_pipeline.storage.owner_views.photos import OwnerPhotos
from photo_pipeline.storage.owner_views.stores import OwnerBatches, OwnerDownloads
from photo_pipeline.storage.stores import ScopedStores, Stores

_OWNER: Final = ContextVar[str | None]("owner", default=None)

Model = TypeVar("Model", bound=BaseModel)


def current_owner() -> str | None:
    """Return the owner to whom the current request is restricted, or None."""
    return _OWNER.get()


@contextmanager
def acting_for(owner: str | None) -> Iterator[None]:
    """Restrict the block, and the tasks that it starts, to *owner*; None lifts the restriction."""
    previous = _OWNER.set(owner)
    try:
        yield
    finally:
        _OWNER.reset(previous)


def shown(model: Model) -> Model:
    """Return *model* as the current caller may see it; every response and frame passes here."""
    view: Model = model if current_owner() is None else owner_view(model)
    return view


def scoped(stores: Stores) -> ScopedStores:
    """Return *stores*, or their views for the current owner if there is one."""
    if (owner := current_owner()) is None:
        return stores
    photos = OwnerPhotos(stores.photos, (owner,))
    return replace(
        ScopedStores(**{each.name: getattr(stores, each.name) for each in fields(stores)}),
        photos=photos,
        batches=OwnerBatches(stores.batches, photos),
        downloads=OwnerDownloads(stores.downloads, owner),
    )
