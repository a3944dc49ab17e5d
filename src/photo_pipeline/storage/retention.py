"""The interface for keeping the files of deleted and replaced photos.

A tombstone is the status document of a deleted photo. A former original is a file that another file
has replaced. A preservation keeps the files of a photo as evidence, even after its deletion.

A photo is *emptied* from the trash in two steps: ``begin_emptying`` leads to ``Removal.EMPTYING``,
the caller deletes the files, and ``end_emptying`` leads to GONE. The archive removes its copies
later.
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
        """Yield the ids of the photos whose trash period has expired and that are not preserved."""

    async def begin_emptying(self, tombstone: Photo) -> bool:
        """Make the photo EMPTYING, which deletes the texts that were kept for a restore.

        Return whether the caller may delete the files. That is not so if the photo was restored
        meanwhile, or if it is preserved. A preserved photo becomes RETAINED, and keeps its texts.
        """

    async def preserve(
        self, photo_id: str, preservation: Preservation, *, only_extend: bool = False
    ) -> bool:
        """Begin, change or end a preservation; return False if the photo is EMPTYING or GONE.

        With *only_extend*, also return False if it is already preserved for at least as long.
        """

    async def defer_erasure(self, tombstone: Photo, scope: ErasureScope) -> bool:
        """Postpone the erasure of a preserved photo, and make it RETAINED; else return False."""

    async def end_emptying(self, tombstone: Photo) -> None:
        """Make the photo GONE. If there is an archive, add the id to ``emptied``."""

    async def withdraw_from_owner(self, tombstone: Photo) -> None:
        """Revoke the owner's right to restore a photo that the owner has deleted."""

    def emptied(self) -> AsyncIterator[str]:
        """Yield the ids of the emptied photos whose archived copies may have to be removed."""

    async def forget_emptied(self, photo_id: str) -> None:
        """Remove a photo from ``emptied``, after the archive has removed its copies if required."""

    def with_former_originals(self, *, awaits_archive: bool) -> AsyncIterator[str]:
        """Yield the ids of the photos that have a former original.

        *awaits_archive* selects the files that the archive has yet to copy, or else the others.
        """

    async def note_archived(self, photo_id: str, key: str) -> None:
        """Record that the archive has copied the former original *key*, or found it lost."""

    async def forget_former_original(self, photo_id: str, key: str) -> None:
        """Record that the former original *key* was removed."""
