"""Find deferred uploads: background uploads that wait for earlier photos of their owner."""

from collections.abc import Collection, Sequence
from datetime import timedelta
from itertools import batched
from typing import Final

from pymongo import ASCENDING

from photo_pipeline.domain.photo import Position, utc_now
from photo_pipeline.domain.values.status import UNFINISHED
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.queries.photo_indexes import (
    DEFERRED,
    DEFERRED_KEYS,
    SHORT_SORT_KEY,
)

ANNOUNCEMENT_LIFETIME: Final = timedelta(minutes=1)

_ANNOUNCEMENT: Final = "deferred uploads"
_PROGRESS: Final = ["status", "position"]
_MAX_IDS: Final = 1000  # per query, because decoding a response blocks the event loop

# Only one index has this order, so MongoDB cannot prefer an index that scans other owners' photos.
_OLDEST_FIRST: Final = [(key, ASCENDING) for key in DEFERRED_KEYS]


class MongoDeferredUploads:
    """Decides which uploads must wait, and lists the waiting ones by owner."""

    def __init__(self, database: client.Database) -> None:
        self._photos = database["photos"]
        self._installation = database["installation"]

    async def ensure_indexes(self) -> None:
        """Do nothing: ``MongoPhotos`` creates the indexes of ``photos``."""

    async def announce(self) -> None:
        """Record that a running process starts deferred uploads."""
        await client.upsert(self._installation, _ANNOUNCEMENT, {"$set": {"at": utc_now()}})

    async def must_defer(self, owner: str | None, batch: str | None, limit: int) -> bool:
        """Return whether a new upload of *owner*, or else of *batch*, must wait for its turn."""
        if not limit or not (owner or batch):
            return False
        source = {"owner": owner} if owner else {"batch": batch}
        unfinished = {**source, "status": {"$in": list(UNFINISHED)}}
        with client.mongo_errors():
            count = await self._photos.count_documents(unfinished, limit=limit)
        return count >= limit and await self._is_announced()

    async def _is_announced(self) -> bool:
        # Uploads must finish even without `reconcile`.
        recent = {"_id": _ANNOUNCEMENT, "at": {"$gt": utc_now() - ANNOUNCEMENT_LIFETIME}}
        return await client.find_one(self._installation, recent) is not None

    async def any_in_background(self) -> bool:
        """Return whether any background upload waits, deferred or not."""
        first = await client.find_one(self._photos, {"background": True}, ["_id"])
        return first is not None

    async def owners(self) -> set[str | None]:
        """Return the owners of deferred uploads; None stands for all uploads without an owner."""
        with client.mongo_errors():
            owners = set(await self._photos.distinct("owner", DEFERRED))  # one index key each
        if await self.oldest(None, limit=1):  # `distinct` may omit a missing field
            owners.add(None)
        return owners

    async def oldest(
        self, owner: str | None, limit: int, *, excluding: Collection[str] = ()
    ) -> list[str]:
        """Return the ids of at most *limit* deferred uploads of *owner*, oldest first."""
        waiting = {**DEFERRED, "owner": owner, "_id": {"$nin": list(excluding)}}
        found = await client.find_all(
            self._photos, waiting, ["_id"], sort=_OLDEST_FIRST, limit=limit
        )
        return [document["_id"] for document in found]

    async def positions(self, photo_ids: Sequence[str]) -> dict[str, Position]:
        """Return the positions of those photos that have started and not yet finished."""
        positions: dict[str, Position] = {}
        for batch in batched(photo_ids, _MAX_IDS):
            # Filter only by id: another condition could make MongoDB scan all queued photos.
            matching = {"_id": {"$in": list(batch)}}
            positions |= _positions(await client.find_all(self._photos, matching, _PROGRESS))
        return positions

    async def positions_of_oldest(self, owner: str, limit: int) -> dict[str, Position]:
        """Return the positions of the started ones among an owner's oldest unfinished photos."""
        unfinished = {"owner": owner, "status": {"$in": list(UNFINISHED)}}
        order = [(SHORT_SORT_KEY, ASCENDING)]
        found = await client.find_all(self._photos, unfinished, _PROGRESS, sort=order, limit=limit)
        return _positions(found)


def _positions(documents: Sequence[client.Document]) -> dict[str, Position]:
    return {
        document["_id"]: Position.model_validate(document["position"])
        for document in documents
        if document["status"] in UNFINISHED and document.get("position")
    }
