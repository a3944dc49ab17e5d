"""Count the uploads of each sender in MongoDB."""

from datetime import timedelta
from typing import Final

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.client import Database

KEPT: Final = timedelta(days=2)


class MongoUploadCounts:
    """Counts the uploads of each sender; a day begins at 00:00 UTC."""

    def __init__(self, database: Database) -> None:
        self._collection = database["upload_counts"]

    async def ensure_indexes(self) -> None:
        await client.expire(self._collection, "created_at", KEPT)

    async def today(self, sender: str) -> int:
        """Return how many photos *sender* has uploaded today."""
        found = await client.find_one(self._collection, {"_id": _id(sender)})
        return int(found["photos"]) if found else 0

    async def add(self, sender: str, limit: int) -> bool:
        """Count one more photo, unless *limit* is reached; return whether it was counted."""
        # The first try fails if the limit is reached, or if a concurrent upload has just created
        # today's document. In the latter case, the second try succeeds.
        return await self._add(sender, limit) or await self._add(sender, limit)

    async def _add(self, sender: str, limit: int) -> bool:
        below_limit = {"_id": _id(sender), "photos": {"$lt": limit}}
        update = {"$inc": {"photos": 1}, "$setOnInsert": {"created_at": utc_now()}}
        return await client.upsert_if(self._collection, below_limit, update)

    async def undo_add(self, sender: str) -> None:
        """Undo ``add`` for a photo that was not accepted after all."""
        counted = {"_id": _id(sender), "photos": {"$gt": 0}}
        await client.update_one(self._collection, counted, {"$inc": {"photos": -1}})

    async def erase(self, sender: str) -> None:
        ids = [_id(sender, days_ago) for days_ago in range(KEPT.days + 2)]  # with a margin
        with client.mongo_errors():
            await self._collection.delete_many({"_id": {"$in": ids}})


def _id(sender: str, days_ago: int = 0) -> str:
    day = utc_now() - timedelta(days=days_ago)
    return f"{day:%Y-%m-%d} {sender}"
