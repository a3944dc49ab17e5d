"""Store storages, subscribers, queue prefixes and pauses in the collection ``installation``."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo.client import (
    Database,
    find_one,
    insert,
    mongo_errors,
    upsert,
    upsert_if,
)

PHOTO_STORAGE: Final = "photo storage"
_HEARTBEAT: Final = "storage heartbeat"
_PREFIXES: Final = "topology prefixes"
_PAUSES: Final = "paused stages"

RECENT: Final = timedelta(minutes=10)
"""A subscriber, or the queues of its receivers, count as in use for this long after their record
was renewed. RabbitMQ deletes an unused queue only much later."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StorageRecord:
    """The storage that belongs to the database, and which host last used it and when."""

    id: str
    url: str
    host: str
    used_at: datetime


class MongoStorageRecords:
    """The record with the id *name* in the collection ``installation``."""

    def __init__(self, database: Database, name: str = PHOTO_STORAGE) -> None:
        self._database = database
        self._collection = database["installation"]
        self._name = name

    async def find(self) -> StorageRecord | None:
        found = await find_one(self._collection, {"_id": self._name})
        if found is None:
            return None
        return StorageRecord(
            id=found["storage"], url=found["url"], host=found["host"], used_at=found["used_at"]
        )

    async def put(
        self, record: StorageRecord, *, instead_of: StorageRecord | None
    ) -> StorageRecord | None:
        """Store *record* if the current record is *instead_of*; return the stored record."""
        document = {
            "_id": self._name,
            "storage": record.id,
            "url": record.url,
            "host": record.host,
            "used_at": record.used_at,
        }
        if instead_of is None:
            await insert(self._collection, document)
        else:
            unchanged = {"_id": self._name, "storage": instead_of.id, "used_at": instead_of.used_at}
            with mongo_errors():
                await self._collection.replace_one(unchanged, document)
        return await self.find()


class MongoHeartbeats:
    """The time that a role has last written into the id file of the photo storage.

    It is no field of the storage's record, which the roles replace as a whole.
    """

    def __init__(self, database: Database) -> None:
        self._collection = database["installation"]

    async def latest(self) -> datetime | None:
        found = await find_one(self._collection, {"_id": _HEARTBEAT})
        return None if found is None else found["at"]

    async def put(self, at: datetime | None, *, instead_of: datetime | None) -> bool:
        """Store *at* if the latest time is *instead_of*; return whether it was stored."""
        unchanged = {"_id": _HEARTBEAT, "at": instead_of}
        return await upsert_if(self._collection, unchanged, {"$set": {"at": at}})


@dataclass(frozen=True, slots=True)
class SubscriberUse:
    """The host that last ran the configured subscriber, and when."""

    host: str
    at: datetime


class MongoSubscriberUses:
    """Records which subscribers are running. Their processes renew the records regularly."""

    def __init__(self, database: Database) -> None:
        self._collection = database["installation"]

    async def record(self, subscriber: str, host: str) -> None:
        """Record that *host* runs *subscriber* with a configuration."""
        await self._put(f"subscriber {subscriber}", host=host)

    async def last(self, subscriber: str) -> SubscriberUse | None:
        found = await find_one(self._collection, {"_id": f"subscriber {subscriber}"})
        return None if found is None else SubscriberUse(found["host"], found["used_at"])

    async def is_running(self, subscriber: str) -> bool:
        last = await self.last(subscriber)
        return last is not None and last.at > utc_now() - RECENT

    async def record_receivers(self, main_queue: str, queues: Sequence[str]) -> None:
        """Record that the events of *main_queue* are distributed to *queues*.

        Each receiver has its own queue. Other processes need the names to count waiting messages.
        """
        await self._put(f"receivers {main_queue}", queues=list(queues))

    async def receivers(self, main_queues: Collection[str]) -> dict[str, list[str]]:
        """Return the queues to which the events of *main_queues* are distributed now."""
        main_queue_by_id = {f"receivers {main_queue}": main_queue for main_queue in main_queues}
        recent = {"_id": {"$in": list(main_queue_by_id)}, "used_at": {"$gt": utc_now() - RECENT}}
        with mongo_errors():
            records = self._collection.find(recent)
            return {main_queue_by_id[each["_id"]]: each["queues"] async for each in records}

    async def _put(self, id_: str, **fields: object) -> None:
        await upsert(self._collection, id_, {"$set": {**fields, "used_at": utc_now()}})


class MongoTopologyPrefixes:
    """The queue name prefixes that were used with this database."""

    def __init__(self, database: Database) -> None:
        self._collection = database["installation"]

    async def others(self, prefix: str) -> list[str]:
        """Record that *prefix* is in use, and return the other prefixes that were ever used."""
        record = await upsert(self._collection, _PREFIXES, {"$addToSet": {"used": prefix}})
        return [other for other in record["used"] if other != prefix]


class MongoStagePauses:
    """Remembers which stages operators have paused."""

    def __init__(self, database: Database) -> None:
        self._collection = database["installation"]

    async def paused(self) -> frozenset[str]:
        record = await find_one(self._collection, {"_id": _PAUSES})
        return frozenset((record or {}).get("stages", ()))

    async def pause(self, stage: str) -> None:
        """Pause *stage*: photos wait in its queue until ``resume``."""
        await upsert(self._collection, _PAUSES, {"$addToSet": {"stages": stage}})

    async def resume(self, stage: str) -> None:
        """Resume *stage*; without effect if it is not paused."""
        await upsert(self._collection, _PAUSES, {"$pull": {"stages": stage}})
