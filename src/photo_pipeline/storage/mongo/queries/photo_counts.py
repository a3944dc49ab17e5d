"""Count photos in MongoDB, by its indexes alone."""

from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from datetime import datetime
from statistics import median_low
from typing import Final

import pymongo
from pymongo import ASCENDING, DESCENDING
from pymongo.errors import PyMongoError

from photo_pipeline.domain.rules.index_keys import preset_key
from photo_pipeline.domain.rules.reports import ReviewCause
from photo_pipeline.domain.values.moderation import WAITING, Verdict
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus
from photo_pipeline.domain.values.texts.fields import TAKEN_AT
from photo_pipeline.domain.views.review_item import MAX_COUNTED
from photo_pipeline.errors import IndexMissingError, StoreUnavailableError
from photo_pipeline.storage import estimates
from photo_pipeline.storage.estimates import Estimate
from photo_pipeline.storage.mongo.client import (
    Collection,
    Database,
    Document,
    mongo_errors,
    starts_with,
)
from photo_pipeline.storage.mongo.migration_guard import MigrationGuard
from photo_pipeline.storage.mongo.queries.distinct_keys import distinct_keys
from photo_pipeline.storage.mongo.queries.library import Library
from photo_pipeline.storage.mongo.queries.photo_indexes import (
    BY_END,
    KEYS,
    TAGS,
    WAS_REJECTED,
)
from photo_pipeline.storage.mongo.queries.photo_selection import (
    owned_by,
    page_bounds,
    query_for,
)
from photo_pipeline.storage.mongo.queries.review import HELD, ONLY_REPORTED, reported_in_trash
from photo_pipeline.storage.mongo.queries.sharding import count_stages, for_counting
from photo_pipeline.storage.mongo.queries.upload_order import within
from photo_pipeline.storage.photos import MAX_TAGGED, MAX_TAGS, Ended, Selection

COUNT_TIMEOUT_S: Final = 2.0
"""Enough for half a million photos with one word, or tens of thousands with several common
words."""

MAX_TAG_KEYS: Final = 200_000
"""In a large library, counting the tags of one prefix reads at most this many index keys."""

MAX_BATCH_KEYS: Final = 2_000_000
"""The same limit for a page of batches. One import alone may have a million photos."""


DURATION_SAMPLE: Final = 500
"""The sample size for the median duration. Reading a million photos would take seconds."""

_LATEST: Final = [("finished_at", DESCENDING)]


class MongoPhotoCounts:
    """Implements ``ScopedCounts``. A library is all photos, or all photos of some owners."""

    def __init__(self, database: Database, migrations: MigrationGuard) -> None:
        self._collection = database["photos"]
        self._migrations = migrations
        self._library = Library(database)

    @property
    def _for_counting(self) -> Collection:
        return for_counting(self._collection)

    async def by_status(
        self, *, owners: tuple[str, ...] | None = None
    ) -> Mapping[PhotoStatus, int]:
        # Counting the index keys of each status takes half the time of a $group.
        limit = estimates.EXACT_UP_TO + 1
        # The size of the whole library includes deleted photos, so they must be counted too.
        statuses = tuple(PhotoStatus) if owners is None else NOT_DELETED
        queries = {status: {"status": status, **owned_by(owners)} for status in statuses}
        counts = await self._count_each(queries, limit)
        if capped := [status for status in statuses if counts[status] == limit]:
            exact_total = sum(count for count in counts.values() if count < limit)
            capped_total = await self._library.size(owners) - exact_total
            shares = await self._shares_in_sample(capped, owners)
            for status in capped:  # divide the uncounted photos among these statuses
                estimate = capped_total * shares[status] // shares.total()
                counts[status] = Estimate(max(limit, estimate))
        return {status: counts[status] for status in NOT_DELETED}

    async def _shares_in_sample(
        self, statuses: Sequence[PhotoStatus], owners: tuple[str, ...] | None
    ) -> Counter[PhotoStatus]:
        """Return how frequent each of *statuses* is in a sample of the library."""
        shares = Counter(statuses)  # start at 1, so that no share is zero
        if len(statuses) > 1:  # usually only "done" reaches the limit, which needs no sample
            sample = await self._library.sample(owners)
            shares.update(photo["status"] for photo in sample if photo["status"] in statuses)
        return shares

    async def between(self, begin: str, end: str) -> int | None:
        return await self.selected(Selection(statuses=NOT_DELETED, begin=begin, end=end))

    async def selected(self, selection: Selection) -> int | None:
        await self._migrations.require(selection)
        matching = within(await query_for(selection, self._collection), page_bounds(selection))
        deleted_matches: Document | None = None
        has_search_terms = "$and" in matching
        # If the condition reads the documents anyway, the status costs nothing more. The index of
        # the dates taken even needs it.
        has_audience = selection.public is not None or selection.share is not None
        reads_documents = has_audience or TAKEN_AT in matching
        if selection.statuses == NOT_DELETED and has_search_terms and not reads_documents:
            # The index of the search keys lacks the status. So count photos of any status, and
            # subtract the few deleted photos, which is ten times faster than reading all others.
            if not selection.all_tags:  # a deleted photo has no tags
                deleted_matches = {**matching, "status": PhotoStatus.DELETED}
            del matching["status"]
        return await _unless_too_slow(self._difference(matching, deleted_matches))

    async def _difference(self, matching: Document, without: Document | None) -> int:
        with mongo_errors():
            count = await self._for_counting.count_documents(matching)
            if without:
                count -= await self._for_counting.count_documents(without)
        return count

    async def of_batches(
        self, batches: Sequence[str], *, owners: tuple[str, ...] | None = None
    ) -> Mapping[str, Mapping[PhotoStatus, int]]:
        # A group by status would take four times as long, and too long for a million photos.
        queries = {
            (batch, status): {"batch": batch, "status": status, **owned_by(owners)}
            for batch in batches
            for status in NOT_DELETED
        }
        limit = MAX_BATCH_KEYS // (len(batches) or 1)
        counts = await self._count_or_estimate(
            queries,
            limit,
            owners,
            matched_by=lambda photo: [(photo.get("batch", ""), photo["status"])],
        )
        counts_by_batch: dict[str, dict[PhotoStatus, int]] = {batch: {} for batch in batches}
        for (batch, status), count in counts.items():
            if count:
                counts_by_batch[batch][status] = count
        return counts_by_batch

    async def first_of_batches(self, owners: tuple[str, ...]) -> Mapping[str, str]:
        first_ids: dict[str, str] = {}
        any_batch = {"$gt": ""}
        for owner in owners:  # one by one, so that MongoDB reads one index key for each batch
            pipeline: list[Document] = [
                {"$match": {"owner": owner, "batch": any_batch}},
                {"$sort": {"batch": 1, "_id": 1}},
                {"$group": {"_id": "$batch", "photo": {"$first": "$_id"}}},
            ]
            with mongo_errors():
                async for each in self._collection.aggregate(pipeline):
                    batch = each["_id"]
                    photo_id = each["photo"]
                    first_ids[batch] = min(photo_id, first_ids.get(batch, photo_id))
        return first_ids

    async def ended(self, begin: datetime, end: datetime) -> Ended | None:
        """Count the photos that ended from *begin* up to, but not including *end*.

        Return None while the index for it is being created.
        """
        between = {"finished_at": {"$gte": begin, "$lt": end}}
        done = {"status": PhotoStatus.DONE, **between}
        failed = {"status": PhotoStatus.FAILED, **between}
        times = {"finished_at": True, "created_at": True, "_id": False}  # as in the index
        latest = self._for_counting.find({**done, "run": 1}, times, sort=_LATEST, hint=BY_END)
        try:
            with mongo_errors():
                done_count = await self._for_counting.count_documents(done, hint=BY_END)
                failed_count = await self._for_counting.count_documents(failed, hint=BY_END)
                sample = await latest.limit(DURATION_SAMPLE).to_list(DURATION_SAMPLE)
        except IndexMissingError:
            return None
        durations = [each["finished_at"] - each["created_at"] for each in sample]
        typical_s = median_low(durations).total_seconds() if durations else None
        return Ended(done_count, failed_count, typical_s)

    async def under_review(self) -> int:
        """Count the photos that wait for a moderator."""
        counts = await self._count_or_estimate(
            {"waiting": HELD, "reported": ONLY_REPORTED},
            estimates.EXACT_UP_TO,
            owners=None,
            matched_by=lambda photo: ["waiting"] if photo.get("verdict") in WAITING else [],
        )
        with mongo_errors():
            in_trash = await self._collection.count_documents(reported_in_trash(tuple(ReviewCause)))
        total = sum(counts.values()) + in_trash
        is_estimated = any(isinstance(count, Estimate) for count in counts.values())
        return Estimate(total) if is_estimated else total

    async def preset_names(self) -> list[str]:
        """Return the names of the presets that photos have, including deleted photos."""
        prefix = preset_key("")
        keys = await distinct_keys(self._collection, KEYS, prefix, None)
        return [key.removeprefix(prefix) for key in keys if ":" not in key]  # no versions

    async def of_uploader(self, name: str) -> Mapping[Verdict, int]:
        """Count the photos of an uploader that wait for a moderator or were rejected, by verdict.

        Each count stops at MAX_COUNTED.
        """
        return await self._count_by_verdict({"uploaded_by": name})

    async def of_owner(self, owner: str) -> Mapping[Verdict, int]:
        """Like ``of_uploader``, but count the photos of an owner."""
        counts = await self._count_by_verdict({"owner": owner})
        tombstones = {"owner": owner, **WAS_REJECTED}  # rejected photos still count after deletion
        with mongo_errors():
            deleted = await self._collection.count_documents(tombstones, limit=MAX_COUNTED)
        rejected = min(counts[Verdict.REJECTED] + deleted, MAX_COUNTED)
        return {**counts, Verdict.REJECTED: rejected}

    async def _count_by_verdict(self, matching: Document) -> Mapping[Verdict, int]:
        """Count the *matching* photos that wait for a moderator or were rejected, by verdict."""
        counts = {}
        with mongo_errors():
            for verdict in (*WAITING, Verdict.REJECTED):
                query = {**matching, "moderation.verdict": verdict}
                counts[verdict] = await self._collection.count_documents(query, limit=MAX_COUNTED)
        return counts

    async def frequent_tags(self, selection: Selection, limit: int) -> Mapping[str, int] | None:
        await self._migrations.require(selection)
        matching = within(await query_for(selection, self._collection), page_bounds(selection))
        return await _unless_too_slow(self._most_frequent_tags(matching, limit))

    async def _most_frequent_tags(self, matching: Document, limit: int) -> Mapping[str, int]:
        by_tag: list[Document] = [
            {"$unwind": f"${TAGS}"},
            {"$group": {"_id": f"${TAGS}", "count": {"$sum": 1}}},
            {"$sort": {"count": DESCENDING, "_id": ASCENDING}},
            {"$limit": limit},
        ]
        pipeline: list[Document] = [
            {"$match": matching},
            {"$limit": MAX_TAGGED + 1},
            {"$project": {TAGS: True}},
            {"$facet": {"tags": by_tag, "beyond_limit": [{"$skip": MAX_TAGGED}]}},
        ]
        with mongo_errors():
            (result,) = await self._collection.aggregate(pipeline).to_list(None)
        count_type = Estimate if result["beyond_limit"] else int
        return {each["_id"]: count_type(each["count"]) for each in result["tags"]}

    async def by_tag(
        self, prefix: str, others: Sequence[str] = (), *, owners: tuple[str, ...] | None = None
    ) -> Mapping[str, int]:
        await self._migrations.require(Selection(statuses=NOT_DELETED, any_tag=prefix))
        if owners is not None and await self._library.size(owners) <= estimates.EXACT_UP_TO:
            return await self._group_by_tag(owners, prefix, others)
        tags = dict.fromkeys(await distinct_keys(self._collection, TAGS, prefix, MAX_TAGS))
        tags |= dict.fromkeys(others)
        queries = {name: {TAGS: name, **owned_by(owners)} for name in list(tags)[:MAX_TAGS]}
        limit = MAX_TAG_KEYS // (len(queries) or 1)
        counts = await self._count_or_estimate(
            queries, limit, owners, matched_by=lambda photo: photo.get("tags", ())
        )
        return {name: photos for name, photos in counts.items() if photos}

    async def _group_by_tag(
        self, owners: tuple[str, ...], prefix: str, others: Sequence[str]
    ) -> Mapping[str, int]:
        """Group the matching photos of *owners*, which is faster than listing all tags."""
        if "\0" in prefix:  # no tag contains NUL, and MongoDB rejects it in a pattern
            return {}
        has_tag = {TAGS: {"$in": [starts_with(prefix), *others]}}
        pipeline: list[Document] = [
            {"$match": {**owned_by(owners), **has_tag}},
            {"$unwind": f"${TAGS}"},
            {"$match": has_tag},
            {"$sortByCount": f"${TAGS}"},
            {"$limit": MAX_TAGS},
        ]
        with mongo_errors():
            groups = await self._collection.aggregate(pipeline).to_list(None)
        return {each["_id"]: each["count"] for each in groups}

    async def _count_or_estimate[K](
        self,
        queries: Mapping[K, Document],
        limit: int,
        owners: tuple[str, ...] | None,
        matched_by: Callable[[Document], Iterable[K]],
    ) -> dict[K, int]:
        """Count the photos of each query; in a large library, estimate those that reach *limit*.

        *matched_by* returns the keys of the queries that a photo of the sample matches.
        """
        if not await self._library.is_large():
            return await self._count_each(queries, None)
        counts = await self._count_each(queries, limit)
        if capped := [key for key, count in counts.items() if count == limit]:
            size = await self._library.size(owners)
            sample = await self._library.sample(owners)
            hits = Counter(key for photo in sample for key in matched_by(photo))
            for key in capped:
                estimate = size * hits[key] // (len(sample) or 1)
                counts[key] = Estimate(max(limit, estimate))
        return counts

    async def _count_each[K](
        self, queries: Mapping[K, Document], limit: int | None
    ) -> dict[K, int]:
        """Count the photos of each query up to *limit*, all in one request."""
        if not queries:
            return {}
        first_pipeline, *other_pipelines = (
            _count_pipeline(query, number, limit) for number, query in enumerate(queries.values())
        )
        unions = [{"$unionWith": {"coll": "photos", "pipeline": each}} for each in other_pipelines]
        with mongo_errors():
            rows = await self._for_counting.aggregate([*first_pipeline, *unions]).to_list(None)
        # A query without photos has no row.
        count_by_number = {row["query"]: row["photos"] for row in rows}
        return {key: count_by_number.get(number, 0) for number, key in enumerate(queries)}


def _count_pipeline(query: Document, number: int, limit: int | None) -> list[Document]:
    """Return a pipeline that counts *query*, and marks the result with the query's *number*."""
    return [*count_stages(query, limit), {"$set": {"query": number}}]


async def _unless_too_slow[T](counting: Awaitable[T]) -> T | None:
    """Return the result of *counting*, or None if it takes longer than COUNT_TIMEOUT_S."""
    try:
        with pymongo.timeout(COUNT_TIMEOUT_S):
            return await counting
    except StoreUnavailableError as error:
        if isinstance(error.__cause__, PyMongoError) and error.__cause__.timeout:
            return None
        raise
