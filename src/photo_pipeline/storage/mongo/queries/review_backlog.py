"""Measure the review queue through its indexes: how many photos wait, and since when."""

from collections.abc import Iterator, Mapping
from datetime import datetime
from typing import Final

from photo_pipeline.domain.photo import TimelineEntry
from photo_pipeline.domain.rules.removal.trash import SAVED_FIELDS
from photo_pipeline.domain.rules.reports import ReviewCause, open_report_entries
from photo_pipeline.domain.values.moderation import WAITING
from photo_pipeline.domain.values.status import REVIEW_EVENTS
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.client import Database, Document
from photo_pipeline.storage.mongo.queries.photo_counts import MongoPhotoCounts
from photo_pipeline.storage.mongo.queries.review import HELD, reported_in_trash, waiting_for

MAX_READ: Final = 1000
"""No index has the time at which a wait began, so each query reads at most this many photos. In a
longer queue, the oldest of them stands for all."""

_IS_REVIEW_EVENT: Final = {"$in": ["$$this.type", sorted(REVIEW_EVENTS)]}
_WAIT_FIELDS: Final[Document] = {
    "updated_at": True,
    "verdict": "$moderation.verdict",
    "verdict_at": "$moderation.at",
    "timeline": {"$filter": {"input": "$timeline", "cond": _IS_REVIEW_EVENT}},
}


class MongoReviewBacklog:
    """A photo with several causes belongs to the first of these: appeal, report, detection."""

    def __init__(self, database: Database, counts: MongoPhotoCounts) -> None:
        self._photos = database["photos"]
        self._counts = counts

    async def count(self) -> Mapping[ReviewCause, int]:
        """Count the waiting photos by cause. The sum is that of ``counts.under_review``."""
        appeals = await self._count(ReviewCause.APPEAL)
        reports = await self._count(ReviewCause.REPORT)
        # The total needs only an index for the held photos, of which there may be very many.
        others = await self._counts.under_review() - appeals - reports
        return {
            ReviewCause.APPEAL: appeals,
            ReviewCause.REPORT: reports,
            ReviewCause.DETECTION: max(others, 0),  # a moderator may decide between the counts
        }

    async def _count(self, cause: ReviewCause) -> int:
        with client.mongo_errors():
            return sum([await self._photos.count_documents(query) for query in _queries(cause)])

    async def waiting_since(self, cause: ReviewCause) -> datetime | None:
        """Return when the longest wait of the photos with *cause* began, or None if none waits."""
        documents = []
        for query in _queries(cause):
            documents += await client.find_all(self._photos, query, _WAIT_FIELDS, limit=MAX_READ)
        return min(map(_start_of_wait, documents), default=None)


def _queries(cause: ReviewCause) -> Iterator[Document]:
    if cause is ReviewCause.DETECTION:
        yield {**HELD, "report_count": {"$not": {"$gt": 0}}}
        return
    kinds = [cause] if cause is ReviewCause.REPORT else cause  # a list matches no further kind
    yield {**waiting_for(cause), "report_kinds": kinds}
    yield {**reported_in_trash([cause]), f"{SAVED_FIELDS}.report_kinds": kinds}


def _start_of_wait(document: Document) -> datetime:
    timeline = [TimelineEntry.model_validate(entry) for entry in document["timeline"]]
    starts = [entry.at for entry in open_report_entries(timeline)]
    if document.get("verdict") in WAITING and document.get("verdict_at"):
        starts.append(document["verdict_at"])
    # A stored verdict may lack its time, and a report that was only counted has no entry.
    updated_at: datetime = document["updated_at"]
    return min(starts, default=updated_at)
