"""Find the photos and owners that need recovery records."""

from collections.abc import AsyncGenerator
from datetime import datetime
from typing import Final

from pymongo import ASCENDING

from photo_pipeline.domain.values.owners import owner_hash
from photo_pipeline.domain.values.status import VERDICT_EVENTS, EventType
from photo_pipeline.storage.mongo.client import Database, mongo_errors, update_one
from photo_pipeline.storage.mongo.queries.paging import read_pages
from photo_pipeline.storage.mongo.queries.photo_indexes import DELETION_JOB, HIDING_JOBS
from photo_pipeline.storage.mongo.retention import BY_OWNER, WITHDRAW_FROM_OWNER

_PAGE_SIZE: Final = 1000
_ANY_TEXT: Final = {"$gt": ""}  # matches neither null nor a missing field
_EVENTS: Final = [*VERDICT_EVENTS, EventType.PHOTO_DELETED]
_TAKEN_DOWN: Final = {
    "$or": [
        {"taken_down_at": {"$ne": None}},
        {"preservation": {"$ne": None}},
        # Stored photos may lack ``taken_down_at``, so look for events and edits too.
        {"timeline.type": {"$in": _EVENTS}},
        {"last_edit": {"$ne": None}},
    ]
}


class MongoRecoverySources:
    """Reads the collections of photos, jobs, owners and resumable uploads."""

    def __init__(self, database: Database) -> None:
        self._database = database

    async def changed(self, since: datetime) -> AsyncGenerator[tuple[list[str], datetime]]:
        """Yield the photos that need a record and changed at *since* or later, oldest first.

        Each page has the photo ids, and the time of the latest change that was scanned.
        """
        photos = self._database["photos"]
        order = [("updated_at", ASCENDING)]
        changed = {"updated_at": {"$gte": since}}
        # Page through all changed photos, and then filter each page. Few photos match, so a
        # single query could run into MongoDB's time limit before it has filled a page.
        async for page in read_pages(photos, changed, order, [], size=_PAGE_SIZE):
            in_page = {"_id": {"$in": [each["_id"] for each in page]}}
            with mongo_errors():
                photo_ids = await photos.distinct("_id", in_page | _TAKEN_DOWN)
            yield photo_ids, page[-1]["updated_at"]

    async def note_takedown(self, photo_id: str, at: datetime) -> None:
        """Note that the recovery record from the time *at* has been fully applied to a photo."""
        update = {"$max": {"taken_down_at": at}}
        await update_one(self._database["photos"], {"_id": photo_id}, update)

    async def note_publication(self, photo_id: str, at: datetime) -> None:
        """Give a photo its recorded time of publication, in place of one that was guessed."""
        update = {"$set": {"published_at": at}}
        await update_one(self._database["photos"], {"_id": photo_id}, update)

    async def note_recovery(self) -> None:
        """Mark every photo as recovered, after the database was replaced by a backup.

        Revisions since the backup are lost, and their numbers will be used again. The field
        ``recovered_at_revision`` gives new events other ids than the lost events had. Owners'
        tokens also lose the right to restore photos from the trash, because an API key may have
        deleted these photos again since the backup.
        """
        photos = self._database["photos"]
        update = [{"$set": {"recovered_at_revision": "$revision"}}]
        async for page in read_pages(photos, {}, [("_id", ASCENDING)], [], size=_PAGE_SIZE):
            in_page = {"_id": {"$in": [each["_id"] for each in page]}}
            with mongo_errors():
                await photos.update_many({**in_page, "recovered_at_revision": None}, update)
                await photos.update_many({**in_page, **BY_OWNER}, WITHDRAW_FROM_OWNER)

    async def highest_named_job(self) -> int:
        """Return the highest id of a job that a photo or a list of photos names, or 0."""
        with mongo_errors():
            job_ids: list[int] = await self._database["job_photos"].distinct("job")
        for field in (DELETION_JOB, HIDING_JOBS):
            with mongo_errors():
                job_ids += await self._database["photos"].distinct(field, {field: {"$gt": 0}})
        return max(job_ids, default=0)

    async def upload_parts(self) -> set[str]:
        """Return the blob keys of the parts of all resumable uploads that have a record."""
        uploads = self._database["resumable_uploads"]
        keys: set[str] = set()
        async for page in read_pages(uploads, {}, [("_id", ASCENDING)], ["parts"], size=_PAGE_SIZE):
            for upload in page:
                keys.update(upload["parts"])
        return keys

    async def owner_erasures(self, since: datetime, until: datetime) -> list[int]:
        """Return the ids of the jobs that erase an owner, created between these times."""
        erasures = {"owner_hash": _ANY_TEXT, "created_at": {"$gte": since, "$lte": until}}
        with mongo_errors():
            return list(await self._database["jobs"].distinct("_id", erasures))

    async def owners_by_hash(self, hashes: set[str]) -> dict[str, str]:
        """Return the ids of the owners with these *hashes* that the database knows."""
        owner_by_hash: dict[str, str] = {}
        for name, field in (("owners", "_id"), ("tokens", "owner"), ("upload_addresses", "owner")):
            has_owner = {field: _ANY_TEXT}
            order = [("_id", ASCENDING)]
            async for page in read_pages(self._database[name], has_owner, order, [field]):
                in_page = {owner_hash(each[field]): each[field] for each in page}
                owner_by_hash |= {digest: in_page[digest] for digest in hashes & in_page.keys()}
        return owner_by_hash
