"""The throttle of jobs, tested with simulated workers and uploads."""

import heapq
import random
import statistics
from collections import deque
from collections.abc import Iterable, Sequence
from itertools import count

import pytest

from photo_pipeline.broker.queue_counts import QueueCount
from photo_pipeline.jobs.runner import STEP_S
from photo_pipeline.jobs.throttle import Throttle

DURATION_S = 300
Stages = Sequence[tuple[float, int]]
"""The seconds per photo and the number of workers of each stage."""


class Pipeline:
    """Simulated stages that get single uploads while a job supplies endless photos."""

    def __init__(self, stages: Stages) -> None:
        self.now = 0.0
        self.ended = self.of_job = 0
        self.waits: list[float] = []
        self._stages = stages
        self._queues: list[deque[float | None]] = [deque() for _ in stages]
        self._free = [workers for _, workers in stages]
        self._rng = random.Random(1)  # noqa: S311  # repeatable
        self._events: list[tuple[float, int, int, float | None]] = []
        self._number = count()

    async def counts(self, _: Iterable[str]) -> dict[str, QueueCount]:
        return {"all": QueueCount(sum(map(len, self._queues)), 1)}

    async def run(self, *, job: bool) -> None:
        throttle, active, next_poll = Throttle(("all",), self.counts, lambda: self.now), 0, 0.0
        self._later(1, -1, None)
        while self.now < DURATION_S:
            while self._events[0][0] <= next_poll:
                self.now, _, stage, uploaded = heapq.heappop(self._events)
                self._end(stage, uploaded)
            self.now = next_poll
            next_poll += STEP_S
            if job:
                throttle.add_ended(self.ended)
                active -= self.ended
                self.ended = 0
                started = await throttle.may_start(active)
                active += started
                self._queues[0].extend([None] * started)
                self._start(0)

    def _later(self, seconds: float, stage: int, uploaded: float | None) -> None:
        event = (self.now + seconds, next(self._number), stage, uploaded)
        heapq.heappush(self._events, event)

    def _start(self, stage: int) -> None:
        while self._queues[stage] and self._free[stage]:
            self._free[stage] -= 1
            takes_s = self._stages[stage][0] * self._rng.uniform(0.6, 1.6)
            self._later(takes_s, stage, self._queues[stage].popleft())

    def _end(self, stage: int, uploaded: float | None) -> None:
        """End a photo in a stage; -1: it is uploaded now."""
        if stage >= 0:
            self._free[stage] += 1
            self._start(stage)
        else:
            uploaded = self.now
        if stage + 1 < len(self._stages):
            self._queues[stage + 1].append(uploaded)
            self._start(stage + 1)
        elif uploaded is None:
            self.of_job += 1
            self.ended += 1
        else:
            self.waits.append(self.now - uploaded)
            self._later(self._rng.uniform(0.3, 1.3), -1, None)


@pytest.mark.parametrize(
    "stages",
    [
        [(0.15, 2)],
        [(0.9, 2)],
        [(0.4, 1)],
        [(1.5, 60)],
        [(0.5, 1), (0.1, 1), (0.05, 1)],
        [(0.08, 1), (0.03, 1), (0.05, 1)],
    ],
    ids=["fast", "slow", "one worker", "many workers", "separate", "separate and fast"],
)
async def test_job_keeps_workers_busy_without_doubling_upload_latency(stages: Stages) -> None:
    idle, busy = Pipeline(stages), Pipeline(stages)
    await idle.run(job=False)
    await busy.run(job=True)
    assert statistics.median(busy.waits) < 2 * statistics.median(idle.waits)
    capacity = DURATION_S * min(workers / seconds for seconds, workers in stages)
    assert busy.of_job + len(busy.waits) > 0.7 * capacity


async def test_photos_in_retry_are_not_replaced_at_once() -> None:
    async def empty(_: Iterable[str]) -> dict[str, QueueCount]:
        return {"resize": QueueCount(0, 2)}

    throttle = Throttle(("resize",), empty)
    assert await throttle.may_start(200) == 0  # they wait for another attempt
    assert await throttle.may_start(0) <= 2


async def test_nothing_is_started_behind_a_long_queue() -> None:
    async def full(_: Iterable[str]) -> dict[str, QueueCount]:
        return {"resize": QueueCount(1000, 2), "detect": QueueCount(0, 2)}

    assert await Throttle(("resize", "detect"), full).may_start(0) == 0
