"""Store the position of a periodic task, so that any process can resume it."""

from datetime import timedelta
from typing import Any

from pymongo.errors import DuplicateKeyError

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo.client import (
    Database,
    delete_one,
    find_one,
    mongo_errors,
    update_one,
    upsert_if,
)


class MongoBookmark:
    """The position of one task, for all processes."""

    def __init__(self, database: Database, name: str) -> None:
        self._collection = database["installation"]
        self._by_id = {"_id": f"bookmark {name}"}

    async def take(self, pause: timedelta) -> str | None:
        """Begin a round and return the position ("" at first), or None if the round is not due.

        A round is due when *pause* has passed since the last round began.
        """
        now = utc_now()
        due = {**self._by_id, "taken_at": {"$lte": now - pause}}
        try:
            with mongo_errors():
                previous = await self._collection.find_one_and_update(
                    due, {"$set": {"taken_at": now}}, upsert=True
                )
        except DuplicateKeyError:  # the bookmark exists, but is not due
            return None
        return str(previous.get("position", "")) if previous else ""

    async def move(self, position: str) -> None:
        """Let the next round begin at *position*."""
        await update_one(self._collection, self._by_id, {"$set": {"position": position}})

    async def position(self) -> Any:
        """Return the position, or None if there is none yet."""
        stored = await find_one(self._collection, self._by_id)
        return stored and stored.get("position")

    async def advance(self, previous: object, position: object) -> None:
        """Store *position*, unless another process or a restore has replaced *previous*."""
        unchanged = {**self._by_id, "position": previous}
        update = {"$set": {"position": position}}
        if previous is None:
            await upsert_if(self._collection, unchanged, update)
        else:
            await update_one(self._collection, unchanged, update)

    async def reset(self) -> None:
        await delete_one(self._collection, self._by_id)
