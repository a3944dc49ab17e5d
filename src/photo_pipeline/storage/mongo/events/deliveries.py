"""Record which events were delivered, and which wait for another attempt."""

from collections.abc import Collection, Mapping
from datetime import datetime, timedelta

from pymongo import IndexModel

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage import estimates
from photo_pipeline.storage.delivery_log import REMEMBERED
from photo_pipeline.storage.mongo import client


class MongoDeliveryLog:
    """The delivery log in the collection ``deliveries``."""

    def __init__(self, database: client.Database) -> None:
        self._collection = database["deliveries"]

    async def ensure_indexes(self) -> None:
        await client.expire(self._collection, "at", REMEMBERED)

    async def made(self, keys: Collection[str]) -> set[str]:
        with client.mongo_errors():
            found = self._collection.find({"_id": {"$in": list(keys)}}, {"_id": 1})
            return {document["_id"] async for document in found}

    async def note(self, key: str) -> None:
        await client.insert(self._collection, {"_id": key, "at": utc_now()})


class MongoRetries:
    """The waiting events by subscriber.

    RabbitMQ cannot count them by subscriber, because all subscribers and stages share its retry
    queues.
    """

    def __init__(self, database: client.Database) -> None:
        self._collection = database["retries"]

    async def ensure_indexes(self) -> None:
        await client.expire(self._collection, "until", timedelta())
        await client.create_indexes(self._collection, [IndexModel(["subscriber", "until"])])

    async def add(self, subscriber: str, message_id: str, until: datetime) -> None:
        """Start counting an event. In case ``remove`` is never called, it expires at *until*."""
        id_ = f"{subscriber} {message_id}"
        waiting = {"subscriber": subscriber, "until": until}
        await client.update_one(self._collection, {"_id": id_}, {"$set": waiting}, upsert=True)

    async def remove(self, subscriber: str, message_id: str) -> None:
        await client.delete_one(self._collection, {"_id": f"{subscriber} {message_id}"})

    async def counts(self) -> Mapping[str, int]:
        """Count the waiting events by subscriber; a subscriber without any may be missing."""
        # MongoDB removes expired documents only about once a minute.
        unexpired = {"until": {"$gt": utc_now()}}
        counts = {}
        with client.mongo_errors():
            for subscriber in await self._collection.distinct("subscriber"):
                waiting = {"subscriber": subscriber, **unexpired}
                counts[subscriber] = await self._collection.count_documents(
                    waiting, limit=estimates.EXACT_UP_TO
                )
        return counts
