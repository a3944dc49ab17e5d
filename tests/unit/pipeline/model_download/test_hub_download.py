"""Byte ranges are downloaded, resumed and verified; the command shows its progress."""

import asyncio
import hashlib
import os
import pty
import random
import shutil
import sys
from collections.abc import AsyncIterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest
from huggingface_hub import constants

from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.models import IMAGE_MODEL, LABEL_MODEL, TEXT_MODELS
from photo_pipeline.pipeline.model_download import hub_download
from photo_pipeline.pipeline.model_download.download import all_missing, all_models, detector_models
from support.mock_hub import MockHub, mock_hub
from support.models import change_model_settings
from support.waiting import until

pytestmark = pytest.mark.slow

FILE = random.Random(1).randbytes(1_000_000)  # noqa: S311
PART = FILE[300_000:900_000]
MODEL = replace(
    IMAGE_MODEL,
    start=300_000,
    size=len(PART),
    sha256=hashlib.sha256(PART).hexdigest(),
    convert=lambda data: bytes(data)[::-1],
    converted_sha256=hashlib.sha256(PART[::-1]).hexdigest(),
)
PATH = f"/{MODEL.repository}/resolve/{MODEL.revision}/{MODEL.file}"
COMMAND = (sys.executable, "-m", "photo_pipeline", "download-models")


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    path = tmp_path / "models"
    change_model_settings(models_dir=path)
    path.mkdir()
    return path


@pytest.fixture
async def hub(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[MockHub]:
    """A hub with FILE, which this process uses."""
    async with mock_hub() as hub:
        hub.files[PATH] = FILE
        template = hub.url + "/{repo_id}/resolve/{revision}/{filename}"
        monkeypatch.setattr(constants, "HUGGINGFACE_CO_URL_TEMPLATE", template)
        monkeypatch.setattr(constants, "HF_HUB_CACHE", str(tmp_path / "hub"))
        monkeypatch.setattr(constants, "HF_HUB_OFFLINE", False)
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        monkeypatch.setattr(hub_download, "RECONNECT_DELAY_S", 0)
        # Only the main thread may handle signals, and that serves the hub.
        timers = SimpleNamespace(signal=lambda *_: None, setitimer=lambda *_: None)
        monkeypatch.setattr(hub_download, "signal", timers)
        timers.SIGALRM = timers.ITIMER_REAL = None
        yield hub


async def _install() -> None:
    await asyncio.to_thread(hub_download.install, MODEL, 600)


def _assert_installed(folder: Path) -> None:
    assert MODEL.read() == PART[::-1]
    assert [path.name for path in folder.iterdir()] == [MODEL.stored_name]


def _environment(hub: MockHub, folder: Path) -> dict[str, str]:
    settings = {"PHOTO_MODELS_DIR": str(folder), "PHOTO_UNDERSTANDING": "off"}
    return os.environ | hub.environment(folder.parent) | settings


async def test_only_the_range_is_requested_and_only_the_result_kept(hub, folder) -> None:
    await _install()
    assert hub.ranges == ["bytes=300000-899999"]
    _assert_installed(folder)


@pytest.mark.parametrize("arrived", [0, 1234])
async def test_mirror_without_ranges_works(arrived: int, hub, folder) -> None:
    hub.fault, hub.chunk_bytes = "no ranges", 170_000
    (folder / MODEL.partial_name).write_bytes(PART[:arrived])
    await _install()
    _assert_installed(folder)


async def test_first_request_is_repeated_after_a_reset(hub, folder) -> None:
    hub.fault = "reset"
    await _install()
    _assert_installed(folder)


@pytest.mark.parametrize("fault", ["cut", "subset"])
async def test_download_continues_while_bytes_are_missing(fault, hub, folder) -> None:
    hub.fault, hub.chunk_bytes = fault, 250_000
    await _install()
    assert hub.ranges == [f"bytes={first}-899999" for first in (300_000, 550_000, 800_000)]
    _assert_installed(folder)


@pytest.mark.parametrize("size", [1000, len(PART), len(PART) + 1])
async def test_damaged_partial_file_is_downloaded_again(size: int, hub, folder) -> None:
    (folder / MODEL.partial_name).write_bytes(bytes(size))
    (folder / f".{MODEL.stored_name}.killed").write_bytes(b"half")
    await _install()
    _assert_installed(folder)


async def test_wrong_bytes_are_neither_installed_nor_resumed(hub, folder) -> None:
    hub.files[PATH] = FILE[::-1]
    with pytest.raises(ModelUnavailableError, match="another sha256"):
        await _install()
    assert MODEL.problem() == "not downloaded"
    assert sum(path.stat().st_size for path in folder.iterdir()) == 0


async def test_simultaneous_installs_download_once(hub, folder) -> None:
    hub.chunk_bytes = 100_000
    await asyncio.gather(*(_install() for _ in range(3)))
    assert len(hub.ranges) == 1
    _assert_installed(folder)


async def test_full_disk_is_refused_before_the_download(hub, folder, monkeypatch) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=MODEL.size))
    with pytest.raises(OSError, match="MB are needed"):
        await _install()
    assert not hub.requested


async def test_command_resumes_after_a_kill_and_shows_a_bar(hub, folder) -> None:
    hub.fault, partial = "trickle", folder / LABEL_MODEL.partial_name
    ours, terminal = pty.openpty()
    os.set_blocking(ours, False)
    environment = _environment(hub, folder) | {"TERM": "xterm", "COLUMNS": "120"}
    killed = await asyncio.create_subprocess_exec(*COMMAND, env=environment, stderr=terminal)
    shown = bytearray()

    def begun() -> bool:
        with suppress(BlockingIOError):
            shown.extend(os.read(ours, 2**16))
        return b"/18.8 MB" in shown and partial.exists() and partial.stat().st_size > 0

    try:
        await until(begun)
    finally:
        for process in (*psutil.Process(killed.pid).children(), killed):
            process.kill()
        await killed.wait()
        os.close(ours)
        os.close(terminal)
    hub.fault = None
    hub.ranges.clear()
    again = await asyncio.create_subprocess_exec(*COMMAND, env=environment)
    assert await again.wait() == 0
    (resumed,) = (each for each in hub.ranges if each.endswith(f"-{LABEL_MODEL.size - 1}"))
    assert not resumed.startswith("bytes=0-")
    LABEL_MODEL.verify()


@pytest.mark.parametrize(
    ("level", "megabytes", "names"),
    [("off", 41, set()), ("tags", 413, {"tags"}), ("search", 1546, {"tags", "search"})],
)
def test_understanding_selects_the_downloads(level, megabytes, names, folder) -> None:
    change_model_settings(understanding=level, unsafe_model=None)
    assert round(sum(model.size for model in all_models()) / 1e6) == megabytes
    assert all_missing().keys() & {"tags", "search"} == names
    assert not set(TEXT_MODELS) & set(detector_models())
