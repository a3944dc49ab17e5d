"""Store in MongoDB which batches there are; their photos are counted among all photos."""

import time
from collections import OrderedDict
from collections.abc import Sequence
from typing import Final

from pymongo import DESCENDING, IndexModel
from pymongo.errors import DuplicateKeyError

from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.domain.uploads.batch import Batch
from photo_pipeline.storage.mongo.client import Database, Document, create_indexes, mongo_errors

_REMEMBERED: Final = 1000  # batches of the latest uploads; for all others, ``add`` writes again
_REMEMBERED_S: Final = 10.0  # an erasure may have removed the batch since


class MongoBatches:
    """The batches in the collection ``batches``."""

    def __init__(self, database: Database) -> None:
        self._collection = database["batches"]
        self._written: OrderedDict[tuple[str, str | None], float] = OrderedDict()

    async def ensure_indexes(self) -> None:
        await create_indexes(self._collection, [IndexModel([("place", DESCENDING)])])

    async def add(self, batch: str, sender: str | None) -> None:
        """Write to the database only now and then, so that most photos cost nothing."""
        if time.monotonic() < self._written.get((batch, sender), 0):
            return
        try:
            await self._upsert(batch, sender)
        except DuplicateKeyError:  # another upload inserted it first, so now it exists
            await self._upsert(batch, sender)
        self._written[batch, sender] = time.monotonic() + _REMEMBERED_S
        if len(self._written) > _REMEMBERED:
            self._written.popitem(last=False)

    async def _upsert(self, batch: str, sender: str | None) -> None:
        update: Document = {"$setOnInsert": {"place": new_photo_id()}}
        if sender:
            update["$addToSet"] = {"by": sender}
        with mongo_errors():
            await self._collection.update_one({"_id": batch}, update, upsert=True)

    async def page(self, before: str | None, limit: int, only: Sequence[str] = ()) -> list[Batch]:
        matching: Document = {"_id": {"$in": list(only)}} if only else {}
        if before is not None:
            matching["place"] = {"$lt": before}
        with mongo_errors():
            found = self._collection.find(matching).sort("place", DESCENDING).limit(limit)
            return [Batch.model_validate(document) for document in await found.to_list(limit)]
