"""Restrict everything that an end user's request reads and returns.

Handlers run within ``acting_for``, where ``Services.stores`` has only the current owner's data.
Caches and streams are shared between requests, so they must check ``current_owner`` themselves.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import fields, replace
from typing import Final

from pydantic import BaseModel

from photo_pipeline.api.access.end_users.permissions import EndUser
from photo_pipeline.api.access.end_users.visible_fields import visible
from photo_pipeline.storage.owner_views.photos import OwnerPhotos
from photo_pipeline.storage.owner_views.stores import OwnerBatches, OwnerDownloads
from photo_pipeline.storage.stores import ScopedStores, Stores

_END_USER: Final = ContextVar[EndUser | None]("end_user", default=None)


def current_end_user() -> EndUser | None:
    """Return the end user of the current request, or None for other callers."""
    return _END_USER.get()


def current_owner() -> str | None:
    """Return the owner to whom the current request is restricted, or None."""
    user = _END_USER.get()
    return user.owner if user else None


@contextmanager
def acting_for(user: EndUser | None) -> Iterator[None]:
    """Restrict the block, and the tasks that it starts, to *user*; None lifts the restriction."""
    previous = _END_USER.set(user)
    try:
        yield
    finally:
        _END_USER.reset(previous)


def shown[Model: BaseModel](model: Model) -> Model:
    """Return *model* without the values that the current end user, if any, may not see.

    A stream must call this for each frame. ``call_for`` filters JSON responses in the same way.
    """
    user = _END_USER.get()
    view: Model = model if user is None else visible(model, user)
    return view


def scoped(stores: Stores) -> ScopedStores:
    """Return *stores*, or their views for the current owner if there is one."""
    if (owner := current_owner()) is None:
        return stores
    photos = OwnerPhotos(stores.photos, (owner,))
    stores_by_name = {field.name: getattr(stores, field.name) for field in fields(stores)}
    return replace(
        ScopedStores(**stores_by_name),
        photos=photos,
        batches=OwnerBatches(stores.batches, photos),
        downloads=OwnerDownloads(stores.downloads, owner),
    )
