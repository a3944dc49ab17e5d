"""Decide how many photos may be started so that uploads hardly wait for them.

Waiting work stays in MongoDB. A queue of RabbitMQ is first in, first out, so a new photo waits for
all that are in it. (Versions of RabbitMQ treat priorities differently.)
"""

import math
import time
from collections.abc import Callable, Collection
from typing import Final

from photo_pipeline.broker.queue_counts import CountQueues

AHEAD_S: Final = 0.1
"""How much work may wait in the queues, so that the workers have some until the next poll. It is a
time and not a number of photos, because their sizes, the models and the workers differ."""

FULL_S: Final = 0.5
"""No photo is started while others have queued more work than this."""

PROBE_INTERVAL_S: Final = 1.0
"""How often one extra photo is started, to probe for spare worker capacity."""

MAX_ACTIVE: Final = 200
"""Photos that wait for another attempt are in no queue. Many of them are a reason to wait too."""

SPEED_WINDOW_S: Final = 2.0


class Throttle:
    """Estimate the workers' spare capacity for background photos.

    ``slots`` is how many photos they process at a time, which depends on their number and
    settings. ``speed`` is how many background photos end per second.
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
        self._at = self._busy_at = clock()
        self._ended = 0
        self.slots = 1
        self.speed = 0.0

    def add_ended(self, photos: int) -> None:
        """Count photos whose run has ended."""
        self._ended += photos

    async def may_start(self, active: int) -> int:
        """Return how many photos may start besides *active* ones; raise BrokerUnavailableError."""
        counts = await self._count_queues(self._queues)
        ready = sum(count.ready for count in counts.values())
        self._measure()
        if ready:  # the workers are busy; a photo can also be on its way to one
            self.slots = max(1, active - ready, self.slots - 1)
            self._busy_at = self._at
        else:
            self.slots = max(self.slots, active)
        if ready > self.speed * FULL_S:
            return 0
        ahead = round(self.speed * AHEAD_S)
        if active >= self.slots and self._at - self._busy_at >= PROBE_INTERVAL_S:
            self._busy_at = self._at
            ahead = max(1, ahead)
        # Photos that wait for another attempt are active too. When they end, others must not follow
        # all at once.
        return max(0, min(self.slots + ahead - active, ahead + 1))

    def _measure(self) -> None:
        now = self._clock()
        if (seconds := now - self._at) > 0:
            weight = 1 - math.exp(-seconds / SPEED_WINDOW_S)
            self.speed += weight * (self._ended / seconds - self.speed)
            self._at, self._ended = now, 0
