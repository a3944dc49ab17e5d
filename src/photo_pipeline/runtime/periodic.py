"""Run periodic tasks until the process stops.

Several replicas may run the same task at the same time. At worst, they publish a message twice,
which stages tolerate.
"""

import asyncio
import math
import random
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Final, Never

import structlog

from photo_pipeline.errors import RetryableError
from photo_pipeline.runtime.lifecycle import wait_for_stop

log = structlog.get_logger()

SPREAD: Final = (0.75, 1.25)  # jitter for the interval, so that replicas drift apart

TICK_S: Final = 1.0
"""The tasks of a process wake up together, once per tick. Waking an idle process and its servers
costs more CPU time than a query that finds nothing."""
TIMER_TOLERANCE_S: Final = 0.01  # a timer may fire early, and its task must not run twice then
_PHASE_S: Final = random.uniform(0, TICK_S)  # noqa: S311  # each process ticks at its own times


@dataclass(frozen=True, slots=True)
class PeriodicTask:
    """A task that runs every *interval_s* seconds.

    ``do`` gets the stop event and returns how many photos it has repaired. It may raise a
    RetryableError when a server is unavailable.
    """

    name: str
    interval_s: float
    do: Callable[[asyncio.Event], Awaitable[int]]


async def run_periodic_tasks(tasks: Sequence[PeriodicTask], stop: asyncio.Event) -> None:
    """Run all *tasks* concurrently until *stop*."""
    async with asyncio.TaskGroup() as group:
        for task in tasks:
            group.create_task(_run(task, stop))


async def _run(task: PeriodicTask, stop: asyncio.Event) -> None:
    while not stop.is_set():
        try:
            if photos := await task.do(stop):
                log.info("reconcile.done", chore=task.name, photos=photos)
        except RetryableError as error:
            log.warning(
                "reconcile.interrupted", chore=task.name, code=error.code, error=error.message
            )
        except Exception as error:
            # A single invalid document must not end the role, and with it the process.
            log.exception("reconcile.failed", chore=task.name, error=str(error))
        await wait_for_stop(stop, align_to_tick(_with_jitter(task.interval_s)))


async def repeat(
    name: str,
    step: Callable[[], Awaitable[object]],
    interval_s: float,
    *,
    retry_s: float | None = None,
) -> Never:
    """Call *step* now, and then every *interval_s*, or *retry_s* after a failure, until cancelled.

    An outage is not worth a warning, because the health checks report it. A bug is logged, and does
    not end the process.
    """
    while True:
        pause_s = retry_s or interval_s
        try:
            await step()
            pause_s = interval_s
        except RetryableError as error:
            log.debug("repeat.interrupted", step=name, error=error.message)
        except Exception as error:
            log.exception("repeat.failed", step=name, error=str(error))
        await asyncio.sleep(align_to_tick(pause_s))


def _with_jitter(interval_s: float) -> float:
    """Vary *interval_s* within SPREAD, by whole ticks. So a short interval stays as it is."""
    factor = random.uniform(*SPREAD)  # noqa: S311  # not cryptographic
    jitter_ticks = math.trunc(interval_s * (factor - 1) / TICK_S)
    return interval_s + jitter_ticks * TICK_S


def align_to_tick(delay_s: float) -> float:
    """Shorten a delay so that it ends on a tick. A delay below TICK_S stays as it is."""
    if delay_s < TICK_S:
        return delay_s
    longest_s = delay_s + TIMER_TOLERANCE_S
    past_tick_s = (time.monotonic() + longest_s - _PHASE_S) % TICK_S
    return longest_s - past_tick_s
