"""Start background uploads while the workers have spare capacity."""

import asyncio
from dataclasses import dataclass, field
from typing import Final

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.status import TERMINAL
from photo_pipeline.pipeline.broker.publisher import Publisher
from photo_pipeline.pipeline.outbox import start_background
from photo_pipeline.reconcile.jobs.stage_queues import Workload
from photo_pipeline.reconcile.jobs.throttle import MAX_ACTIVE, Throttle
from photo_pipeline.storage.mongo.photos import MongoPhotos

MAX_STALLED: Final = 10
"""Once this many photos wait at stalled stages, only photos that need no such stage start. When the
stage resumes, uploads would otherwise wait in its queue behind a whole import."""

PAGE_SIZE: Final = 200  # photos that a round examines for one that needs no stalled stage


@dataclass(slots=True)
class BackgroundStarter:
    """Starts each waiting photo once, even if several ``reconcile`` processes run."""

    photos: MongoPhotos
    publisher: Publisher
    throttle: Throttle = field(default_factory=Throttle)
    _active: set[str] = field(default_factory=set)
    # All waiting photos up to the id `_skipped_id` need one of the `_skipped_stages`.
    _skipped_stages: frozenset[str] = frozenset()
    _skipped_id: str = ""

    async def start_round(self, workload: Workload) -> int:
        """Start the photos that the throttle allows; return how many."""
        await self._count_ended()
        stalled = await self.photos.count_at(workload.stalled_stages, list(self._active))
        moving = len(self._active) - stalled
        capacity = self.throttle.may_start(moving, workload.queued)
        free = min(capacity, MAX_ACTIVE - moving)
        if free <= 0:
            return 0
        if stalled < MAX_STALLED:
            self._skipped_id = ""
            waiting = await self.photos.background(free)
        else:
            waiting = await self._oldest_without(workload.stalled_stages, free)
        self._active |= {photo.id for photo in waiting}
        starts = (start_background(photo, self.photos, self.publisher) for photo in waiting)
        return sum(await asyncio.gather(*starts))

    async def _count_ended(self) -> None:
        runs = await self.photos.runs(list(self._active)) if self._active else {}
        running = {photo_id for photo_id, (_, status) in runs.items() if status not in TERMINAL}
        self.throttle.add_ended(len(self._active - running))
        self._active = running

    async def _oldest_without(self, stages: frozenset[str], limit: int) -> list[Photo]:
        """Return waiting photos that need none of *stages*.

        No index has the stages of a photo. So each call reads one page, after the skipped ones.
        """
        if stages != self._skipped_stages:
            self._skipped_stages = stages
            self._skipped_id = ""
        page = await self.photos.background_pipelines(self._skipped_id, PAGE_SIZE)
        if ids := [photo_id for photo_id, pipeline in page.items() if stages.isdisjoint(pipeline)]:
            return await self.photos.get_all(ids[:limit])
        if len(page) == PAGE_SIZE:  # an upload in progress may still enter the last page
            self._skipped_id = max(page)
        return []
