"""A worker knows which stages are paused."""

import pytest

from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.pipeline.broker.consumer import QueuePausedError
from photo_pipeline.pipeline.worker.pauses import Pauses
from photo_pipeline.runtime.metrics import Metrics
from support.fakes.stores import FakeStagePauses


def _reported(metrics: Metrics) -> float | None:
    return metrics.registry.get_sample_value("photo_stage_paused", {"stage": "detect"})


async def test_a_pause_lasts_until_it_is_ended_also_without_the_database(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    store, metrics = FakeStagePauses(), Metrics()
    pauses = Pauses(store, metrics)
    with monkeypatch.context() as patch:
        patch.setattr(store, "paused", _unavailable)
        with pytest.raises(StoreUnavailableError):  # nothing is known yet
            await pauses.require_running("detect")
    await store.pause("detect")
    with pytest.raises(QueuePausedError, match="detect"):
        await pauses.require_running("detect")
    with monkeypatch.context() as patch:
        patch.setattr(store, "paused", _unavailable)
        with pytest.raises(QueuePausedError):
            await pauses.require_running("detect")
        await pauses.require_running("resize")
    assert _reported(metrics) == 1
    await store.resume("detect")
    await pauses.require_running("detect")
    assert _reported(metrics) == 0


async def _unavailable() -> frozenset[str]:
    raise StoreUnavailableError
