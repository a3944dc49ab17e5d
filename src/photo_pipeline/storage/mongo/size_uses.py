"""Record in MongoDB which on-demand sizes are in use."""

from collections.abc import Collection
from datetime import timedelta
from hashlib import blake2b
from typing import Final

from pymongo import UpdateOne, WriteConcern

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo.client import Database, expire, mongo_errors, upsert_if

KEPT_FOR: Final = timedelta(days=30)
"""How long a size stays after its last use. Behind a CDN, even popular sizes are rarely read."""
CLAIMED_FOR: Final = timedelta(seconds=20)
"""A claim expires after this time, so that another worker can take over if its worker has died."""


class MongoSizeUses:
    """The last use of each on-demand size, by the key of its file.

    The photo storage cannot record this time, because S3 must copy an object to change its time.
    The collection has only short hashes of keys, so it needs no erasure.
    """

    def __init__(self, database: Database) -> None:
        self._collection = database["size_uses"]
        # Do not wait for replicas: a lost claim only repeats work.
        self._claims = self._collection.with_options(write_concern=WriteConcern(w=1))

    async def ensure_indexes(self) -> None:
        await expire(self._collection, "expires_at", timedelta())

    async def record(self, keys: Collection[str]) -> None:
        """Record that the sizes with these *keys* were requested just now."""
        update = {"$set": {"expires_at": utc_now() + KEPT_FOR}}
        writes = [UpdateOne({"_id": _hash(key)}, update, upsert=True) for key in keys]
        with mongo_errors():
            await self._collection.bulk_write(writes, ordered=False)

    async def claim(self, key: str, worker: str) -> bool:
        """Reserve the making of a size for *worker*; return False if another worker has done so."""
        now = utc_now()
        own_claim = {"worker": worker}
        no_recent_claim = {"claimed_at": {"$not": {"$gt": now - CLAIMED_FOR}}}
        claimable = {"_id": _hash(key), "$or": [own_claim, no_recent_claim]}
        claim = {"worker": worker, "claimed_at": now}
        update = {"$set": claim, "$max": {"expires_at": now + CLAIMED_FOR}}
        return await upsert_if(self._claims, claimable, update)

    async def used(self, keys: Collection[str]) -> set[str]:
        """Return the *keys* that were recorded within KEPT_FOR."""
        by_hash = {_hash(key): key for key in keys}
        unexpired = {"_id": {"$in": list(by_hash)}, "expires_at": {"$gt": utc_now()}}
        with mongo_errors():
            return {by_hash[each] for each in await self._collection.distinct("_id", unexpired)}

    async def forget(self, keys: Collection[str]) -> None:
        """Remove the records of sizes that were deleted."""
        with mongo_errors():
            await self._collection.delete_many({"_id": {"$in": list(map(_hash, keys))}})


def _hash(key: str) -> bytes:
    return blake2b(key.encode(), digest_size=12).digest()
