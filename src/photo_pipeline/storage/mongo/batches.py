"""Store the list of batches in MongoDB. Their photo counts come from the status documents."""

import time
from collections.abc import Sequence
from typing import Final

from cachetools import FIFOCache
from pymongo import DESCENDING, IndexModel

from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.domain.values.uploads.batch import Batch
from photo_pipeline.storage.mongo.client import Database, Document, create_indexes, find_all, upsert

_NEWEST: Final = [("place", DESCENDING)]
_MAX_CACHED: Final = 1000  # pairs of batch and sender
_REWRITE_INTERVAL_S: Final = 10.0  # short, so that an upload soon recreates an erased batch


class MongoBatches:
    """The batches. Their field ``place`` is the sort key: a UUID that increases with time."""

    def __init__(self, database: Database) -> None:
        self._collection = database["batches"]
        self._next_write_at: FIFOCache[tuple[str, str | None], float] = FIFOCache(_MAX_CACHED)

    async def ensure_indexes(self) -> None:
        await create_indexes(self._collection, [IndexModel(_NEWEST)])

    async def add(self, batch: str, sender: str | None) -> None:
        """Record that *sender* sends photos of *batch*.

        Skip the write if this process has just made it, so that most uploads cost nothing.
        """
        if time.monotonic() < self._next_write_at.get((batch, sender), 0):
            return
        update: Document = {"$setOnInsert": {"place": new_photo_id()}}
        if sender:
            update["$addToSet"] = {"by": sender}
        await upsert(self._collection, batch, update)
        self._next_write_at[batch, sender] = time.monotonic() + _REWRITE_INTERVAL_S

    async def page(self, before: str | None, limit: int, only: Sequence[str] = ()) -> list[Batch]:
        matching: Document = {"_id": {"$in": list(only)}} if only else {}
        if before is not None:
            matching["place"] = {"$lt": before}
        found = await find_all(self._collection, matching, sort=_NEWEST, limit=limit)
        return [Batch.model_validate(document) for document in found]
