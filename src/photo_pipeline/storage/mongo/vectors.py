"""Store vectors in MongoDB.

A removed vector leaves a document with its id and run, so that an earlier run cannot store it
again. The field ``at`` has MongoDB's time, so that clock differences between workers do not matter.
"""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from typing import Any, Final

from pymongo import ASCENDING, IndexModel
from pymongo.errors import DuplicateKeyError

from photo_pipeline.domain.rules.vectors import MODEL
from photo_pipeline.storage.mongo.client import Database, Document, create_indexes, mongo_errors
from photo_pipeline.storage.mongo.queries.paging import read_pages
from photo_pipeline.storage.vectors import KEEP_REMOVALS

_BATCH: Final = 1000
_INDEXES: Final = (
    IndexModel("at"),
    IndexModel("removed_at", sparse=True, expireAfterSeconds=int(KEEP_REMOVALS.total_seconds())),
)


class MongoVectors:
    """The store in the collection ``vectors``."""

    def __init__(self, database: Database) -> None:
        self._collection = database["vectors"]

    async def ensure_indexes(self) -> None:
        await create_indexes(self._collection, _INDEXES)

    async def put(self, photo_id: str, run: int, vector: bytes, *, recipe: str | None) -> None:
        await self._replace(photo_id, run, vector=vector, model=MODEL, recipe=recipe)

    async def remove(self, photo_id: str, run: int) -> None:
        await self._replace(photo_id, run, removed_at="$$NOW")

    async def _replace(self, photo_id: str, run: int, **fields: object) -> None:
        matching = {"_id": photo_id, "run": {"$lte": run}}
        update = [{"$replaceWith": {"_id": "$_id", "run": run, "at": "$$NOW", **fields}}]
        # The upsert hits a duplicate key if a later run or a concurrent insert has written first.
        # The second try only updates, so it leaves the document of a later run alone.
        for upsert in (True, False):
            with suppress(DuplicateKeyError), mongo_errors():
                await self._collection.update_one(matching, update, upsert=upsert)
                return

    async def get_all(self, photo_ids: Sequence[str]) -> Mapping[str, bytes]:
        return await self._values("vector", photo_ids)

    async def recipes(self, photo_ids: Sequence[str]) -> Mapping[str, str | None]:
        return await self._values("recipe", photo_ids)

    async def _values(self, field: str, photo_ids: Sequence[str]) -> dict[str, Any]:
        matching = {"_id": {"$in": list(photo_ids)}, "model": MODEL}
        with mongo_errors():
            found = await self._collection.find(matching, [field], batch_size=_BATCH).to_list(None)
        return {document["_id"]: document[field] for document in found}

    async def estimate_count(self) -> int:
        with mongo_errors():
            return await self._collection.estimated_document_count()

    async def changes(self, since: datetime | None) -> AsyncIterator[Mapping[str, datetime]]:
        changed: Document = {} if since is None else {"at": {"$gte": since}}
        order = [("at", ASCENDING)]
        async for page in read_pages(self._collection, changed, order, (), size=_BATCH):
            yield {document["_id"]: document["at"] for document in page}
