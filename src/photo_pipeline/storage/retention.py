"""The interface for the files that outlast their use: trash, former originals, evidence.

A tombstone is the status document of a deleted photo. A former original is a file that another file
has replaced. A preservation keeps the files of a photo as evidence, even after its deletion.
"""

from collections.abc import AsyncIterator
from datetime import datetime
from typing import Protocol

from photo_pipeline.domain.photo import ErasureScope, Photo, Preservation


class Retention(Protocol):
    """Changes ``trash``, ``former_originals`` and ``preservation``, without a new revision.

    Every method is idempotent, and may raise StoreUnavailableError.
    """

    def expired(self, now: datetime) -> AsyncIterator[str]:
        """Yield the ids of the photos whose time in the trash and preservation have ended."""

    async def begin_emptying(self, tombstone: Photo) -> bool:
        """End the time in the trash, and remove the texts there.

        Return False if the photo was restored meanwhile. Also return False, and keep the texts, if
        it is preserved.
        """

    async def preserve(self, photo_id: str, preservation: Preservation) -> bool:
        """Begin, change or end a preservation; return False if the files are being removed."""

    async def defer_erasure(self, tombstone: Photo, scope: ErasureScope) -> bool:
        """Postpone an erasure until the preservation ends; return False if it has already ended."""

    async def end_emptying(self, tombstone: Photo) -> None:
        """Record that the files are removed, and that an archive may erase its copies."""

    async def limit_trash(self, owner: str, max_photos: int | None, max_bytes: int | None) -> None:
        """Expire the oldest photos that *owner* has put in the trash, until the rest fits."""

    async def withdraw_from_owner(self, tombstone: Photo) -> None:
        """Let the owner's token no longer restore a photo that it has deleted."""

    def emptied(self) -> AsyncIterator[str]:
        """Yield the ids from ``end_emptying`` that the archive has not seen."""

    async def forget_emptied(self, photo_id: str) -> None:
        """Record that the archive has seen the end of a photo's time in the trash."""

    def with_former_originals(self, *, awaits_archive: bool) -> AsyncIterator[str]:
        """Yield the ids of the photos with a former original whose flag equals *awaits_archive*."""

    async def note_archived(self, photo_id: str, key: str) -> None:
        """Record that the former original *key* no longer waits for the archive."""

    async def forget_former_original(self, photo_id: str, key: str) -> None:
        """Record that the former original *key* was removed."""
