"""Measure how many photos wait for a moderator, and for how long."""

import asyncio
from typing import Final

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.mongo.queries.review_backlog import MongoReviewBacklog

INTERVAL_S: Final = 10.0


async def measure_review_backlog(
    backlog: MongoReviewBacklog, metrics: Metrics, _: asyncio.Event
) -> int:
    """Set the gauges of the review queue. May raise StoreUnavailableError."""
    counts = await backlog.count()
    for cause, photos in counts.items():
        since = await backlog.waiting_since(cause)
        now = utc_now()
        wait = now - (since or now)
        metrics.review_photos.labels(cause).set(photos)
        metrics.review_wait.labels(cause).set(max(wait.total_seconds(), 0))  # clocks may differ
    return 0  # a periodic task returns how many photos it has repaired
