"""Keep a few photos of each busy owner in the pipeline, so that owners take turns.

The API defers the uploads of an owner who has many unfinished photos. The feeder starts each
owner's share, however long the queues are. Photos that a worker is processing delay nobody, so
they do not count while the queues are short.
"""

import asyncio
from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Final

from photo_pipeline.domain.photo import RESIZE, Position
from photo_pipeline.domain.values.status import StageStatus
from photo_pipeline.pipeline.broker.publisher import Publisher
from photo_pipeline.pipeline.outbox import start_background
from photo_pipeline.reconcile.jobs.stage_queues import Workload
from photo_pipeline.reconcile.jobs.throttle import MAX_ACTIVE, MAX_GROWTH
from photo_pipeline.storage.mongo.deferred_uploads import MongoDeferredUploads
from photo_pipeline.storage.mongo.photos import MongoPhotos

ANNOUNCE_INTERVAL_S: Final = 15.0  # well within ANNOUNCEMENT_LIFETIME

MIN_PAUSE_S: Final = 0.01
MAX_PAUSE_S: Final = 1.0
PAUSE_PER_PHOTO_S: Final = 0.002
"""A round reads every active photo. So the pause after a round grows with the waiting ones, which
keeps the load independent of the number of owners. The workers have enough to do meanwhile."""

MAX_STARTS: Final = 100  # per owner and round
SHARE_WHEN_OFF: Final = 500  # for the uploads that were deferred before the setting became 0


@dataclass(slots=True, kw_only=True)
class OwnerTurns:
    """Starts deferred uploads, until *limit* photos of each owner wait for a worker.

    Each ``reconcile`` process may grant a share of its own, but a photo starts only once. So the
    task needs no lease, and a restart loses nothing.
    """

    deferred: MongoDeferredUploads
    photos: MongoPhotos
    publisher: Publisher
    limit: int
    pause_s: float = field(default=MIN_PAUSE_S, init=False)  # until the next round
    # The owner of each active photo, by id. This must outlive a run of the feeder: otherwise an
    # owner who uploads slowly, but faster than the workers, would get a new share with each run.
    _active: dict[str, str | None] = field(default_factory=dict)
    # The ids of invalid documents, which must not block their owners' later photos.
    _unreadable: set[str] = field(default_factory=set)

    async def announce(self, _: asyncio.Event) -> int:
        """Let the API defer uploads for the next minute."""
        if self.limit:
            await self.deferred.announce()
        return 0

    async def start_round(
        self, owners: Collection[str | None], workload: Workload, stop: asyncio.Event
    ) -> int:
        """Fill the share of each of *owners*, and return how many photos have started."""
        positions = await self.deferred.positions(list(self._active))
        still_active = _using_share(positions, workload.moving_stages)
        self._active = {photo_id: self._active[photo_id] for photo_id in still_active}
        active_counts = Counter(self._active.values())
        retrying_counts = Counter(
            owner
            for photo_id, owner in self._active.items()
            if positions[photo_id].status is StageStatus.RETRYING
        )
        started = 0
        for owner in owners:
            if stop.is_set():
                break
            active = active_counts[owner] or await self._adopt(owner, workload.moving_stages)
            # A quick stage does not record its start, so only the queues show what still waits.
            waiting = min(active, workload.queued + retrying_counts[owner])
            free = self._free(active, waiting)
            if free > 0:
                started += await self._start_oldest(owner, free)
        self._adjust_pause(workload.queued, started)
        return started

    def _free(self, active: int, waiting: int) -> int:
        """Return how many photos an owner may start, if *waiting* of the *active* ones wait."""
        free = self._share - waiting
        if not waiting:  # many workers take more than one share between two rounds
            free += min(self._share, int(active * MAX_GROWTH))
        room = self._share + MAX_ACTIVE - active
        return min(free, room, MAX_STARTS)

    def _adjust_pause(self, queued: int, started: int) -> None:
        """Plan the next round for when the workers have taken half of what waits for them."""
        active = len(self._active)
        factor = min(2, (queued + 1) / (started + 1))
        # Many workers may finish together, and then empty a short queue at once.
        waiting_part = min(1, (queued + started + 1) / (active + 1))
        longest_s = MAX_PAUSE_S * waiting_part
        shortest_s = max(MIN_PAUSE_S, min(queued, active) * PAUSE_PER_PHOTO_S)
        self.pause_s = max(shortest_s, min(self.pause_s * factor, longest_s))

    @property
    def _share(self) -> int:
        return self.limit or SHARE_WHEN_OFF

    async def _adopt(self, owner: str | None, moving_stages: Collection[str]) -> int:
        """Count photos of *owner* as active that this task has not started; return how many.

        The API has queued the first photos of a burst. Without them, the share would be doubled.
        """
        if owner is None:  # no index has only the photos without an owner
            return 0
        positions = await self.deferred.positions_of_oldest(owner, self._share)
        ids = _using_share(positions, moving_stages)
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


def _using_share(positions: Mapping[str, Position], moving_stages: Collection[str]) -> list[str]:
    """Return the ids of the photos that count against their owner's share.

    A later stage that is stalled or failing must not keep photos from being resized.
    """
    ids = []
    for photo_id, position in positions.items():
        is_moving = position.stage in moving_stages and position.status != StageStatus.RETRYING
        if is_moving or position.stage == RESIZE:
            ids.append(photo_id)
    return ids
