"""Measure the throughput of each stage from status hints."""

import time
from collections import defaultdict, deque
from collections.abc import Callable
from typing import Final

from photo_pipeline.api.streaming.hints import ChangeHeader
from photo_pipeline.domain.values.status import EventType

WINDOW_S: Final = 60.0


class StageThroughput:
    """Counts the photos that each stage has finished in the last WINDOW_S seconds."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._started = clock()
        self._finish_times: defaultdict[str, deque[float]] = defaultdict(deque)

    def record(self, change: ChangeHeader) -> None:
        if change.type is EventType.STAGE_DONE and change.stage is not None:
            self._finish_times[change.stage].append(self._clock())
            self._drop_old(change.stage)

    def per_second(self, stage: str) -> float:
        self._drop_old(stage)
        uptime_s = max(self._clock() - self._started, 1.0)
        window_s = min(WINDOW_S, uptime_s)
        return round(len(self._finish_times[stage]) / window_s, 3)

    def _drop_old(self, stage: str) -> None:
        times = self._finish_times[stage]
        while times and times[0] < self._clock() - WINDOW_S:
            times.popleft()
