"""The interface for the files that outlast their use: the trash, and former originals."""

from collections.abc import AsyncIterator
from datetime import UTC, datetime
from typing import Final, Protocol

from photo_pipeline.domain.photo import Photo

EMPTYING: Final = datetime.fromtimestamp(0, UTC)
"""The date of a photo in the trash whose files are being removed. It cannot be restored."""


class Retention(Protocol):
    """Changes the fields ``trash`` and ``former_originals``, without a new revision.

    Every method is idempotent, and may raise StoreUnavailableError.
    """

    def expired(self, now: datetime) -> AsyncIterator[str]:
        """Yield the ids of the photos whose time in the trash has ended."""

    async def begin_emptying(self, tombstone: Photo) -> bool:
        """Remove the texts in the trash; return False if the photo was restored meanwhile."""

    async def end_emptying(self, tombstone: Photo) -> None:
        """Record that the files are removed, and that an archive may erase its copies."""

    async def limit_trash(self, owner: str, max_photos: int | None, max_bytes: int | None) -> None:
        """Begin emptying the oldest photos that *owner* has deleted, until the rest fits."""

    async def withdraw_from_owner(self, tombstone: Photo) -> None:
        """Let the owner's token no longer restore a photo that it has deleted."""

    def emptied(self) -> AsyncIterator[str]:
        """Yield the ids from ``end_emptying`` that the archive has not seen."""

    async def forget_emptied(self, photo_id: str) -> None:
        """Record that the archive has seen the end of a photo's time in the trash."""

    def with_former_originals(self, *, awaits_archive: bool) -> AsyncIterator[str]:
        """Yield the ids of the photos that have such a former original."""

    async def note_archived(self, photo_id: str, key: str) -> None:
        """Record that the former original *key* no longer waits for the archive."""

    async def forget_former_original(self, photo_id: str, key: str) -> None:
        """Record that the former original *key* was removed."""
