"""Processes share their failed health checks through MongoDB."""

import asyncio
from datetime import timedelta

import pytest

from photo_pipeline.roles import health_reports as reporting
from photo_pipeline.runtime.health import checks
from photo_pipeline.runtime.health.checks import FailedCheck, Health
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.installation import health_reports
from photo_pipeline.storage.mongo.installation.health_reports import MongoHealthReports


async def test_reports_are_merged_and_expire(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    reports = MongoHealthReports(database)
    await reports.record("a-1", {"storage": "read-only"})
    await reports.record("b-2", {"storage": "unreachable"})
    merged = FailedCheck(check="storage", reason="read-only", processes=["a-1", "b-2"])
    assert await reports.failed_checks() == [merged]

    later = health_reports.utc_now() + timedelta(minutes=1)
    monkeypatch.setattr(health_reports, "utc_now", lambda: later)
    assert await reports.failed_checks() == []
    await reports.record("c-3", {"models": "missing"})
    assert await database["installation"].count_documents({"failures": {"$exists": True}}) == 1


async def test_only_repeated_failures_are_reported(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reporting, "INTERVAL_S", 0)
    monkeypatch.setattr(reporting, "CONFIRM_INTERVAL_S", 0)
    monkeypatch.setattr(checks, "CHECK_TIMEOUT_S", 60)
    monkeypatch.setattr(health_reports, "READINESS_S", 60)
    reports = MongoHealthReports(database)
    rounds: asyncio.Queue[asyncio.Future[bool]] = asyncio.Queue()

    async def check() -> None:
        passes = asyncio.get_running_loop().create_future()
        rounds.put_nowait(passes)
        if not await passes:
            raise OSError("read-only")

    health = Health()
    health.started()
    metrics = Metrics()
    counts = []
    gauges = []
    with health.watching("storage", check):
        async with run_in_background(reporting.report_health(health, reports, "a-1", metrics)):
            current = await rounds.get()
            for passes in (False, True, False, False, True, False, False):
                current.set_result(passes)
                current = await rounds.get()
                counts.append(len(await reports.failed_checks()))
                labels = {"check": "storage"}
                gauges.append(metrics.registry.get_sample_value("photo_check_failed", labels))
    assert counts == gauges == [0, 0, 0, 1, 0, 0, 1]
    assert await reports.failed_checks() == []  # a process removes its report when it stops
