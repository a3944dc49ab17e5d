"""Erase photos and owners from every collection of MongoDB.

A tombstone is the status document of a deleted photo. Some collections need no erasure:
``deliveries``, ``retries``, ``job_photos``, ``sessions``, ``revocations``, ``installation``,
``refused_events`` and ``size_uses`` have only ids and hashes.
"""

import json
import re
from collections.abc import Sequence
from datetime import datetime
from typing import Final

from pymongo import IndexModel

from photo_pipeline.domain.messages.dead_letters.replay import deletion_message_ids
from photo_pipeline.domain.photo import Erasure, Photo
from photo_pipeline.domain.rules.changes import PurgeCause
from photo_pipeline.domain.rules.removal.erasure import ERASED, erased_photo, erased_terms, mentions
from photo_pipeline.domain.values.owners import daily_counter, owner_hash
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.access.resumable_uploads import end_upload
from photo_pipeline.storage.mongo.access.upload_counts import MongoUploadCounts
from photo_pipeline.storage.mongo.events.purges import new_purge
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords
from photo_pipeline.storage.mongo.jobs import listing_any
from photo_pipeline.storage.mongo.owners.former_logos import FormerLogos
from photo_pipeline.storage.mongo.photo_changes import search_fields
from photo_pipeline.storage.mongo.queries.photo_indexes import ERASURE_IN_ARCHIVE
from photo_pipeline.storage.mongo.reports import REFERENCES

_BY_OWNER: Final[client.Document] = {"erasure.by_owner": True}

_EMPTY_OWNER: Final[client.Document] = {
    **dict.fromkeys(("name", "logo", "max_photos", "max_bytes", "max_per_day")),
    "usage.photos": 0,
    "pending": [],
}


class MongoErasures:
    """Erases records in the collections of the other stores. Every method is idempotent."""

    def __init__(self, database: client.Database) -> None:
        self._database = database
        self._photos = database["photos"]
        self._jobs = database["jobs"]
        self._uploads = database["resumable_uploads"]
        # Erased owners are recorded here because every backup has this collection. A newer
        # collection would outlive an older backup, and ``recover`` would skip its erasures as done.
        self._installation = database["installation"]

    async def ensure_indexes(self) -> None:
        await client.create_indexes(self._database["idempotency_keys"], [IndexModel("photo_id")])

    async def erase_owner(self, owner: str, job_id: int) -> None:
        """Remove the owner's record, logos and downloads, and the id from jobs before *job_id*."""
        with client.mongo_errors():
            await self._database["owners"].delete_one({"_id": owner})
            await FormerLogos(self._database).erase(owner)
            await self._database["downloads"].delete_many({"owner_hash": owner_hash(owner)})
            await self._uploads.update_many({"owner": owner}, end_upload(owner=None))
            await MongoUploadCounts(self._database).erase(daily_counter(owner))
            async for job in self._jobs.find({"_id": {"$lt": job_id}}, ["photos"]):
                if mentions(json.loads(job["photos"]), owner):
                    await self.erase_terms_of(job)

    async def remember_owner(self, owner_hash: str, at: datetime) -> None:
        """Record permanently that an owner was erased at *at*."""
        await client.upsert(self._installation, f"erased owner {owner_hash}", {"$max": {"at": at}})

    async def remembered_owner(self, owner_hash: str) -> datetime | None:
        """Return the time of the owner's latest recorded erasure, or None."""
        found = await client.find_one(self._installation, {"_id": f"erased owner {owner_hash}"})
        return found["at"] if found else None

    async def storage_id(self) -> str | None:
        """Return the random id that ties this database to its photo storage."""
        record = await MongoStorageRecords(self._database).find()
        return record.id if record else None

    async def erase_job_terms(self, photo_ids: Sequence[str]) -> None:
        """Erase the search terms of all jobs that include one of these photos."""
        with client.mongo_errors():
            job_ids = await self._database["job_photos"].distinct("job", listing_any(photo_ids))
            except_owner_erasures = {"_id": {"$in": job_ids}, "owner_hash": None}
            async for job in self._jobs.find(except_owner_erasures, ["photos"]):
                await self.erase_terms_of(job)

    async def erase_terms_of(self, job: client.Document) -> None:
        """Erase the terms of a stored *job*, of which only the field ``photos`` is needed."""
        terms = erased_terms(json.loads(job["photos"]))
        # Increment the revision, so that a running job cannot write ``last_error`` back.
        update = {
            "$set": {"photos": json.dumps(terms), "terms_hash": None, "last_error": None},
            "$unset": {"ambiguous_words": ""},
            "$inc": {"revision": 1},
        }
        await self._jobs.update_one({"_id": job["_id"]}, update)

    async def erase_photo(self, tombstone: Photo, erasure: Erasure) -> None:
        """Remove the records that refer to a deleted photo, then empty its status document."""
        photo = erased_photo(tombstone, erasure)
        by_id = {"_id": tombstone.id}
        document = photo.model_dump(mode="python", by_alias=True, exclude={"owed_since"})
        document["preset"] = photo.preset.document()

        # A stored tombstone may have no record of a purge. In that case, purge again.
        fallback_purge = {"$literal": new_purge(photo.updated_at, PurgeCause.TAKEDOWN)}
        pending_work = {  # these fields survive the erasure
            "owed_since": "$owed_since",
            "purge": {"$ifNull": ["$purge", fallback_purge]},
            "trash_emptied": "$trash_emptied",  # the archive may still have to erase its copies
        }
        new_document = {"$literal": document | search_fields(document)}
        replacement = {"$replaceWith": {"$mergeObjects": [new_document, pending_work]}}

        with client.mongo_errors():
            await self._database["idempotency_keys"].delete_many({"photo_id": photo.id})
            await self._database[REFERENCES].delete_many({"photo_id": photo.id})
            await self._database["upload_addresses"].delete_one(by_id)
            await self._uploads.update_one(by_id, end_upload(owner=None))
            if not erasure.by_owner:
                # The blocklist entries of replaced pictures also have ids with this prefix.
                entries = {"_id": client.starts_with(photo.id)}
                keep_only_hashes = {"$set": {"label": ERASED, "by": None, "photo_id": None}}
                await self._database["known_pictures"].update_many(entries, keep_only_hashes)
            await self._photos.update_one(by_id | _erasable_by(erasure), [replacement])

    async def state_of(self, photo_id: str) -> tuple[Erasure | None, str | None]:
        """Return the erasure and the owner of a photo, without reading its whole document."""
        found = await client.find_one(self._photos, {"_id": photo_id}, ["erasure", "owner"]) or {}
        erasure = found.get("erasure")
        return erasure and Erasure.model_validate(erasure), found.get("owner")

    async def erase_dead_letter_records(self, tombstone: Photo) -> None:
        """Remove the records of a photo's dead letters.

        Records of the event ``photo.deleted`` are only emptied, so that they can still be replayed.
        """
        records = self._database["dead_letters"]
        of_photo = {"photo_id": tombstone.id}
        deletion_event_id = re.compile(deletion_message_ids(tombstone))
        with client.mongo_errors():
            await records.delete_many({**of_photo, "message.id": {"$not": deletion_event_id}})
            await records.update_many(of_photo, {"$set": {"photo": None}})

    async def pending_in_archive(self, limit: int) -> list[str]:
        """Return the ids of at most *limit* erased photos that the archive may still have."""
        found = await client.find_all(self._photos, ERASURE_IN_ARCHIVE, ["_id"], limit=limit)
        return [each["_id"] for each in found]

    async def record_archive(self, photo: Photo, error: str | None) -> None:
        """Record that the archive has erased *photo*, or the *error* that says what remains."""
        result: client.Document = {"erasure.in_archive": False}
        if error:
            result["erasure.error"] = error
        await client.update_one(
            self._photos, {"_id": photo.id, **ERASURE_IN_ARCHIVE}, {"$set": result}
        )

    async def finish(self, photo: Photo, *, complete: bool) -> None:
        """Detach an erased photo from its batch and, if the erasure is *complete*, its owner."""
        batch = photo.erasure and photo.erasure.batch
        unset = {"erasure.batch": ""}
        if complete and photo.fully_erased:
            unset["owner"] = ""
        with client.mongo_errors():
            if batch and not await self._photos.find_one({"batch": batch}, ["_id"]):
                await self._database["batches"].delete_one({"_id": batch})
            if photo.owner and photo.erasure and photo.erasure.of_owner:
                # A concurrent upload may have recreated the owner's record before it was refused.
                await self._database["owners"].delete_one({"_id": photo.owner, **_EMPTY_OWNER})
            await self._photos.update_one({"_id": photo.id}, {"$unset": unset})


def _erasable_by(erasure: Erasure) -> client.Document:
    """Return the filter for the tombstones that *erasure* may overwrite.

    Jobs may overlap, so an erasure replaces only an older one. An erasure that the owner requested
    is partial: a full erasure always replaces it, and it never replaces a full erasure.
    """
    older_or_none = {"erasure.job": {"$not": {"$gte": erasure.job}}}
    if erasure.by_owner:
        return {"$or": [{"erasure": None}, older_or_none | _BY_OWNER]}
    return {"$or": [older_or_none, _BY_OWNER]}
