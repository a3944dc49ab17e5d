"""A download ends when it makes no progress, continues while it does, and is retried."""

import asyncio
from collections.abc import Callable
from pathlib import Path

import psutil
import pytest
import structlog

from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.models import FACE_MODEL, LABEL_MODEL, missing
from photo_pipeline.pipeline.model_download import download as model_download
from photo_pipeline.pipeline.model_download.download import (
    download_missing_models,
    keep_downloading,
)
from support.face_model import hub_face_file
from support.mock_hub import FACES, LABELS, Fault, MockHub, mock_hub

pytestmark = pytest.mark.slow

UseHub = Callable[[MockHub, int], None]


@pytest.fixture
def use_hub(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> UseHub:
    """Return what points downloads to a hub, with a progress interval in seconds."""

    def use(hub: MockHub, interval_s: int) -> None:
        for name, value in hub.environment(tmp_path).items():
            monkeypatch.setenv(name, value)
        monkeypatch.setenv("HF_HUB_DOWNLOAD_TIMEOUT", str(interval_s))
        monkeypatch.setattr(model_download, "detector_models", lambda: (LABEL_MODEL,))
        monkeypatch.setattr(model_download, "PROGRESS_INTERVAL_S", 0.1)

    return use


async def _failure() -> str:
    """Return the logged reason of a download that must fail."""
    before = psutil.Process().children()
    with structlog.testing.capture_logs() as logs:
        await download_missing_models()
    assert set(psutil.Process().children()) <= set(before)
    logs = [line for line in logs if line["event"] != "model.progress"]
    assert [line["event"] for line in logs] == ["model.downloading", "model.download_failed"]
    assert missing()["labels"] == "not downloaded: photo-pipeline download-models"
    return str(logs[1]["error"])


@pytest.mark.parametrize("fault", ["no body", "trickle"])
async def test_download_without_progress_fails(fault: Fault, use_hub: UseHub) -> None:
    async with mock_hub(fault) as hub:
        use_hub(hub, 1)
        assert await _failure() == "less than 256 KiB arrived in 1 s"


async def test_rate_limit_is_named_and_waited_for_before_retries_with_growing_delays(
    use_hub: UseHub, monkeypatch: pytest.MonkeyPatch
) -> None:
    delays_s: list[float] = []
    changes: list[list[HubModel]] = []

    async def skip_wait(_: HubModel, seconds: float) -> None:
        delays_s.append(seconds)
        if len(delays_s) == 2:
            hub.fault, hub.files[FACES] = None, b"something else"
        elif len(delays_s) == 3:
            hub.files[FACES] = hub_face_file()

    monkeypatch.setattr(model_download, "_wait_for_file", skip_wait)
    async with mock_hub("429") as hub:
        use_hub(hub, 600)
        hub.reset_s = 45
        with structlog.testing.capture_logs() as logs:
            await keep_downloading([FACE_MODEL], lambda missing: changes.append([*missing]))
    FACE_MODEL.verify()
    assert changes == [[FACE_MODEL], []]
    first_limit, second_limit, second_retry = delays_s
    assert min(first_limit, second_limit) > 45 > second_retry >= model_download.FIRST_RETRY_S
    warnings = [(line["event"], line["error"]) for line in logs if line["log_level"] == "warning"]
    reason = "127.0.0.1 responded with 429 Too Many Requests for 46 s; HF_TOKEN raises the limit"
    assert warnings == [("model.download_delayed", reason), ("model.download_failed", reason)]


async def test_whole_download_has_a_limit(use_hub: UseHub, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(model_download, "MAX_DOWNLOAD_S", 0.1)
    async with mock_hub("trickle") as hub:
        use_hub(hub, 600)
        assert await _failure() == "not finished within 0.1 s"


async def test_wrong_file_is_reported(use_hub: UseHub) -> None:
    async with mock_hub() as hub:
        use_hub(hub, 600)
        hub.files[LABELS] = b"something else"
        assert await _failure() == "model has another sha256"


@pytest.mark.slow
async def test_slow_download_succeeds_also_for_a_process_that_waits_for_it(use_hub: UseHub) -> None:
    """It takes three intervals or more."""
    async with mock_hub() as hub:
        use_hub(hub, 10)
        hub.chunk_bytes = 32 * 1024
        with structlog.testing.capture_logs() as logs:
            await asyncio.gather(download_missing_models(), download_missing_models())
    assert {line["event"] for line in logs} == {"model.downloading", "model.progress"}
    assert len(hub.ranges) == 1
    assert "labels" not in missing()
