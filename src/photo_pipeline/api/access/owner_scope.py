"""Restrict everything that a token's request reads and returns to the token's owner.

Handlers know nothing about it. ``authorize`` calls them within ``acting_for``, and the stores of
``Services`` then are that owner's views. So no handler can reach an unrestricted store by mistake.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import replace
from typing import Any, Final, TypeVar

from pydantic import BaseModel

from photo_pipeline.domain.views.uploader import owner_view
from photo_pipeline.storage.owner_views.photos import OwnerPhotos
from photo_pipeline.storage.owner_views.stores import OwnerBatches, OwnerDownloads
from photo_pipeline.storage.stores import Stores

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


def scoped(stores: Stores) -> Stores:
    """Return *stores* such that they follow ``current_owner``."""
    views: dict[str, Callable[[str], object]] = {
        "photos": lambda owner: OwnerPhotos(stores.photos, (owner,)),
        "batches": lambda owner: OwnerBatches(stores.batches, OwnerPhotos(stores.photos, (owner,))),
        "downloads": lambda owner: OwnerDownloads(stores.downloads, owner),
    }
    proxies: dict[str, Any] = {
        name: _Scoped(getattr(stores, name), view) for name, view in views.items()
    }
    return replace(stores, **proxies)


class _Scoped:
    """A proxy for a store, or for its view while there is a current owner."""

    def __init__(self, store: object, view: Callable[[str], object]) -> None:
        self._store = store
        self._view = view

    def __getattr__(self, name: str) -> Any:
        owner = current_owner()
        return getattr(self._store if owner is None else self._view(owner), name)
