"""The size of the library and a sample of it, for queries that must not read all photos."""

import time
from typing import Final

from pymongo import DESCENDING

from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.storage import estimates
from photo_pipeline.storage.mongo.client import Database, Document, mongo_errors, one_or_any
from photo_pipeline.storage.mongo.queries.photo_indexes import SHORT_SORT_KEY
from photo_pipeline.storage.mongo.queries.photo_selection import owned_by

SAMPLE_SIZE: Final = 1000
"""With this size, an estimated share is within 3 percentage points, with 95 % confidence."""

CACHE_S: Final = 60.0

_SAMPLED: Final[Document] = {
    **dict.fromkeys(("status", "batch"), True),
    "tags": "$found.tags",
    "verdict": "$moderation.verdict",
}


class Library:
    """The collection ``photos`` as a whole, or the photos of some owners."""

    def __init__(self, database: Database) -> None:
        self._photos = database["photos"]
        self._owners = database["owners"]
        self._size = 0
        self._sample: list[Document] = []
        self._size_until = 0.0  # when the cached size expires
        self._sample_until = 0.0  # when the cached sample expires

    async def is_large(self) -> bool:
        if time.monotonic() >= self._size_until:
            self._size = await self.size()
            self._size_until = time.monotonic() + CACHE_S
        return self._size > estimates.EXACT_UP_TO

    async def size(self, owners: tuple[str, ...] | None = None) -> int:
        """Return the approximate number of photos. Without *owners*, it includes deleted ones."""
        with mongo_errors():
            if owners is None:
                return await self._photos.estimated_document_count()
            found = self._owners.find({"_id": one_or_any(owners)}, ["usage"])
            return sum([each["usage"]["photos"] async for each in found])

    async def sample(self, owners: tuple[str, ...] | None = None) -> list[Document]:
        """Return status, batch, tags and verdict of random photos, or of the newest of *owners*."""
        if owners is not None:
            own = {**owned_by(owners), "status": one_or_any(NOT_DELETED)}
            newest = {"$sort": {SHORT_SORT_KEY: DESCENDING}}
            return await self._read({"$match": own}, newest, {"$limit": SAMPLE_SIZE})
        if time.monotonic() >= self._sample_until:
            self._sample = await self._read({"$sample": {"size": SAMPLE_SIZE}})
            self._sample_until = time.monotonic() + CACHE_S
        return self._sample

    async def _read(self, *stages: Document) -> list[Document]:
        with mongo_errors():
            return await self._photos.aggregate([*stages, {"$project": _SAMPLED}]).to_list(None)
