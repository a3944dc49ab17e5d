"""Count photos in MongoDB, by its indexes alone."""

import asyncio
import re
from collections.abc import Mapping, Sequence
from datetime import datetime
from statistics import median_low
from typing import Final

import pymongo
from pymongo import DESCENDING
from pymongo.errors import OperationFailure, PyMongoError

from photo_pipeline.domain.moderation import WAITING, Verdict
from photo_pipeline.domain.status import NOT_DELETED, PhotoStatus
from photo_pipeline.domain.views.review_item import MAX_COUNTED
from photo_pipeline.storage.mongo.client import Database, Document, mongo_errors
from photo_pipeline.storage.mongo.photo_indexes import BY_END
from photo_pipeline.storage.mongo.photo_selection import (
    TAGS,
    distinct_keys,
    owned_by,
    page_bounds,
    query_for,
)
from photo_pipeline.storage.mongo.upload_order import UploadOrder
from photo_pipeline.storage.photos import MAX_TAGS, Ended, Selection

COUNT_TIMEOUT_S: Final = 2.0
"""Enough for half a million photos with one word, or tens of thousands with several common ones."""

UNDER_REVIEW: Final[Document] = {"moderation.verdict": {"$in": list(WAITING)}}


DURATION_SAMPLE: Final = 500
"""The sample size for the median duration. Reading a million photos would take seconds."""

_LATEST: Final = [("finished_at", DESCENDING)]
_BAD_HINT: Final = 2
"""MongoDB's code for a query whose index does not exist, or is not complete."""


class MongoPhotoCounts:
    """Counts in the collection ``photos``."""

    def __init__(self, database: Database, order: UploadOrder) -> None:
        self._collection = database["photos"]
        self._order = order

    async def by_status(self) -> Mapping[PhotoStatus, int]:
        # One count for each status takes half the time of grouping, because MongoDB then only
        # counts the keys of the index.
        with mongo_errors():
            counts = await asyncio.gather(
                *(self._collection.count_documents({"status": status}) for status in NOT_DELETED)
            )
        return dict(zip(NOT_DELETED, counts, strict=True))

    async def between(self, begin: str, end: str) -> int:
        wanted = {"status": {"$in": list(NOT_DELETED)}}
        return await self._order.count_between(wanted, begin, end)

    async def selected(self, selection: Selection) -> int | None:
        matching, bounds = await query_for(selection, self._collection), page_bounds(selection)
        without: Document | None = None
        if selection.statuses == NOT_DELETED and "$and" in matching:
            # The index of the keys does not have the status. Subtracting the few deleted photos
            # takes a tenth of the time of reading all others. A deleted photo has no tags.
            if not selection.tags:
                without = {**matching, "status": PhotoStatus.DELETED}
            del matching["status"]
        with mongo_errors():
            try:
                with pymongo.timeout(COUNT_TIMEOUT_S):
                    count = await self._count(matching, bounds)
                    return count - (await self._count(without, bounds) if without else 0)
            except PyMongoError as error:
                if error.timeout:
                    return None
                raise

    async def _count(self, matching: Document, bounds: Document) -> int:
        queries = self._order.queries(matching, bounds)
        return sum([await self._collection.count_documents(query) for query, _ in queries])

    async def of_batches(
        self, batches: Sequence[str], *, owners: tuple[str, ...] | None = None
    ) -> Mapping[str, Mapping[PhotoStatus, int]]:
        # A group by status would take four times as long, and too long for a million photos.
        wanted = [(batch, status) for batch in batches for status in NOT_DELETED]
        counts = await self._count_each(
            [{"batch": batch, "status": status, **owned_by(owners)} for batch, status in wanted]
        )
        found: dict[str, dict[PhotoStatus, int]] = {batch: {} for batch in batches}
        for (batch, status), photos in zip(wanted, counts, strict=True):
            if photos:
                found[batch][status] = photos
        return found

    async def first_of_batches(self, owners: tuple[str, ...]) -> Mapping[str, str]:
        first: dict[str, str] = {}
        for owner in owners:  # one by one, so that MongoDB reads one index key for each batch
            pipeline: list[Document] = [
                {"$match": {"owner": owner, "batch": {"$gt": ""}}},
                {"$sort": {"batch": 1, "_id": 1}},
                {"$group": {"_id": "$batch", "photo": {"$first": "$_id"}}},
            ]
            with mongo_errors():
                async for each in self._collection.aggregate(pipeline):
                    first[each["_id"]] = min(each["photo"], first.get(each["_id"], each["photo"]))
        return first

    async def ended(self, begin: datetime, end: datetime) -> Ended | None:
        between = {"finished_at": {"$gte": begin, "$lt": end}}
        done, failed = (
            {"status": status, **between} for status in (PhotoStatus.DONE, PhotoStatus.FAILED)
        )
        times = {"finished_at": True, "created_at": True, "_id": False}  # as in the index
        latest = self._collection.find({**done, "run": 1}, times, sort=_LATEST, hint=BY_END)
        with mongo_errors():
            try:
                count = self._collection.count_documents
                counts = await count(done, hint=BY_END), await count(failed, hint=BY_END)
                sample = await latest.limit(DURATION_SAMPLE).to_list(DURATION_SAMPLE)
            except OperationFailure as error:
                if error.code == _BAD_HINT:
                    return None
                raise
        took = [(each["finished_at"] - each["created_at"]).total_seconds() for each in sample]
        return Ended(*counts, typical_s=median_low(took) if took else None)

    async def under_review(self) -> int:
        with mongo_errors():
            return await self._collection.count_documents(UNDER_REVIEW)

    async def of_uploader(self, name: str) -> Mapping[Verdict, int]:
        verdicts = (*WAITING, Verdict.REJECTED)
        queries = [{"uploaded_by": name, "moderation.verdict": verdict} for verdict in verdicts]
        with mongo_errors():
            counts = [await self._collection.count_documents(q, limit=MAX_COUNTED) for q in queries]
        return dict(zip(verdicts, counts, strict=True))

    async def by_tag(
        self, prefix: str, others: Sequence[str] = (), *, owners: tuple[str, ...] | None = None
    ) -> Mapping[str, int]:
        if owners is not None:
            return await self._by_tag_of(owners, prefix, others)
        tags = dict.fromkeys(await distinct_keys(self._collection, TAGS, prefix, MAX_TAGS))
        tags |= dict.fromkeys(others)
        names = list(tags)[:MAX_TAGS]
        counts = await self._count_each([{TAGS: name} for name in names])
        return {name: photos for name, photos in zip(names, counts, strict=True) if photos}

    async def _by_tag_of(
        self, owners: tuple[str, ...], prefix: str, others: Sequence[str]
    ) -> Mapping[str, int]:
        """Group the matching photos of *owners*: they are few, compared with everybody's tags."""
        if "\0" in prefix:  # no tag has one, and a pattern must not
            return {}
        wanted = {TAGS: {"$in": [re.compile(f"^{re.escape(prefix)}"), *others]}}
        pipeline: list[Document] = [
            {"$match": {**owned_by(owners), **wanted}},
            {"$unwind": f"${TAGS}"},
            {"$match": wanted},
            {"$sortByCount": f"${TAGS}"},
            {"$limit": MAX_TAGS},
        ]
        with mongo_errors():
            found = await self._collection.aggregate(pipeline).to_list(None)
        return {each["_id"]: each["count"] for each in found}

    async def _count_each(self, queries: Sequence[Document]) -> list[int]:
        """Count the photos of each query, all in one request."""
        if not queries:
            return []
        first, *more = (_counted(query, number) for number, query in enumerate(queries))
        joined = [{"$unionWith": {"coll": "photos", "pipeline": each}} for each in more]
        with mongo_errors():
            found = await self._collection.aggregate([*first, *joined]).to_list(None)
        photos = {each["query"]: each["photos"] for each in found}  # without those that find none
        return [photos.get(number, 0) for number in range(len(queries))]


def _counted(query: Document, number: int) -> list[Document]:
    return [{"$match": query}, {"$count": "photos"}, {"$set": {"query": number}}]
