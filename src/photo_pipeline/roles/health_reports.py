"""Report the failing health checks of this process, and the free space of its storages."""

import asyncio
from contextlib import suppress
from typing import Final, Never

from photo_pipeline.errors import RetryableError, StoreUnavailableError
from photo_pipeline.metrics import Metrics
from photo_pipeline.running.health.checks import Health
from photo_pipeline.storage.blobs import UNLIMITED, Blobs
from photo_pipeline.storage.mongo.installation.health_reports import MongoHealthReports

INTERVAL_S: Final = 10.0  # a third of a report's lifetime
CONFIRM_INTERVAL_S: Final = 2.0


async def report_health(health: Health, reports: MongoHealthReports, process: str) -> Never:
    """Run the checks of ``/readyz`` periodically, and store those that fail twice in a row.

    A single failure is normal while a connection opens. A healthy process writes nothing.
    """
    previous_failures: dict[str, str] = {}
    has_report = False
    delay_s = CONFIRM_INTERVAL_S
    try:
        while True:
            await asyncio.sleep(delay_s)
            failures = await health.failures()
            repeated_failures = {
                name: reason for name, reason in failures.items() if name in previous_failures
            }
            with suppress(StoreUnavailableError):
                if repeated_failures and "mongodb" not in failures:
                    has_report = True  # set it first, because an interrupted write may succeed
                    await reports.record(process, repeated_failures)
                elif has_report:
                    await reports.remove(process)
                    has_report = False
            is_settled = repeated_failures == failures and "start-up" not in failures
            delay_s = INTERVAL_S if is_settled else CONFIRM_INTERVAL_S
            previous_failures = failures
    finally:
        if has_report:
            with suppress(StoreUnavailableError):
                await reports.remove(process)


async def measure_space(storage: str, blobs: Blobs, reserve_bytes: int, metrics: Metrics) -> None:
    """Keep the gauges of *storage* up to date. A storage without a limit, such as S3, has none."""
    while True:
        with suppress(RetryableError):  # a health check reports the outage
            free_bytes = await blobs.free_bytes()
            if free_bytes > UNLIMITED:
                return
            metrics.storage_free.labels(storage).set(free_bytes)
            metrics.storage_reserve.labels(storage).set(reserve_bytes)
        await asyncio.sleep(INTERVAL_S)
