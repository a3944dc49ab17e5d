"""The interface of the store of owners."""

from collections.abc import Mapping
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Any, Protocol

from photo_pipeline.domain.owners import Owner, Usage


@dataclass(slots=True)
class Reservation:
    """A pending change of usage. Set ``applied`` when the status document has been written."""

    applied: bool = False


class Owners(Protocol):
    """The owners: each has a record since its first photo, or since ``put``.

    Every method may raise StoreUnavailableError.
    """

    async def get(self, owner: str) -> Owner | None:
        """Return an owner's record as it is stored, or None."""

    async def describe(self, owner: str) -> Owner | None:
        """Return an owner with verified usage, or None. A logo is returned as ``b""``."""

    async def page(self, after: str | None, limit: int) -> list[Owner]:
        """Return at most *limit* owners as ``describe`` does, sorted by id."""

    async def put(self, owner: str, fields: Mapping[str, Any]) -> None:
        """Set these *fields* of an owner, and keep the others."""

    async def check_quota(self, owner: str, size: int) -> None:
        """Raise QuotaExceededError if the owner has no room for a photo of *size* bytes."""

    def reserve(
        self, photo_id: str, changes: Mapping[str, Usage]
    ) -> AbstractAsyncContextManager[Reservation]:
        """Reserve *changes* of usage, by owner, while the block writes the status document.

        Concurrent reservations for the same photo count once. Raises QuotaExceededError.
        """
