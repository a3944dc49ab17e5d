"""Store in MongoDB which batches there are; their photos are counted among all photos."""

from collections import OrderedDict
from collections.abc import Sequence
from typing import Final

from pymongo import DESCENDING, IndexModel
from pymongo.errors import DuplicateKeyError

from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.domain.uploads.batch import Batch
from photo_pipeline.storage.mongo.client import Database, Document, create_indexes, mongo_errors

_REMEMBERED: Final = 1000  # batches of the latest uploads; for all others, ``add`` writes again


class MongoBatches:
    """The batches in the collection ``batches``."""

    def __init__(self, database: Database) -> None:
        self._collection = database["batches"]
        self._written: OrderedDict[tuple[str, str | None], None] = OrderedDict()

    async def ensure_indexes(self) -> None:
        await create_indexes(self._collection, [IndexModel([("place", DESCENDING)])])

    async def add(self, batch: str, sender: str | None) -> None:
        """Write to the database only with the first photo, so that the others cost nothing."""
        if (batch, sender) in self._written:
            return
        try:
            await self._upsert(batch, sender)
        except DuplicateKeyError:  # another upload inserted it first, so now it exists
            await self._upsert(batch, sender)
        self._written[batch, sender] = None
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
