"""Count reports in the status documents, and remember their references.

A photo's timeline lists only its first reports, and further reports are only counted; see
``domain/rules/reports.py``. A reference is the client's id for a report, by which a repeated report
is recognized.
"""

from typing import Final

from pymongo import IndexModel

from photo_pipeline.domain.photo import Photo, Report
from photo_pipeline.domain.rules.removal.trash import SAVED_FIELDS
from photo_pipeline.domain.rules.reports import MAX_COUNTED_REFERENCES, Reports, hash_reference
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.client import Database, Document
from photo_pipeline.storage.mongo.retention import UNTIL

REFERENCES: Final = "report_references"


class MongoCountedReports:
    """Counts reports without a new revision. The collection ``report_references`` has only hashes.

    A *photo* in the trash must be passed as ``undeleted`` returns it.
    """

    def __init__(self, database: Database) -> None:
        self._photos = database["photos"]
        self._references = database[REFERENCES]

    async def ensure_indexes(self) -> None:
        await client.create_indexes(self._references, [IndexModel("photo_id")])

    async def add(self, photo: Photo, report: Report) -> bool:
        """Count *report*; return False if *photo* has changed, or has its reference by now."""
        unchanged = _unchanged(photo)
        update: Document = {
            "$inc": {_path(photo, "report_count"): 1},
            "$addToSet": {_path(photo, "report_kinds"): report.kind},
        }
        reference = report.reference
        if reference is None:
            return await client.update_one(self._photos, unchanged, update)
        hashed = hash_reference(reference)
        unchanged["counted_references"] = {"$ne": hashed}
        latest = {"$each": [hashed], "$slice": -MAX_COUNTED_REFERENCES}
        update["$push"] = {"counted_references": latest}
        if not await client.update_one(self._photos, unchanged, update):
            return False
        # Store the reference only after counting. Otherwise, if counting failed, the retry would be
        # ignored as a repeated report.
        document = {"_id": _id(photo.id, reference), "photo_id": photo.id}
        await client.insert(self._references, document)
        return True

    async def close(self, photo: Photo) -> bool:
        """Close the open reports, of which none is listed; return False if *photo* has changed."""
        fields = {_path(photo, name): value for name, value in Reports().stored.items()}
        return await client.update_one(self._photos, _unchanged(photo), {"$set": fields})

    async def has_reference(self, photo_id: str, reference: str) -> bool:
        """Return whether a counted report of the photo had this *reference*."""
        found = await client.find_one(self._references, {"_id": _id(photo_id, reference)})
        return found is not None


def _unchanged(photo: Photo) -> Document:
    # Emptying the trash keeps the revision, but changes the date.
    return {"_id": photo.id, "revision": photo.revision, UNTIL: photo.restorable_until}


def _path(photo: Photo, name: str) -> str:
    return f"{SAVED_FIELDS}.{name}" if photo.trash else name


def _id(photo_id: str, reference: str) -> str:
    return f"{photo_id}/{hash_reference(reference)}"
