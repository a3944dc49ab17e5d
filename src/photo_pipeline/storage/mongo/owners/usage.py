"""Count each owner's photos and bytes in MongoDB, so that a quota check reads one document.

A standalone server has no transactions. So a write that changes an owner's usage first adds an
entry to ``pending`` in the owner's document, and afterwards replaces the entry with an increment of
``usage``. Quotas count both. A crash leaves its entry behind, which causes a recount.
Quotas also count the reservations of unfinished resumable uploads, in the field ``holds``, until
they expire. An idle upload is ended if a write needs its share of the quota.

The field ``trash`` counts the owner's own deletions in the same way, so that the cost of an upload
does not grow with the trash.
"""

from collections.abc import AsyncIterator, Mapping
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import asdict, dataclass
from datetime import datetime, timedelta
from typing import Final

import pymongo
from bson import ObjectId

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.owners import (
    QUOTAS_WITH_TRASH,
    StoredOwner,
    Usage,
    UsageChange,
    upload_of,
)
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.errors import QuotaExceededError, StoreUnavailableError
from photo_pipeline.storage import estimates
from photo_pipeline.storage.mongo.access.resumable_uploads import (
    MAX_UNFINISHED,
    MongoResumableUploads,
)
from photo_pipeline.storage.mongo.client import Database, Document, insert, mongo_errors

PENDING_LIFETIME: Final = timedelta(seconds=30)
"""Longer than any write takes. After a crash, the reserved quota stays blocked for this long."""

RECOUNT_INTERVAL: Final = timedelta(minutes=10)
"""Before a quota refuses an upload, usage older than this is recounted, because stored usage may
include deleted photos. Above EXACT_UP_TO photos, the recount is too slow and is skipped."""

RECOUNT_TIMEOUT_S: Final = 60.0  # for an owner with millions of photos

IN_OWNERS_TRASH: Final[Document] = {"trash.by_owner": True, "preservation": None}
"""The photos that ``trash`` counts; see ``domain/rules/removal/owners_trash.py``."""

_FORCE_RECOUNT: Final[Document] = {"$set": {"counted_at": None}, "$inc": {"version": 1}}

WITHOUT_LOGO: Final[Document] = {
    **dict.fromkeys(("name", "max_photos", "max_bytes", "max_per_day", "usage", "trash"), True),
    **dict.fromkeys(("pending", "holds", "version", "counted_at", "counts_trash"), True),
    "logo": {"$cond": [{"$ifNull": ["$logo", False]}, b"", None]},  # b"" if there is a logo
}


@dataclass(slots=True)
class Reservation:
    """A pending change of usage. Set ``applied`` when the status document has been written."""

    applied: bool = False


def is_busy(document: Document) -> bool:
    """Return whether a write is in progress that changes the usage in an owner's *document*."""
    return any(each["at"] > utc_now() - PENDING_LIFETIME for each in document["pending"])


class OwnerUsage:
    """The counters in the collection ``owners``; ``version`` changes whenever they do."""

    def __init__(self, database: Database) -> None:
        self._owners = database["owners"]
        self._photos = database["photos"]
        self._uploads = MongoResumableUploads(database)

    async def read(self, owner: str) -> Document | None:
        with mongo_errors():
            return await self._owners.find_one({"_id": owner}, WITHOUT_LOGO)

    async def create(self, owner: str) -> Document:
        """Return the owner's document; create it first if it is missing."""
        while (document := await self.read(owner)) is None:
            counters = await self._count(owner)
            await insert(self._owners, {"_id": owner, "version": 0, **counters})
        return document

    async def verify(self, document: Document, *, recount_old: bool = False) -> Document:
        """Return *document*, recounted if its counters are in doubt and no write is in progress."""
        now = utc_now()
        # A stored record may lack the trash, or have only its changes since the last recount.
        counted_at = document.get("counts_trash") and document["counted_at"]
        photo_count = document["usage"]["photos"] + document.get("trash", {}).get("photos", 0)
        may_expire = recount_old and photo_count <= estimates.EXACT_UP_TO
        has_expired = may_expire and counted_at and counted_at < now - RECOUNT_INTERVAL
        # A pending entry was left behind by a crash, unless its write is still in progress.
        in_doubt = document["pending"] or not counted_at or has_expired
        if not in_doubt or is_busy(document):
            return document
        new_counters = await self._count(document["_id"])
        unchanged = {"_id": document["_id"], "version": document["version"]}
        with mongo_errors():
            await self._owners.update_one(unchanged, {"$set": new_counters, "$inc": {"version": 1}})
        return await self.read(document["_id"]) or document

    async def invalidate(self) -> None:
        """Recount each owner's usage at its next use. Call this during a recovery."""
        with mongo_errors(), pymongo.timeout(RECOUNT_TIMEOUT_S):
            await self._owners.update_many({}, _FORCE_RECOUNT)

    async def check(
        self, document: Document, change: UsageChange, photo_id: str | None = None
    ) -> list[str]:
        """Return the idle uploads that must end so that *change* fits.

        With a *photo_id*, the pending uploads of other photos count too. Raises QuotaExceededError.
        """
        verified = await self.verify(document)
        if not _refusal(verified, change, photo_id):
            return []
        # The change does not fit. Recount old usage, then leave out idle uploads until it fits.
        recounted = await self.verify(verified, recount_old=True)
        owner = StoredOwner.model_validate(recounted)
        pending_bytes = _pending_bytes(recounted, photo_id)
        upload_ids = pending_bytes.keys() & owner.reserved.keys()
        idle_ids = await self._uploads.find_idle(upload_ids) if upload_ids else []
        ids_to_end = []
        while refusal := owner.refusal(change, _total(pending_bytes)):
            if not idle_ids:
                raise refusal
            upload_id = idle_ids.pop(0)
            ids_to_end.append(upload_id)
            del pending_bytes[upload_id]
        return ids_to_end

    async def _make_room(self, document: Document, change: UsageChange, photo_id: str) -> None:
        """End the idle uploads that are in the way of *change*, or raise QuotaExceededError."""
        for upload_id in await self.check(document, change, photo_id):
            await self._uploads.end_if_idle(upload_id, document["_id"])

    async def hold(self, owner: str, photo_id: str, size: int, until: datetime) -> None:
        """Count an unfinished upload against the owner's quotas, or raise QuotaExceededError."""
        entry = {"photo": photo_id, "bytes": size, "until": until}
        push = {"$push": {"holds": {"$each": [entry], "$slice": -MAX_UNFINISHED}}}
        # Retry if a concurrent upload takes the room between the check and the update.
        while document := await self.read(owner):  # an owner without a document has no quota
            await self._make_room(document, upload_of(size), photo_id)
            with mongo_errors():
                has_room = {"_id": owner, **_has_room(photo_id, upload_of(size))}
                result = await self._owners.update_one(has_room, push)
                if result.matched_count:
                    return

    @asynccontextmanager
    async def reserve(
        self, photo_id: str, changes: Mapping[str, UsageChange]
    ) -> AsyncIterator[Reservation]:
        """Reserve *changes* of usage, by owner, while the block writes the status document.

        Concurrent reservations for the same photo count once. Raises QuotaExceededError.
        """
        reservation = Reservation()
        async with AsyncExitStack() as stack:
            for owner, change in changes.items():
                await stack.enter_async_context(self._pending(owner, photo_id, change, reservation))
            yield reservation

    @asynccontextmanager
    async def _pending(
        self, owner: str, photo_id: str, change: UsageChange, reservation: Reservation
    ) -> AsyncIterator[None]:
        """Keep an entry in the owner's ``pending`` during the block, and settle it afterwards."""
        entry = {"id": ObjectId(), "photo": photo_id, "bytes": change.bytes}
        if change.photos <= 0 and change.bytes <= 0:  # freeing space needs no quota check
            await self._add({"_id": owner}, entry)
        else:  # check again if a concurrent upload takes the room between check and reservation
            await self._make_room(await self.create(owner), change, photo_id)
            while not await self._add({"_id": owner, **_has_room(photo_id, change)}, entry):
                await self._make_room(await self.create(owner), change, photo_id)
        try:
            yield
        except Exception as error:
            # If it is unknown whether MongoDB did the write, leave the entry to cause a recount.
            is_in_doubt = isinstance(error, StoreUnavailableError) and error.in_doubt
            if not is_in_doubt:
                await self._settle(owner, entry, change if reservation.applied else None)
            raise
        await self._settle(owner, entry, change if reservation.applied else None)

    async def _add(self, matching: Document, entry: Document) -> bool:
        update = {"$push": {"pending": {**entry, "at": utc_now()}}, "$inc": {"version": 1}}
        with mongo_errors():
            result = await self._owners.update_one(matching, update)
        return result.matched_count == 1

    async def _settle(self, owner: str, entry: Document, applied: UsageChange | None) -> None:
        """Replace *entry* with the *applied* change. If this fails, a recount corrects it."""
        change = applied or UsageChange()
        increments = {
            "usage.photos": change.photos,
            "usage.bytes": change.bytes,
            "trash.photos": change.trash.photos,
            "trash.bytes": change.trash.bytes,
        }
        # A photo counts once, so an applied change also removes concurrent entries for that photo.
        settled_entries = {"photo": entry["photo"]} if applied else {"id": entry["id"]}
        removal = {"pending": settled_entries, "holds": settled_entries}
        update = {"$pull": removal, "$inc": {"version": 1, **increments}}
        still_pending = {"_id": owner, "pending.id": entry["id"]}
        with suppress(StoreUnavailableError), mongo_errors():
            result = await self._owners.update_one(still_pending, update)
            if applied and not result.matched_count:  # a recount may or may not have seen the write
                await self._owners.update_one({"_id": owner}, _FORCE_RECOUNT)

    async def _count(self, owner: str) -> Document:
        """Count the owner's photos and bytes; return the new fields of the owner's document."""
        return {
            "usage": await self._sum({"owner": owner, "status": {"$in": list(NOT_DELETED)}}),
            "trash": await self._sum({"owner": owner, **IN_OWNERS_TRASH}),
            "counts_trash": True,
            "pending": [],
            "counted_at": utc_now(),
        }

    async def _sum(self, matching: Document) -> Document:
        pipeline: list[Document] = [
            {"$match": matching},
            {"$group": {"_id": None, "photos": {"$sum": 1}, "bytes": {"$sum": "$bytes"}}},
            {"$unset": "_id"},
        ]
        with mongo_errors(), pymongo.timeout(RECOUNT_TIMEOUT_S):
            found = await self._photos.aggregate(pipeline).to_list(1)
        return found[0] if found else asdict(Usage())


def _refusal(
    document: Document, change: UsageChange, photo_id: str | None
) -> QuotaExceededError | None:
    pending = _total(_pending_bytes(document, photo_id))
    return StoredOwner.model_validate(document).refusal(change, pending)


def _pending_bytes(document: Document, photo_id: str | None) -> dict[str, int]:
    """Return the bytes that other photos than *photo_id* are about to add, by id."""
    now = utc_now()
    entries = [each for each in document.get("holds", ()) if each["until"] > now]
    if photo_id:
        entries += document["pending"]
    others = (each for each in entries if each["photo"] != photo_id)
    return {each["photo"]: each["bytes"] for each in others if each["bytes"] > 0}


def _total(sizes: Mapping[str, int]) -> Usage:
    return Usage(len(sizes), sum(sizes.values()))


def _has_room(photo_id: str, change: UsageChange) -> Document:
    """Return a filter for owners with room for the photo, so that reserving is atomic.

    It must agree with ``_refusal``: each other pending photo counts once, if it adds bytes.
    """
    is_other_photo = {"$ne": ["$$this.photo", photo_id]}
    adds_bytes = {"$gt": ["$$this.bytes", 0]}
    adds_another = {"$and": [is_other_photo, adds_bytes]}
    unexpired = {"$gt": ["$$this.until", utc_now()]}
    holds = {"$filter": {"input": {"$ifNull": ["$holds", []]}, "cond": unexpired}}
    entries = {"$filter": {"input": {"$concatArrays": ["$pending", holds]}, "cond": adds_another}}
    pairs = {"$map": {"input": entries, "in": {"photo": "$$this.photo", "bytes": "$$this.bytes"}}}
    distinct_pairs = {"$setUnion": [pairs]}  # the expressions below read this as $$others
    needed = {  # by unit: the usage, plus the other pending photos, plus this photo
        "photos": ["$usage.photos", {"$size": "$$others"}, 1],
        "bytes": ["$usage.bytes", {"$sum": "$$others.bytes"}, change.bytes],
    }
    if not change.photos:  # a replacement
        del needed["photos"]
    fits = []
    for unit, terms in needed.items():
        quota = {"$ifNull": [f"$max_{unit}", float("inf")]}
        fits.append({"$lte": [{"$add": terms}, quota]})
        if change.is_upload:
            with_trash = {"$add": [*terms, {"$ifNull": [f"$trash.{unit}", 0]}]}
            fits.append({"$lte": [with_trash, {"$multiply": [QUOTAS_WITH_TRASH, quota]}]})
    return {"$expr": {"$let": {"vars": {"others": distinct_pairs}, "in": {"$and": fits}}}}
