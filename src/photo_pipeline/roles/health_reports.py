"""Report the failing health checks of this process, and the free space of its storages."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager, suppress
from typing import Final, Never

from photo_pipeline.errors import RetryableError, StoreUnavailableError
from photo_pipeline.runtime.health.checks import Health
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.periodic import align_to_tick
from photo_pipeline.storage.blobs import UNLIMITED, Blobs
from photo_pipeline.storage.mongo.installation.health_reports import MongoHealthReports

INTERVAL_S: Final = 10.0  # a third of a report's lifetime
CONFIRM_INTERVAL_S: Final = 2.0


async def report_health(
    health: Health, reports: MongoHealthReports, process: str, metrics: Metrics
) -> Never:
    """Run the checks of ``/readyz`` periodically, and report those that fail twice in a row.

    A single failure is normal while a connection opens.
    """
    previous_failures: dict[str, str] = {}
    delay_s = CONFIRM_INTERVAL_S
    async with _own_report(reports, process) as store:
        while True:
            await asyncio.sleep(delay_s)
            failures = await health.failures()
            repeated_failures = {
                name: reason for name, reason in failures.items() if name in previous_failures
            }
            metrics.check_failed.clear()  # a check may have ended
            for name in health.names:
                metrics.check_failed.labels(name).set(name in repeated_failures)
            await store({} if "mongodb" in failures else repeated_failures)
            is_settled = repeated_failures == failures and "start-up" not in failures
            delay_s = INTERVAL_S if is_settled else CONFIRM_INTERVAL_S
            previous_failures = failures


async def report_detectors(
    find_missing: Callable[[], Mapping[str, str]], reports: MongoHealthReports, process: str
) -> Never:
    """Store which detectors cannot run in this process, so that jobs leave passed photos alone."""
    async with _own_report(reports, process) as store:
        while True:
            await store(find_missing())
            await asyncio.sleep(align_to_tick(CONFIRM_INTERVAL_S))


@asynccontextmanager
async def _own_report(
    reports: MongoHealthReports, process: str
) -> AsyncIterator[Callable[[Mapping[str, str]], Awaitable[None]]]:
    """Yield a function that stores the failures of *process*. A healthy process writes nothing."""
    has_report = False

    async def store(reasons: Mapping[str, str]) -> None:
        nonlocal has_report
        with suppress(StoreUnavailableError):
            if reasons:
                has_report = True  # set it first, because an interrupted write may succeed
                await reports.record(process, reasons)
            elif has_report:
                await reports.remove(process)
                has_report = False

    try:
        yield store
    finally:
        await store({})


async def measure_space(storage: str, blobs: Blobs, reserve_bytes: int, metrics: Metrics) -> None:
    """Keep the gauges of *storage* up to date. A storage without a limit, such as S3, has none."""
    while True:
        with suppress(RetryableError):  # a health check reports the outage
            free_bytes = await blobs.free_bytes()
            if free_bytes > UNLIMITED:
                return
            metrics.storage_free.labels(storage).set(free_bytes)
            metrics.storage_reserve.labels(storage).set(reserve_bytes)
        await asyncio.sleep(align_to_tick(INTERVAL_S))
