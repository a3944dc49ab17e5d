"""List the originals for the backup's check, and remember what that check has read."""

from collections.abc import AsyncIterator
from typing import Final, NamedTuple

from pydantic import BaseModel, ValidationError
from pymongo import ASCENDING

from photo_pipeline.domain.rules.removal.trash import SAVED_FIELDS
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import MissingBlobError
from photo_pipeline.storage.mongo.client import Database, Document, mongo_errors
from photo_pipeline.storage.mongo.queries.paging import read_pages

PAGE_SIZE: Final = 1000  # of documents with five short fields
PART_BYTES: Final = 1_000_000  # the record of a large site would exceed the limit of a document

_COLLECTION: Final = "original_checks"
_BY_ID: Final = [("_id", ASCENDING)]
_FIELDS: Final = ("original", "bytes", "sha256", "error.code")
_MAY_HAVE_FILES: Final[Document] = {
    "$or": [{"status": {"$ne": PhotoStatus.DELETED}}, {SAVED_FIELDS: {"$exists": True}}],
    # A damaged document must not stop the backup.
    "original": {"$type": "string"},
    "bytes": {"$type": "number"},
    "sha256": {"$type": "string"},
}


class RecordedOriginal(NamedTuple):
    """What a status document says about its original."""

    photo_id: str
    key: str
    bytes: int
    sha256: str
    was_refused: bool  # the photo has failed, because a worker has found a file missing or damaged


class CheckRecord(BaseModel):
    """Saves the next backup from reading files again. Losing the record costs only time.

    It names files by hashes, so no erasure needs to change it.
    """

    repository: str = ""  # the hash of its location
    intact: set[str] = set()  # the versions of files that have had their recorded SHA-256
    last_copies: dict[str, str | None] = {}  # the newest snapshot with each lost original
    searched: set[str] = set()  # the snapshots that ``last_copies`` takes into account


async def recorded_originals(database: Database) -> AsyncIterator[list[RecordedOriginal]]:
    """Yield pages of the originals that may be needed, without decoding whole documents."""
    pages = read_pages(database["photos"], _MAY_HAVE_FILES, _BY_ID, _FIELDS, size=PAGE_SIZE)
    async for page in pages:
        yield [_original_of(document) for document in page]


def _original_of(document: Document) -> RecordedOriginal:
    error = document.get("error") or {}
    return RecordedOriginal(
        photo_id=document["_id"],
        key=document["original"],
        bytes=document["bytes"],
        sha256=document["sha256"],
        was_refused=error.get("code") == MissingBlobError.code,
    )


async def read_check_record(database: Database, repository: str) -> CheckRecord:
    """Return the record of the latest check; it is empty for another *repository*.

    restic reads every file for a new repository, so the check must do that too.
    """
    parts = []
    async for page in read_pages(database[_COLLECTION], {}, _BY_ID, size=1):
        parts += [document["json"] for document in page]
    try:
        record = CheckRecord.model_validate_json(b"".join(parts))
    except ValidationError:  # there is none, or a killed backup has written only some parts
        return CheckRecord(repository=repository)
    return record if record.repository == repository else CheckRecord(repository=repository)


async def write_check_record(database: Database, record: CheckRecord) -> None:
    data = record.model_dump_json().encode()
    collection = database[_COLLECTION]
    with mongo_errors():
        await collection.delete_many({})
        for start in range(0, len(data), PART_BYTES):
            await collection.insert_one({"_id": start, "json": data[start : start + PART_BYTES]})
