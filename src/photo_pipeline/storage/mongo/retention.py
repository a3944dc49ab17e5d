"""Store the trash and the former originals of photos in their status documents.

A tombstone is the status document of a deleted photo. A former original is a file that another file
has replaced. A preservation keeps the files of a photo as evidence, even after its deletion.

*Closing* a trash entry makes a restore impossible. The photo is then *emptied* in two steps:
``begin_emptying`` leads to ``Removal.EMPTYING``, the caller deletes the files, and ``end_emptying``
leads to GONE. A preservation delays the emptying. The archive removes its copies later.
"""

from collections.abc import AsyncIterator
from datetime import datetime
from typing import Final

from pymongo import ASCENDING

from photo_pipeline.domain.photo import CLOSED, ErasureScope, Photo, Preservation, utc_now
from photo_pipeline.domain.rules.removal.trash import SAVED_FIELDS
from photo_pipeline.domain.values.owners import Usage, UsageChange
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.client import Database, Document
from photo_pipeline.storage.mongo.installation.state import MongoSubscriberUses
from photo_pipeline.storage.mongo.owners.usage import IN_OWNERS_TRASH, OwnerUsage
from photo_pipeline.storage.mongo.queries.paging import read_pages

UNTIL: Final = "trash.until"
BY_OWNER: Final[Document] = {"trash.by_owner": True}
WITHDRAW_FROM_OWNER: Final[Document] = {"$set": {"trash.by_owner": False}}
EMPTIED: Final = "trash_emptied"
AWAITS_ARCHIVE: Final = "former_originals.awaits_archive"
PRESERVED_UNTIL: Final = "preservation.until"
REPORTED_IN_TRASH: Final[Document] = {f"{SAVED_FIELDS}.report_count": {"$gt": 0}}
_RETAIN: Final[Document] = {"$set": {UNTIL: CLOSED, "trash.by_owner": False}}


class MongoRetention:
    """Changes ``trash``, ``former_originals`` and ``preservation``, without a new revision.

    Every method is idempotent.
    """

    def __init__(self, database: Database) -> None:
        self._photos = database["photos"]
        self._subscribers = MongoSubscriberUses(database)
        self._usage = OwnerUsage(database)

    def expired(self, now: datetime) -> AsyncIterator[str]:
        """Yield the ids of the photos whose trash period has expired and that are not preserved."""
        return self._ids({UNTIL: {"$lte": now}, **_unpreserved(now)}, UNTIL)

    async def begin_emptying(self, tombstone: Photo) -> bool:
        """Make the photo EMPTYING, which deletes the texts that were kept for a restore.

        Return whether the caller may delete the files. That is not so if the photo was restored
        meanwhile, or if it is preserved. A preserved photo becomes RETAINED, and keeps its texts.
        """
        if not await self._uncount(_in_trash(tombstone), _RETAIN):
            return False
        unpreserved = _in_trash(tombstone) | _unpreserved(utc_now())
        return await client.update_one(self._photos, unpreserved, {"$unset": {"trash.fields": ""}})

    async def preserve(
        self, photo_id: str, preservation: Preservation, *, only_extend: bool = False
    ) -> bool:
        """Begin, change or end a preservation; return False if the photo is EMPTYING or GONE.

        With *only_extend*, also return False if it is already preserved for at least as long.
        """
        not_deleted = {"status": {"$ne": PhotoStatus.DELETED}}
        not_emptied = {"trash.fields": {"$exists": True}}
        has_files: Document = {"_id": photo_id, "$or": [not_deleted, not_emptied]}
        if only_extend:
            has_files[PRESERVED_UNTIL] = {"$not": {"$gte": preservation.until}}
        update = {
            "$set": {"preservation": preservation.model_dump()},
            "$max": {"updated_at": preservation.at},  # so that ``reconcile`` checks its record
        }
        return await self._uncount(has_files, update)

    async def defer_erasure(self, tombstone: Photo, scope: ErasureScope) -> bool:
        """Postpone the erasure of a preserved photo, and make it RETAINED; else return False."""
        preserved = _in_trash(tombstone) | {PRESERVED_UNTIL: {"$gt": utc_now()}}
        # The wider scope sorts first, so $min never narrows an erasure that is already waiting.
        update = {**_RETAIN, "$min": {"trash.erasure": scope}}
        return await client.update_one(self._photos, preserved, update)

    async def end_emptying(self, tombstone: Photo) -> None:
        """Make the photo GONE. If there is an archive, add the id to ``emptied``."""
        update: Document = {"$unset": {"trash": ""}}
        if await self._subscribers.last("archive"):  # this installation has used an archive
            update["$set"] = {EMPTIED: True}
        await client.update_one(self._photos, _in_trash(tombstone), update)

    async def withdraw_from_owner(self, tombstone: Photo) -> None:
        """Revoke the owner's right to restore a photo that the owner has deleted."""
        # A change in the trash raises the revision, but only another deletion has another run.
        same_deletion = {"_id": tombstone.id, "run": tombstone.run, **BY_OWNER}
        await self._uncount(same_deletion, WITHDRAW_FROM_OWNER)

    def emptied(self) -> AsyncIterator[str]:
        """Yield the ids of the emptied photos whose archived copies may have to be removed."""
        return self._ids({EMPTIED: True})

    async def forget_emptied(self, photo_id: str) -> None:
        """Remove a photo from ``emptied``, after the archive has removed its copies if required."""
        await client.update_one(self._photos, {"_id": photo_id}, {"$unset": {EMPTIED: ""}})

    def with_former_originals(self, *, awaits_archive: bool) -> AsyncIterator[str]:
        """Yield the ids of the photos that have a former original.

        *awaits_archive* selects the files that the archive has yet to copy, or else the others.
        """
        return self._ids({AWAITS_ARCHIVE: awaits_archive})

    async def note_archived(self, photo_id: str, key: str) -> None:
        """Record that the archive has copied the former original *key*, or found it lost."""
        listed = {"_id": photo_id, "former_originals.original": key}
        update = {"$set": {"former_originals.$.awaits_archive": False}}
        await client.update_one(self._photos, listed, update)

    async def forget_former_original(self, photo_id: str, key: str) -> None:
        """Record that the former original *key* was removed."""
        update = {"$pull": {"former_originals": {"original": key}}}
        await client.update_one(self._photos, {"_id": photo_id}, update)

    async def _uncount(self, matching: Document, update: Document) -> bool:
        """Apply an *update* after which a photo does not count in its owner's trash.

        Return whether a photo matched. Retry if it enters or leaves that trash meanwhile.
        """
        uncounted = matching | {"$nor": [IN_OWNERS_TRASH]}
        while not await client.update_one(self._photos, uncounted, update):
            found = await client.find_one(self._photos, matching, ["owner", "bytes"])
            if found is None:
                return False
            changes = {found.get("owner", ""): UsageChange(trash=Usage(-1, -found["bytes"]))}
            async with self._usage.reserve(found["_id"], changes) as reservation:
                counted = matching | found | IN_OWNERS_TRASH
                reservation.applied = await client.update_one(self._photos, counted, update)
            if reservation.applied:
                break
        return True

    async def _ids(self, matching: Document, order: str = "_id") -> AsyncIterator[str]:
        async for page in read_pages(self._photos, matching, [(order, ASCENDING)], []):
            for document in page:
                yield document["_id"]


def _unpreserved(now: datetime) -> Document:
    return {PRESERVED_UNTIL: {"$not": {"$gt": now}}}


def _in_trash(tombstone: Photo) -> Document:
    """Return the filter for *tombstone*. A restore would have changed its revision."""
    unchanged = {"_id": tombstone.id, "revision": tombstone.revision, "status": PhotoStatus.DELETED}
    return {**unchanged, UNTIL: {"$exists": True}}
