"""The throttle of jobs, tested with simulated workers and uploads."""

import heapq
import random
import statistics
from collections import deque
from collections.abc import Sequence
from itertools import count

import pytest

from photo_pipeline.reconcile.jobs.throttle import STEP_S, Throttle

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

    async def run(self, *, job: bool, latency_s: float = 0) -> None:
        throttle, active, next_poll = Throttle(lambda: self.now), 0, 0.0
        self._later(1, -1, None)
        while self.now < DURATION_S:
            while self._events[0][0] <= next_poll:
                self.now, _, stage, uploaded = heapq.heappop(self._events)
                self._end(stage, uploaded)
            self.now = next_poll
            next_poll += STEP_S + latency_s
            if job:
                throttle.add_ended(self.ended)
                active -= self.ended
                self.ended = 0
                started = throttle.may_start(active, sum(map(len, self._queues)))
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


@pytest.mark.parametrize("workers", [16, 64])
@pytest.mark.parametrize("latency_s", [0.05, 0.2, 0.8])
async def test_job_keeps_many_workers_busy_with_slow_servers(
    workers: int, latency_s: float
) -> None:
    pipeline = Pipeline([(0.1, workers // 2), (0.5, workers)])
    await pipeline.run(job=True, latency_s=latency_s)
    assert pipeline.of_job > 0.75 * DURATION_S * workers / 0.5


def test_idle_workers_are_filled_before_a_photo_has_ended() -> None:
    now = 0.0
    throttle = Throttle(lambda: now)
    active = 0
    while now < 3:
        now += STEP_S
        active += throttle.may_start(active, queued=max(0, active - 64))
    assert 64 <= active <= 80


def test_photos_in_retry_are_not_replaced_at_once() -> None:
    throttle = Throttle()
    assert throttle.may_start(200, queued=0) == 0  # they wait for another attempt
    assert throttle.may_start(0, queued=0) <= 2


def test_nothing_is_started_behind_a_long_queue() -> None:
    assert Throttle().may_start(0, queued=1000) == 0
