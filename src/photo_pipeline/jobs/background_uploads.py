"""Start background uploads while the workers have spare capacity."""

import asyncio
from typing import Final

from photo_pipeline.broker.publisher import Publisher
from photo_pipeline.domain.status import TERMINAL
from photo_pipeline.jobs.throttle import MAX_ACTIVE, Throttle
from photo_pipeline.running.lifecycle import wait_for_stop
from photo_pipeline.storage.photos import Photos
from photo_pipeline.workflows.outbox import start_background

INTERVAL_S: Final = 1.0  # how long a new upload waits to be noticed
STEP_S: Final = 0.1  # the pause between polls of the queues while photos are waiting


async def start_waiting(
    throttle: Throttle, photos: Photos, publisher: Publisher, stop: asyncio.Event
) -> int:
    """Start the waiting photos, and return how many. May raise a RetryableError.

    Each photo starts only once, even if several ``reconcile`` processes run this task.
    """
    active: set[str] = set()
    started = 0
    while not stop.is_set() and await photos.background(limit=1):
        ended = await _ended(active, photos)
        active -= ended
        throttle.add_ended(len(ended))
        capacity = await throttle.may_start(len(active))
        free = min(capacity, MAX_ACTIVE - len(active))
        if free > 0:
            waiting = await photos.background(free)
            starts = (start_background(photo, photos, publisher) for photo in waiting)
            started += sum(await asyncio.gather(*starts))
            active |= {photo.id for photo in waiting}
        await wait_for_stop(stop, STEP_S)
    return started


async def _ended(active: set[str], photos: Photos) -> set[str]:
    runs = await photos.runs(list(active)) if active else {}
    running = {photo_id for photo_id, (_, status) in runs.items() if status not in TERMINAL}
    return active - running
