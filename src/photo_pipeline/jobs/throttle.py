"""Decide how many background photos may start without delaying uploads.

Waiting work stays in MongoDB, because a RabbitMQ queue is first in, first out: an upload would wait
for every photo in it. Priorities are no solution, because RabbitMQ versions treat them differently.
"""

import math
import time
from collections.abc import Callable, Collection
from typing import Final

from photo_pipeline.broker.queue_counts import CountQueues
from photo_pipeline.errors import BrokerUnavailableError

AHEAD_S: Final = 0.1
"""Keep this many seconds of work queued, so that the workers stay busy until the next poll. The
unit is seconds, not photos, because the time per photo varies with sizes, models and workers."""

FULL_S: Final = 0.5
"""No photo starts while the queues have more than this many seconds of work."""

PROBE_INTERVAL_S: Final = 1.0
"""How often one extra photo is started, to probe for spare worker capacity."""

MAX_ACTIVE: Final = 200
"""The limit of active photos, including those that wait for a retry outside the counted queues."""

SPEED_WINDOW_S: Final = 2.0


class Throttle:
    """Estimate the workers' spare capacity for background photos.

    ``slots`` is how many photos the workers process at a time. ``speed`` is how many background
    photos end per second, as an exponential moving average.
    """

    def __init__(
        self,
        queues: Collection[str],
        count_queues: CountQueues,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._queues = queues
        self._count_queues = count_queues
        self._clock = clock
        self._measured_at = self._probed_at = clock()
        self._ended = 0
        self.slots = 1
        self.speed = 0.0

    def add_ended(self, photos: int) -> None:
        self._ended += photos

    async def may_start(self, active: int) -> int:
        """Return how many photos may start besides *active* ones; none without RabbitMQ."""
        try:
            counts = await self._count_queues(self._queues)
        except BrokerUnavailableError:
            return 0
        queued_photos = sum(count.ready for count in counts.values())
        self._measure()
        if queued_photos:
            # Photos are queued, so the workers are full: they have one slot per photo in progress.
            in_progress = active - queued_photos
            min_slots = max(1, self.slots - 1)  # shrink slowly, because a photo may be in transit
            self.slots = max(in_progress, min_slots)
            self._probed_at = self._measured_at  # busy workers make a probe unnecessary
        else:
            self.slots = max(self.slots, active)
        if queued_photos > self.speed * FULL_S:
            return 0
        photos_ahead = round(self.speed * AHEAD_S)
        is_probe_due = self._measured_at - self._probed_at >= PROBE_INTERVAL_S
        if active >= self.slots and is_probe_due:
            self._probed_at = self._measured_at
            photos_ahead = max(1, photos_ahead)
        free = self.slots + photos_ahead - active
        # Photos that wait for a retry are active too, so ``slots`` may be too high. If they all end
        # together, starting ``free`` photos at once would flood the queues.
        max_at_once = photos_ahead + 1
        return max(0, min(free, max_at_once))

    def _measure(self) -> None:
        now = self._clock()
        seconds = now - self._measured_at
        if seconds > 0:
            recent_speed = self._ended / seconds
            weight = 1 - math.exp(-seconds / SPEED_WINDOW_S)
            self.speed += weight * (recent_speed - self.speed)
            self._measured_at = now
            self._ended = 0
