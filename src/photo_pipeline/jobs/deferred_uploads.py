"""Keep a few photos of each busy owner in the pipeline, so that owners take turns.

The API defers the uploads of an owner who has many unfinished photos. This task starts each owner's
share, however long the queues are. Deferred uploads are background uploads, so
``background_uploads`` starts more of them while workers are idle.
"""

import asyncio
from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Final

from photo_pipeline.broker.publisher import Publisher
from photo_pipeline.broker.queue_counts import CountQueues
from photo_pipeline.domain.photo import RESIZE, Position
from photo_pipeline.domain.status import StageStatus
from photo_pipeline.running.lifecycle import wait_for_stop
from photo_pipeline.storage.mongo.deferred_uploads import MongoDeferredUploads
from photo_pipeline.storage.photos import Photos
from photo_pipeline.workflows.outbox import start_background

INTERVAL_S: Final = 1.0  # how long the first deferred upload waits to be noticed
ANNOUNCE_INTERVAL_S: Final = 15.0  # well within ANNOUNCEMENT_LIFETIME

MIN_PAUSE_S: Final = 0.1
PAUSE_PER_PHOTO_S: Final = 0.002
"""A round reads every active photo. So the pause after a round grows with their number, which keeps
the load independent of the number of owners. The workers have more to do in a longer pause too."""

MAX_STARTS: Final = 100  # per owner and round
SHARE_WHEN_OFF: Final = 500  # for the uploads that were deferred before the setting became 0


@dataclass(slots=True, kw_only=True)
class OwnerTurns:
    """Starts deferred uploads, up to *limit* active photos of each owner.

    Each ``reconcile`` process may grant a share of its own, but a photo starts only once. So the
    task needs no lease, and a restart loses nothing.
    """

    deferred: MongoDeferredUploads
    photos: Photos
    publisher: Publisher
    limit: int
    queues: Mapping[str, str]  # by stage
    count_queues: CountQueues
    # The owner of each active photo, by id. This must outlive a call of `run`: otherwise an owner
    # who uploads slowly, but faster than the workers, would get a new share with each call.
    _active: dict[str, str | None] = field(default_factory=dict)
    # The ids of invalid documents, which must not block their owners' later photos.
    _unreadable: set[str] = field(default_factory=set)

    async def announce(self, _: asyncio.Event) -> int:
        """Let the API defer uploads for the next minute."""
        if self.limit:
            await self.deferred.announce()
        return 0

    async def run(self, stop: asyncio.Event) -> int:
        """Start photos until none is deferred, and return how many. May raise a RetryableError."""
        started = 0
        while not stop.is_set() and (owners := await self.deferred.owners()):
            started += await self.start_round(owners, stop)
            pause_s = max(MIN_PAUSE_S, len(self._active) * PAUSE_PER_PHOTO_S)
            await wait_for_stop(stop, pause_s)
        return started

    async def start_round(self, owners: Collection[str | None], stop: asyncio.Event) -> int:
        """Fill the share of each of *owners*, and return how many photos have started."""
        counts = await self.count_queues(self.queues.values())
        consumed_stages = {stage for stage, queue in self.queues.items() if counts[queue].consumers}
        positions = await self.deferred.positions(list(self._active))
        still_active = _using_share(positions, consumed_stages)
        self._active = {photo_id: self._active[photo_id] for photo_id in still_active}
        active_counts = Counter(self._active.values())
        started = 0
        for owner in owners:
            if stop.is_set():
                break
            active = active_counts[owner] or await self._adopt(owner, consumed_stages)
            free = min(self._share - active, MAX_STARTS)
            if free > 0:
                started += await self._start_oldest(owner, free)
        return started

    @property
    def _share(self) -> int:
        return self.limit or SHARE_WHEN_OFF

    async def _adopt(self, owner: str | None, consumed_stages: Collection[str]) -> int:
        """Count photos of *owner* as active that this task has not started; return how many.

        The API has queued the first photos of a burst. Without them, the share would be doubled.
        """
        if owner is None:  # no index has only the photos without an owner
            return 0
        positions = await self.deferred.positions_of_oldest(owner, self._share)
        ids = _using_share(positions, consumed_stages)
        self._active |= dict.fromkeys(ids, owner)
        return len(ids)

    async def _start_oldest(self, owner: str | None, count: int) -> int:
        ids = await self.deferred.oldest(owner, count, excluding=self._unreadable)
        waiting = await self.photos.get_all(ids)
        self._unreadable |= set(ids) - {photo.id for photo in waiting}
        # Count them first, because a photo may be started even if `start_background` raises.
        self._active |= dict.fromkeys(ids, owner)
        starts = (start_background(photo, self.photos, self.publisher) for photo in waiting)
        return sum(await asyncio.gather(*starts))


def _using_share(positions: Mapping[str, Position], consumed_stages: Collection[str]) -> list[str]:
    """Return the ids of the photos that count against their owner's share.

    A later stage that is paused, missing or failing must not keep photos from being resized.
    """
    ids = []
    for photo_id, position in positions.items():
        is_moving = position.stage in consumed_stages and position.status != StageStatus.RETRYING
        if is_moving or position.stage == RESIZE:
            ids.append(photo_id)
    return ids
