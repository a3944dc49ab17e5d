"""Decide how many background photos may start without delaying uploads.

Waiting work stays in MongoDB, because a RabbitMQ queue is first in, first out: an upload would wait
for every photo in it. Priorities are no solution, because RabbitMQ versions treat them differently.
"""

import math
import time
from collections.abc import Callable
from typing import Final

STEP_S: Final = 0.1
"""The pause between polls of the queues. This many seconds of work are kept queued, so that the
workers stay busy until the next poll. The unit is seconds, not photos, because the time per photo
varies with sizes, models and workers."""

MAX_AHEAD_S: Final = 2.0
"""Slow servers need more queued work, but an upload should wait for at most this much."""

FULL_S: Final = 0.5
"""No photo starts while the queues have more than this many seconds of work."""

PROBE_INTERVAL_S: Final = 1.0
"""Once the workers were full, extra photos probe for spare capacity only after this time."""

MAX_GROWTH: Final = 0.25
"""A probe adds at most this share to the active photos."""

MAX_ACTIVE: Final = 200
"""The limit of active photos, including those that wait for a retry outside the counted queues."""

SPEED_WINDOW_S: Final = 2.0


class Throttle:
    """Estimate the workers' spare capacity for background photos.

    ``slots`` is how many photos the workers process at a time. ``speed`` is how many background
    photos end per second, as an exponential moving average.
    """

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._measured_at = self._full_at = clock()
        self._probes = 0  # since the workers were last full
        self._ended = 0
        self.slots = 1
        self.speed = 0.0

    def add_ended(self, photos: int) -> None:
        self._ended += photos

    def may_start(self, active: int, queued: int) -> int:
        """Return how many photos may start besides *active* ones, while *queued* photos wait."""
        ahead_s = self._ahead_s()
        self._measure()
        if queued:
            # Photos are queued, so the workers are full: they have one slot per photo in progress.
            in_progress = active - queued
            min_slots = max(1, self.slots - 1)  # shrink slowly, because a photo may be in transit
            self.slots = max(in_progress, min_slots)
            self._full_at = self._measured_at
            self._probes = 0
        else:
            self.slots = max(self.slots, active)
        if queued > self.speed * max(FULL_S, ahead_s):
            return 0
        photos_ahead = round(self.speed * ahead_s)
        if self._measured_at - self._full_at >= PROBE_INTERVAL_S:
            photos_ahead = max(photos_ahead, self._probe(active))
        free = self.slots + photos_ahead - active
        # Photos that wait for a retry are active too, so ``slots`` may be too high. If they all end
        # together, starting ``free`` photos at once would flood the queues.
        max_at_once = photos_ahead + 1
        return max(0, min(free, max_at_once))

    def _ahead_s(self) -> float:
        """Return how many seconds of work must be queued.

        The servers' latency counts twice: it delays the next poll, and then its photos.
        """
        round_s = self._clock() - self._measured_at
        latency_s = max(0, round_s - STEP_S)
        return min(STEP_S + 2 * latency_s, MAX_AHEAD_S)

    def _probe(self, active: int) -> int:
        """Return how many extra photos to start. A probe that finds room enlarges the next."""
        self._probes += 1
        extra = min(self._probes, int(active * MAX_GROWTH))
        return max(1, extra) if active >= self.slots else extra

    def _measure(self) -> None:
        now = self._clock()
        seconds = now - self._measured_at
        if seconds > 0:
            recent_speed = self._ended / seconds
            weight = 1 - math.exp(-seconds / SPEED_WINDOW_S)
            self.speed += weight * (recent_speed - self.speed)
            self._measured_at = now
            self._ended = 0
