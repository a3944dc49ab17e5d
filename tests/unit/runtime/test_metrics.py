"""The metric for the event loop's lag."""

import asyncio
import time

import pytest

from photo_pipeline.runtime import metrics as runtime_metrics
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.metrics import Metrics

LAG_INTERVAL_S = 0.1


def _later_than(metrics: Metrics, seconds: str) -> float:
    read = metrics.registry.get_sample_value
    name = "photo_event_loop_lag_seconds"
    return (read(f"{name}_count") or 0) - (read(f"{name}_bucket", {"le": seconds}) or 0)


@pytest.mark.slow
async def test_a_blocked_event_loop_is_measured_once_per_interval(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(runtime_metrics, "LAG_INTERVAL_S", LAG_INTERVAL_S)
    metrics = Metrics()
    async with run_in_background(metrics.watch_loop()):
        await asyncio.sleep(0)
        time.sleep(6.5 * LAG_INTERVAL_S)
        await asyncio.sleep(LAG_INTERVAL_S / 2)
    assert _later_than(metrics, "0.25") >= 3
    assert _later_than(metrics, "0.1") >= 5
