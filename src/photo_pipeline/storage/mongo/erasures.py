"""Erase photos and owners from every collection of MongoDB.

``deliveries``, ``job_photos``, ``sessions``, ``revocations`` and ``size_uses`` hold only ids and
hashes.
"""

import json
from collections.abc import Sequence
from typing import Final

from pymongo import IndexModel

from photo_pipeline.domain.erasure import ERASED, erased_photo, erased_terms, mentions
from photo_pipeline.domain.owners import owner_hash
from photo_pipeline.domain.photo import Erasure, Photo
from photo_pipeline.storage.mongo.client import Database, Document, create_indexes, mongo_errors
from photo_pipeline.storage.mongo.jobs import listing_any
from photo_pipeline.storage.mongo.photo_changes import search_fields

_IN_ARCHIVE: Final[Document] = {"erasure.in_archive": True}

_EMPTY_OWNER: Final[Document] = {
    **dict.fromkeys(("name", "logo", "max_photos", "max_bytes")),
    "usage.photos": 0,
    "pending": [],
}


class MongoErasures:
    """Erases records in the collections of the other stores."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self._photos = database["photos"]
        self._jobs = database["jobs"]

    async def ensure_indexes(self) -> None:
        pending = IndexModel("erasure.in_archive", partialFilterExpression=_IN_ARCHIVE)
        await create_indexes(self._photos, [pending])
        await create_indexes(self._database["idempotency_keys"], [IndexModel("photo_id")])

    async def erase_owner(self, owner: str, job_id: int) -> None:
        with mongo_errors():
            await self._database["owners"].delete_one({"_id": owner})
            await self._database["downloads"].delete_many({"owner_hash": owner_hash(owner)})
            async for job in self._jobs.find({"_id": {"$lt": job_id}}, ["photos"]):
                if mentions(json.loads(job["photos"]), owner):
                    await self._erase_terms(job)

    async def erase_job_terms(self, photo_ids: Sequence[str]) -> None:
        with mongo_errors():
            job_ids = await self._database["job_photos"].distinct("job", listing_any(photo_ids))
            others = {"_id": {"$in": job_ids}, "owner_hash": None}
            async for job in self._jobs.find(others, ["photos"]):
                await self._erase_terms(job)

    async def _erase_terms(self, job: Document) -> None:
        terms = json.dumps(erased_terms(json.loads(job["photos"])))
        # The new revision keeps the runner from saving the old error again.
        update = {"$set": {"photos": terms, "last_error": None}, "$inc": {"revision": 1}}
        await self._jobs.update_one({"_id": job["_id"]}, update)

    async def erase_photo(self, tombstone: Photo, erasure: Erasure) -> None:
        photo, own = erased_photo(tombstone, erasure), {"_id": tombstone.id}
        document = photo.model_dump(mode="python", by_alias=True, exclude={"owed_since"})
        document["preset"] = photo.preset.document()
        only_hashes = {"$set": {"label": ERASED, "by": None, "photo_id": None}}
        not_yet = {"erasure.job": {"$not": {"$gte": erasure.job}}}  # two processes may lead
        with mongo_errors():
            await self._database["idempotency_keys"].delete_many({"photo_id": photo.id})
            await self._database["upload_addresses"].delete_one(own)
            await self._database["known_pictures"].update_one(own, only_hashes)
            await self._photos.replace_one(own | not_yet, document | search_fields(document))

    async def erase_case_files(self, photo_id: str) -> None:
        with mongo_errors():
            await self._database["dead_letters"].delete_many({"photo_id": photo_id})

    async def pending_in_archive(self, limit: int) -> list[str]:
        with mongo_errors():
            found = await self._photos.find(_IN_ARCHIVE, ["_id"]).limit(limit).to_list(limit)
        return [each["_id"] for each in found]

    async def record_archive(self, photo: Photo, error: str | None) -> None:
        result = {"erasure.in_archive": False, **({"erasure.error": error} if error else {})}
        with mongo_errors():
            await self._photos.update_one({"_id": photo.id, **_IN_ARCHIVE}, {"$set": result})

    async def finish(self, photo: Photo, *, complete: bool) -> None:
        batch = photo.erasure and photo.erasure.batch
        unset = {"erasure.batch": "", **({"owner": ""} if complete else {})}
        with mongo_errors():
            if batch and not await self._photos.find_one({"batch": batch}, ["_id"]):
                await self._database["batches"].delete_one({"_id": batch})
            if photo.owner and photo.erasure and photo.erasure.of_owner:
                # An upload that lost against the erasure may have created the record again.
                await self._database["owners"].delete_one({"_id": photo.owner, **_EMPTY_OWNER})
            await self._photos.update_one({"_id": photo.id}, {"$unset": unset})
