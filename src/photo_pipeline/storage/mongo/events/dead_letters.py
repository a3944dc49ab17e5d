"""Store the records of dead letters in MongoDB.

A record describes one dead letter: its message, its error, and what operators did about it. Records
with the same kind of error share an error fingerprint.
"""

import json
from collections import Counter
from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Final

from pymongo import ASCENDING, DESCENDING, IndexModel

from photo_pipeline.domain.messages.dead_letters.attention import (
    DAMAGED_UPLOAD_CODES,
    DeadLetterKind,
    needing_operator,
)
from photo_pipeline.domain.messages.dead_letters.records import (
    ERASED,
    CaseEntry,
    CaseState,
    DeadLetterRecord,
)
from photo_pipeline.errors import UnknownDeadLetterError
from photo_pipeline.storage import estimates
from photo_pipeline.storage.estimates import Estimate
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.client import Database, Document
from photo_pipeline.storage.mongo.queries.paging import read_pages

KEPT: Final = timedelta(days=90)
"""How long a replayed or discarded record is kept for reference. Open records never expire."""

MAX_GROUPS: Final = 100  # the most groups that ``groups`` returns

_INDEXES: Final[Sequence[IndexModel]] = (
    IndexModel([("filed_at", DESCENDING), ("_id", DESCENDING)]),
    IndexModel([("fingerprint", ASCENDING), ("filed_at", DESCENDING), ("_id", DESCENDING)]),
    IndexModel([("state", ASCENDING), ("filed_at", DESCENDING), ("_id", DESCENDING)]),
    IndexModel([("photo_id", ASCENDING), ("filed_at", DESCENDING), ("_id", DESCENDING)]),
    IndexModel("erased_at", sparse=True),
    IndexModel(
        ["error.code", "state", "stage", "erased_at", "is_deletion_event"]
    ),  # DeadLetterKind
    IndexModel("closed_at", expireAfterSeconds=int(KEPT.total_seconds())),
)
_BATCH: Final = 1000
_NEWEST: Final = [("filed_at", DESCENDING), ("_id", DESCENDING)]
_OLDEST: Final = [("filed_at", ASCENDING), ("_id", ASCENDING)]


@dataclass(frozen=True, slots=True, kw_only=True)
class DeadLetterSelection:
    """Filters for records. None matches every record, and a tuple matches any of its values."""

    state: CaseState | tuple[CaseState, ...] | None = None
    stage: str | tuple[str, ...] | None = None
    fingerprint: str | tuple[str, ...] | None = None
    photo_id: str | tuple[str, ...] | None = None
    filed_since: datetime | None = None
    erased_since: datetime | None = None
    with_erased: bool = True
    with_damaged_uploads: bool = True
    before: tuple[datetime, str] | None = None  # time and id of the previous page's last record


@dataclass(frozen=True, slots=True, kw_only=True)
class DeadLetterRecordGroup:
    """All records with one fingerprint."""

    fingerprint: str
    count: int
    first_died_at: datetime
    last_died_at: datetime
    latest: DeadLetterRecord  # the one that was recorded last
    uploaders: Mapping[str | None, int]  # the number of records by uploader; None if unknown


class MongoDeadLetters:
    """The records of dead letters."""

    def __init__(self, database: Database) -> None:
        self._collection = database["dead_letters"]

    async def ensure_indexes(self) -> None:
        await client.create_indexes(self._collection, _INDEXES)

    async def file(self, record: DeadLetterRecord) -> bool:
        """Store *record*, unless its id exists; return whether it was stored."""
        return await client.insert(self._collection, _document(record))

    async def get(self, dead_letter_id: str) -> DeadLetterRecord:
        """Return the record or raise UnknownDeadLetterError."""
        document = await client.find_one(self._collection, {"_id": dead_letter_id})
        if document is None:
            raise UnknownDeadLetterError(f"no dead letter {dead_letter_id}")
        return _record(document)

    async def page(self, selection: DeadLetterSelection, limit: int) -> list[DeadLetterRecord]:
        """Return at most *limit* records, newest first."""
        matching = _filter(selection)
        found = await client.find_all(self._collection, matching, sort=_NEWEST, limit=limit)
        return [_record(document) for document in found]

    async def count_open(self) -> int:
        query = {"state": CaseState.OPEN}
        with client.mongo_errors():
            count = await self._collection.count_documents(query, limit=estimates.EXACT_UP_TO + 1)
        return Estimate(count) if count > estimates.EXACT_UP_TO else count

    async def count_needing_operator(self) -> Counter[DeadLetterKind]:
        """Count the open records that need an operator, by kind.

        MongoDB reads only an index, and skips the entries of damaged uploads in it.
        """
        selection = DeadLetterSelection(state=CaseState.OPEN, with_damaged_uploads=False)
        kind = {
            "stage": "$stage",
            "code": "$error.code",
            "is_erased": {"$gt": ["$erased_at", None]},
            "is_deletion_event": {"$eq": ["$is_deletion_event", True]},
        }
        pipeline: list[Document] = [
            {"$match": _filter(selection)},
            {"$group": {"_id": kind, "count": {"$sum": 1}}},
        ]
        with client.mongo_errors():
            groups = await self._collection.aggregate(pipeline).to_list(None)
        return needing_operator(
            {DeadLetterKind(**group["_id"]): group["count"] for group in groups}
        )

    async def groups(self, selection: DeadLetterSelection) -> list[DeadLetterRecordGroup]:
        """Group the records by fingerprint; return at most MAX_GROUPS groups, largest first.

        Only the newest EXACT_UP_TO records are grouped. With more, each count is an Estimate.
        """
        matching = _filter(selection)
        limit = estimates.EXACT_UP_TO
        pipeline = _grouping_pipeline(matching, limit)
        with client.mongo_errors():
            groups = await self._collection.aggregate(pipeline).to_list(MAX_GROUPS)
            record_count = sum(group["count"] for group in groups)
            counted_all = len(groups) < MAX_GROUPS and record_count < limit
            exceeds_limit = False
            if not counted_all:  # look for one more record beyond the limit
                beyond_limit = await self._collection.count_documents(matching, skip=limit, limit=1)
                exceeds_limit = beyond_limit > 0
            latest_ids = [group["latest"]["id"] for group in groups]
            cursor = self._collection.find({"_id": {"$in": latest_ids}})
            record_by_id = {each["_id"]: _record(each) async for each in cursor}
        return [
            DeadLetterRecordGroup(
                fingerprint=group["_id"],
                count=Estimate(group["count"]) if exceeds_limit else group["count"],
                first_died_at=group["first_died_at"],
                last_died_at=group["last_died_at"],
                latest=record_by_id[group["latest"]["id"]],
                uploaders=_counts(group["uploaders"]),
            )
            for group in groups
            if group["latest"]["id"]
            in record_by_id  # unless that record was removed in the meantime
        ]

    async def oldest(self, selection: DeadLetterSelection) -> AsyncIterator[DeadLetterRecord]:
        async for page in read_pages(self._collection, _filter(selection), _OLDEST):
            for document in page:
                yield _record(document)

    async def close(self, dead_letter_id: str, entry: CaseEntry) -> DeadLetterRecord:
        """Close an open record with *entry*; return the record as stored.

        A closed record does not change. Raises UnknownDeadLetterError.
        """
        still_open = {"_id": dead_letter_id, "state": CaseState.OPEN}
        await client.update_one(self._collection, still_open, _closing(entry))
        return await self.get(dead_letter_id)

    async def close_all(
        self, dead_letter_ids: Sequence[str], entry: CaseEntry
    ) -> list[DeadLetterRecord]:
        """Close the open records among *dead_letter_ids* with *entry*.

        Return only the records that now have the state of *entry*. A concurrent request may have
        closed some records with another state.
        """
        by_id = {"_id": {"$in": list(dead_letter_ids)}}
        with client.mongo_errors():
            await self._collection.update_many({**by_id, "state": CaseState.OPEN}, _closing(entry))
            found = await self._collection.find({**by_id, "state": entry.action}).to_list(None)
        return [_record(document) for document in found]

    async def erase(self, photo_ids: Sequence[str], at: datetime) -> int:
        """Clear the records of these deleted photos, and return how many were not yet cleared.

        This removes body, headers, error message, traceback and uploader, but keeps the state.
        """
        intact = {"photo_id": {"$in": list(photo_ids)}, "erased_at": None}
        no_uploader = {"$mergeObjects": ["$photo", {"uploaded_by": None}]}
        erased = {
            "erased_at": at,
            "message.body": b"",
            "message.headers": "{}",
            "error.message": ERASED,
            "error.traceback": None,
            "photo": {"$cond": ["$photo", no_uploader, None]},
        }
        with client.mongo_errors():
            result = await self._collection.update_many(intact, [{"$set": erased}])
        return result.modified_count

    async def photo_ids(self, selection: DeadLetterSelection) -> AsyncIterator[list[str]]:
        """Yield the photo ids of the selected records, in batches."""
        any_id = {"$gt": ""}
        query = {"photo_id": any_id, **_filter(selection)}
        async for page in read_pages(self._collection, query, _OLDEST, ["photo_id"], size=_BATCH):
            yield [document["photo_id"] for document in page]


def _grouping_pipeline(matching: Document, limit: int) -> list[Document]:
    """Group the newest *limit* records by fingerprint and uploader, then by fingerprint alone."""
    return [
        {"$match": matching},
        {"$sort": dict(_NEWEST)},
        {"$limit": limit},
        {
            "$group": {
                "_id": {"fingerprint": "$fingerprint", "by": "$photo.uploaded_by"},
                "count": {"$sum": 1},
                "first_died_at": {"$min": "$died_at"},
                "last_died_at": {"$max": "$died_at"},
                "latest": {"$max": {"at": "$filed_at", "id": "$_id"}},
            }
        },
        {
            "$group": {
                "_id": "$_id.fingerprint",
                "count": {"$sum": "$count"},
                "first_died_at": {"$min": "$first_died_at"},
                "last_died_at": {"$max": "$last_died_at"},
                "latest": {"$max": "$latest"},
                "uploaders": {"$push": {"name": "$_id.by", "count": "$count"}},
            }
        },
        {"$sort": {"count": DESCENDING, "last_died_at": DESCENDING, "_id": ASCENDING}},
        {"$limit": MAX_GROUPS},
    ]


def _counts(uploaders: Sequence[Document]) -> Mapping[str | None, int]:
    counts = Counter[str | None]()
    for each in uploaders:  # MongoDB groups a missing field and a null field separately
        counts[each.get("name")] += each["count"]
    return counts


def _closing(entry: CaseEntry) -> Document:
    return {
        "$set": {"state": entry.action, "closed_at": entry.at},
        "$push": {"history": entry.model_dump(mode="python")},
    }


def _filter(selection: DeadLetterSelection) -> Document:
    matching: Document = {}
    for name in ("state", "stage", "fingerprint", "photo_id"):
        if (value := getattr(selection, name)) is not None:
            matching[name] = client.one_or_any(value)
    if not selection.with_damaged_uploads:
        matching["error.code"] = {"$nin": list(DAMAGED_UPLOAD_CODES)}
    if selection.filed_since is not None:
        matching["filed_at"] = {"$gte": selection.filed_since}
    if not selection.with_erased:
        matching["erased_at"] = None
    if selection.erased_since is not None:
        matching["erased_at"] = {"$gte": selection.erased_since}
    if selection.before is not None:
        filed_at, dead_letter_id = selection.before
        matching["$or"] = [
            {"filed_at": {"$lt": filed_at}},
            {"filed_at": filed_at, "_id": {"$lt": dead_letter_id}},
        ]
    return matching


def _document(record: DeadLetterRecord) -> Document:
    document = record.model_dump(mode="python", by_alias=True)
    # As text, because MongoDB does not accept every header name as a field name.
    document["message"]["headers"] = json.dumps(dict(record.message.headers))
    return document


def _record(document: Document) -> DeadLetterRecord:
    message: dict[str, Any] = document["message"]
    headers = json.loads(message["headers"])
    return DeadLetterRecord.model_validate({**document, "message": {**message, "headers": headers}})
