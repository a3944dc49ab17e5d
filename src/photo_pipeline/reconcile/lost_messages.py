"""Find photos whose message was lost, and publish it again.

Messages are lost when a queue is purged or RabbitMQ loses its disk. The status documents remain,
and say at which stage each photo waits and since when.

A long wait proves nothing, because a photo may wait for hours in a long queue. But queues are first
in, first out. So a message is lost if its queue has moved past the photo's position: the queue is
empty, or a photo that was queued later is already being processed.
"""

import asyncio
from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

import structlog

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.values.status import StageStatus
from photo_pipeline.pipeline.broker.publisher import Publisher
from photo_pipeline.pipeline.broker.queue_counts import CountQueues
from photo_pipeline.pipeline.outbox import dispatch
from photo_pipeline.runtime.lifecycle import wait_for_stop
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.mongo.photos import MongoPhotos

log = structlog.get_logger()

INTERVAL_S: Final = 30.0
"""Lost messages are rare, and no message counts as lost before MARGIN_S has passed anyway."""

MARGIN_S: Final = 60.0
"""This allows for delays that status documents do not show: clock skew, the time between recording
a result and forwarding the photo, and a consumer that keeps a delivery during an outage."""

MAX_NEW: Final = 10
"""This many messages may arrive just after a queue was counted as empty, from uploads or another
``reconcile`` process. If there are more, the count was wrong."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LostMessageSearch:
    """Where to search, and how long a message may be outside its queue.

    *queues* are the queue names by stage. ``retry_s`` is the longest retry delay, ``stage_s`` the
    time limit of a stage, and ``margin_s`` allows for everything else. A worker needs at most
    ``start_s`` to record that it has received a photo.
    """

    queues: Mapping[str, str]
    retry_s: float
    stage_s: float
    margin_s: float = MARGIN_S
    start_s: float = 1.0

    def patience(self, status: StageStatus) -> timedelta:
        """Return how long a photo in *status* may have its message outside the queue."""
        extra_s = {StageStatus.RUNNING: self.stage_s, StageStatus.RETRYING: self.retry_s}
        return timedelta(seconds=extra_s.get(status, 0.0) + self.margin_s)


async def republish_lost(
    search: LostMessageSearch,
    photos: MongoPhotos,
    publisher: Publisher,
    count_queues: CountQueues,
    metrics: Metrics,
    stop: asyncio.Event,
) -> int:
    """Publish lost messages again; return how many. May raise a RetryableError.

    The photo continues at its first stage that is not done. If its message was not lost after all,
    two workers process the photo, and produce the same bytes and a single outcome.
    """
    total = 0
    for stage, queue in search.queues.items():
        now = utc_now()  # drained_until needs a time from before the count
        queue_length = await _count_ready(queue, count_queues)
        queued_times = await photos.begun(stage)
        delivered_before = drained_until(now, queue_length, queued_times)
        # Let the workers record the photos that have just left the queue.
        await wait_for_stop(stop, search.start_s)
        needs_recount = queue_length == 0
        async for photo in _lost(stage, delivered_before, search, photos):
            if stop.is_set():
                return total
            # Through the outbox, so that a crash or an outage can only delay the message.
            if not await photos.add_to_outbox(photo, at=utc_now()):
                continue
            log.warning(
                "reconcile.message_lost",
                photo_id=photo.id,
                stage=stage,
                trace_id=photo.trace.trace_id,
            )
            await dispatch(photo, photos, publisher)
            metrics.reconciled.labels("lost").inc()
            total += 1
            # RabbitMQ wrongly reports 0 messages while a quorum queue has no leader. The first
            # confirmed publish proves that the queue has a leader, so count again, once.
            if needs_recount and await _count_ready(queue, count_queues) > MAX_NEW:
                log.info("reconcile.not_empty", queue=queue)
                break
            needs_recount = False
    return total


def drained_until(now: datetime, ready: int, begun: Sequence[datetime]) -> datetime | None:
    """Return the time before which every message of a queue was delivered, None if unknown.

    *ready* messages were counted in the queue after *now*. *begun* says when each photo in progress
    was queued; times in the future come from a fast clock and are ignored.
    """
    if ready == 0:
        return now
    return max((queued_at for queued_at in begun if queued_at <= now), default=None)


async def _lost(
    stage: str, drained: datetime | None, search: LostMessageSearch, photos: MongoPhotos
) -> AsyncIterator[Photo]:
    if drained is None:
        return
    for status in StageStatus:
        async for photo in photos.waiting(stage, status, drained - search.patience(status)):
            yield photo


async def _count_ready(queue: str, count_queues: CountQueues) -> int:
    counts = await count_queues([queue])
    return counts[queue].ready
