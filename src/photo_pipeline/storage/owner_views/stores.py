"""Restrict the small stores to one owner."""

from collections.abc import Sequence
from copy import replace
from dataclasses import dataclass
from typing import Protocol

from photo_pipeline.domain.values.owners import owner_hash
from photo_pipeline.domain.values.uploads.batch import Batch
from photo_pipeline.storage.mongo.access.credentials import Download
from photo_pipeline.storage.owner_views.photos import OwnerPhotos


class Downloads(Protocol):
    """The downloads that browsers have prepared."""

    async def add(self, download: Download) -> None:
        """Store a new download; an owner keeps only the newest MAX_DOWNLOADS_PER_OWNER."""

    async def find(self, download_id: str) -> Download | None:
        """Return a download, or None if it is unknown or has expired."""

    async def note_fetch(self, download_id: str, etag: str) -> None:
        """Add *etag* to the ``fetched_etags`` of a link."""


class Batches(Protocol):
    """The list of batches, and who has sent them."""

    async def add(self, batch: str, sender: str | None) -> None:
        """Remember that *sender* sends photos of *batch*; idempotent."""

    async def page(self, before: str | None, limit: int, only: Sequence[str] = ()) -> list[Batch]:
        """Return at most *limit* batches, newest first, whose sort keys are below *before*.

        *only* limits the result to these batch ids.
        """


@dataclass(frozen=True, slots=True)
class OwnerBatches:
    """The ``Batches`` in which an owner has photos."""

    _batches: Batches
    _photos: OwnerPhotos

    async def add(self, batch: str, sender: str | None) -> None:
        await self._batches.add(batch, sender)

    async def page(self, before: str | None, limit: int, only: Sequence[str] = ()) -> list[Batch]:
        return await self._photos.batches(before, limit, only)


@dataclass(frozen=True, slots=True)
class OwnerDownloads:
    """The ``Downloads`` that an owner has prepared."""

    _downloads: Downloads
    _owner: str

    async def add(self, download: Download) -> None:
        await self._downloads.add(replace(download, owner_hash=owner_hash(self._owner)))

    async def find(self, download_id: str) -> Download | None:
        found = await self._downloads.find(download_id)
        return found if found and found.owner_hash == owner_hash(self._owner) else None

    async def note_fetch(self, download_id: str, etag: str) -> None:
        if await self.find(download_id):
            await self._downloads.note_fetch(download_id, etag)
