"""The periodic tasks of a process wake up together, and keep their intervals."""

import asyncio
from itertools import pairwise
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from structlog.testing import capture_logs

from photo_pipeline.runtime import periodic

PHASE_S = 0.375
RUNS = 200


async def _starts(interval_s: float, work_s: float, early_s: float = 0) -> list[float]:
    """Return the simulated times at which a task starts, without its immediate first run."""
    now = 1000.0
    starts = []

    async def work(stop: asyncio.Event) -> int:
        nonlocal now
        starts.append(now)
        now += work_s
        if len(starts) == RUNS:
            stop.set()
        return 0

    async def wait(_: asyncio.Event, seconds: float) -> None:
        nonlocal now
        now += seconds - early_s

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(periodic, "time", SimpleNamespace(monotonic=lambda: now))
        patch.setattr(periodic, "wait_for_stop", wait)
        patch.setattr(periodic, "_PHASE_S", PHASE_S)
        task = periodic.PeriodicTask("test", interval_s, work)
        await periodic.run_periodic_tasks([task], asyncio.Event())
    return starts[1:]


def _gaps(times: list[float]) -> set[float]:
    return {round(later - earlier, 6) for earlier, later in pairwise(times)}


@pytest.mark.parametrize("interval_s", [1, 2, 5, 300])
@pytest.mark.parametrize("work_s", [0, 0.1, 1.7])
async def test_tasks_start_on_the_ticks_of_their_process(interval_s: float, work_s: float) -> None:
    starts = await _starts(interval_s, work_s)
    assert {round(start % periodic.TICK_S, 6) for start in starts} == {PHASE_S}


@pytest.mark.parametrize("interval_s", [1, 2])
async def test_short_interval_is_not_lengthened(interval_s: float) -> None:
    assert _gaps(await _starts(interval_s, work_s=0.7)) == {interval_s}


async def test_early_timer_does_not_run_a_task_twice() -> None:
    assert _gaps(await _starts(1, work_s=0, early_s=0.001)) == {1}


async def test_long_interval_varies_within_the_spread() -> None:
    gaps = _gaps(await _starts(10, work_s=0.1))
    assert 10 * min(periodic.SPREAD) <= min(gaps) < max(gaps) <= 10 * max(periodic.SPREAD)


async def test_interval_below_a_tick_is_not_aligned() -> None:
    assert _gaps(await _starts(0.25, work_s=0)) == {0.25}


async def test_bug_in_a_repeated_step_is_logged_with_its_name() -> None:
    step = AsyncMock(side_effect=[KeyError, asyncio.CancelledError])
    with capture_logs() as entries, pytest.raises(asyncio.CancelledError):
        await periodic.repeat("clock", step, 0)
    assert [(each["event"], each["step"]) for each in entries] == [("repeat.failed", "clock")]
