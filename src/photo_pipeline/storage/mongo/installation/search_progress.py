"""Record how far the search index in PostgreSQL has followed MongoDB.

With this record, erasures and ``recover`` need no access to PostgreSQL. An installation whose index
is in memory has no record.
"""

from datetime import datetime
from typing import Final
from uuid import uuid4

from photo_pipeline.storage.mongo.client import Database, find_one, mongo_errors, update_one, upsert

_ID: Final = "search index"


class MongoSearchProgress:
    """The record in the collection ``installation``."""

    def __init__(self, database: Database) -> None:
        self._collection = database["installation"]

    async def ensure_indexes(self) -> None:
        """Do nothing: the record is found by its id."""

    async def generation(self) -> str:
        """Return a value that changes whenever the index must be compared with all vectors."""
        record = await upsert(self._collection, _ID, {"$setOnInsert": {"generation": uuid4().hex}})
        return str(record["generation"])

    async def begin_generation(self) -> None:
        """Make the index compare itself with all vectors, because MongoDB is from a backup."""
        update = {"$set": {"generation": uuid4().hex}, "$unset": {"indexed_until": ""}}
        await update_one(self._collection, {"_id": _ID}, update)

    async def record(self, generation: str, indexed_until: datetime) -> None:
        """Record that the index has all changes before *indexed_until*."""
        matching = {"_id": _ID, "generation": generation}
        await update_one(self._collection, matching, {"$set": {"indexed_until": indexed_until}})

    async def lacks_changes_before(self, at: datetime) -> bool:
        """Return whether an index in PostgreSQL has yet to apply the changes before *at*."""
        behind = {"_id": _ID, "indexed_until": {"$not": {"$gt": at}}}
        return await find_one(self._collection, behind, ["_id"]) is not None

    async def forget(self) -> bool:
        """Remove the record, because the index is in memory; return whether there was one."""
        with mongo_errors():
            result = await self._collection.delete_one({"_id": _ID})
        return result.deleted_count > 0
