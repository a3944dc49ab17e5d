"""Store pending purges in the field ``purge`` of status documents.

A purge asks a cache, such as a CDN, to drop a photo's pictures. A change that outdates a photo's
pictures records a purge in the same atomic update. So no outage of a cache, of the ``notify`` role
or of RabbitMQ can lose the purge.

``purge.at`` is the time of the latest change that requires a purge. ``purge.waiting`` lists the
requests that caches have yet to accept. Only the ``notify`` role knows the caches, so a change
writes ALL_CACHES there, and ``assign`` replaces it.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final, NamedTuple

from pymongo import ASCENDING, DESCENDING, UpdateOne

from photo_pipeline.domain.rules.changes import PurgeCause
from photo_pipeline.domain.rules.runs.job import StoredJob
from photo_pipeline.storage import estimates
from photo_pipeline.storage.mongo import client

ALL_CACHES: Final = "*"
PURGE_WAITING: Final = "purge.waiting"
PURGE_PENDING: Final[client.Document] = {PURGE_WAITING: {"$gt": ""}}  # the list has an entry
TAKEDOWNS_FIRST: Final = [("purge.takedown", DESCENDING), ("purge.at", ASCENDING)]
_LEASE: Final[client.Document] = {"_id": "purges"}
_ASSIGN_BATCH: Final = 1000  # so that one update ends within MongoDB's time limit


def new_purge(at: datetime, cause: PurgeCause) -> client.Document:
    urgent = {"takedown": True} if cause is PurgeCause.TAKEDOWN else {}
    return {"at": at, "waiting": [ALL_CACHES], **urgent}


def purge_fields(at: datetime, cause: PurgeCause) -> client.Document:
    """Return the ``$set`` fields that record a purge; an earlier takedown keeps its priority."""
    return {f"purge.{name}": value for name, value in new_purge(at, cause).items()}


def _repetition(cache: str) -> str:
    """Return the entry in ``purge.waiting`` for the second, later purge that each cache gets."""
    return f"{cache} again"


class PendingPurge(NamedTuple):
    """A photo's pending purge, and the time of the latest change that requires it."""

    photo_id: str
    at: datetime


@dataclass(frozen=True, slots=True)
class PurgeBacklog:
    """How many photos wait for a purge, since when, and why a cache refused the last request."""

    pending: int = 0
    oldest: datetime | None = None
    error: str | None = None


class MongoPurges:
    """The pending purges.

    Each cache, identified by an id, gets two purges for a photo: one at once, and a repetition
    later. A first purge that is sent late enough also counts as the repetition. While no process
    has a purge URL, the backlog counts as empty.
    """

    def __init__(self, database: client.Database) -> None:
        self._photos = database["photos"]
        self._jobs = database["jobs"]
        self._installation = database["installation"]

    async def ensure_indexes(self) -> None:
        """Do nothing: ``photo_indexes`` has the indexes."""

    async def add(self, photo_id: str, at: datetime) -> None:
        """Record a purge for a change at the time *at*, unless a purge already covers it."""
        not_covered = {"_id": photo_id, "purge.at": {"$not": {"$gte": at}}}
        await client.update_one(
            self._photos, not_covered, {"$set": purge_fields(at, PurgeCause.TAKEDOWN)}
        )

    async def lead(self, process: str, for_s: float, errors: Mapping[str, str]) -> bool:
        """Take or renew the lease on sending purges; return False if another process has it.

        *errors* has the latest error of each cache that is failing.
        """
        lease_id = _LEASE["_id"]
        return await client.take_lease(self._installation, lease_id, process, for_s, errors=errors)

    async def retire(self, before: datetime) -> None:
        """Delete a lease that expired before *before*: no process has a purge URL any more."""
        await client.delete_one(self._installation, {**_LEASE, "until": {"$lt": before}})

    async def assign(self, caches: Sequence[str], *, reassign: bool) -> None:
        """Assign new purges to *caches*. With *reassign*, also move purges from removed caches."""
        requests = [*caches, *map(_repetition, caches)]
        unassigned: client.Document = {PURGE_WAITING: ALL_CACHES}
        if reassign:  # include the purges that wait for a removed cache
            waits_for_other_cache = {PURGE_WAITING: {"$elemMatch": {"$nin": requests}}}
            unassigned = {"$and": [PURGE_PENDING, waits_for_other_cache]}
        while purges := await self._find(unassigned, _ASSIGN_BATCH, order=None):
            by_id = {"_id": {"$in": [purge.photo_id for purge in purges]}}
            with client.mongo_errors():
                await self._photos.update_many(by_id, {"$set": {PURGE_WAITING: requests}})
            if len(purges) < _ASSIGN_BATCH:
                break

    async def due(self, cache: str, repeat_before: datetime, limit: int) -> list[PendingPurge]:
        """Return at most *limit* purges for *cache*, takedowns first.

        The repetition of a purge is due if the photo changed before *repeat_before*.
        """
        purges = await self._find({PURGE_WAITING: cache}, limit, TAKEDOWNS_FIRST)
        if len(purges) < limit:
            repetitions = {PURGE_WAITING: _repetition(cache), "purge.at": {"$lte": repeat_before}}
            purges += await self._find(repetitions, limit, TAKEDOWNS_FIRST)
        return list(dict.fromkeys(purges))[:limit]

    async def _find(
        self, query: client.Document, limit: int, order: client.Order
    ) -> list[PendingPurge]:
        found = await client.find_all(self._photos, query, ["purge.at"], sort=order, limit=limit)
        return [PendingPurge(each["_id"], each["purge"]["at"]) for each in found]

    async def settle(
        self, cache: str, purges: Sequence[PendingPurge], repeat_before: datetime
    ) -> None:
        """Record that *cache* has accepted *purges*, except for photos that have changed since."""
        updates = []
        for photo_id, at in purges:
            counts_as_repetition = at <= repeat_before
            accepted = [cache, _repetition(cache)] if counts_as_repetition else [cache]
            unchanged = {"_id": photo_id, "purge.at": at}
            updates.append(UpdateOne(unchanged, {"$pullAll": {PURGE_WAITING: accepted}}))
        with client.mongo_errors():
            await self._photos.bulk_write(updates, ordered=False)

    async def backlog(self) -> PurgeBacklog:
        lease = await client.find_one(self._installation, _LEASE)
        if lease is None:
            return PurgeBacklog()
        oldest = await self._find(PURGE_PENDING, 1, [("purge.at", ASCENDING)])
        if not oldest:
            return PurgeBacklog()
        error = next(iter(lease["errors"].values()), None)
        return PurgeBacklog(
            pending=await self._count(PURGE_PENDING), oldest=oldest[0].at, error=error
        )

    async def count_of(self, erasure: StoredJob) -> int:
        """Count the pending purges of *erasure*, and of other erasures of the same owner."""
        with client.mongo_errors():
            if await self._installation.find_one(_LEASE) is None:  # no process has a purge URL
                return 0
            if erasure.owner_hash is None:  # the job erases listed photos, not an owner
                return await self._count({"_id": {"$in": erasure.photos["ids"]}, **PURGE_PENDING})
            job_ids = await self._jobs.distinct("_id", {"owner_hash": erasure.owner_hash})
        return await self._count({"erasure.job": {"$in": job_ids}, **PURGE_PENDING})

    async def _count(self, query: client.Document) -> int:
        with client.mongo_errors():
            return await self._photos.count_documents(query, limit=estimates.EXACT_UP_TO)
