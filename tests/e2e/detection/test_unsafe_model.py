"""A worker scores photos with the classifier in PHOTO_UNSAFE_MODEL, or does not start."""

import asyncio
import hashlib
from pathlib import Path

import psutil
import pytest

from support.classifiers import colour_classifier, imagenet_classifier, write_files
from support.mock_hub import mock_hub
from support.paths import SAMPLES
from support.servers.processes import Fleet
from support.waiting import until


@pytest.mark.parametrize("source", ["folder", "hub"])
async def test_gate_holds_the_named_classes(fleet: Fleet, tmp_path: Path, source: str) -> None:
    (presets := tmp_path / "presets.toml").write_text('[no-cats]\ngate = "hold"')
    files = imagenet_classifier()
    settings = {
        "PHOTO_UNSAFE_MODEL": str(write_files(tmp_path / "animals", files)),
        "PHOTO_UNSAFE_LABELS": "Tabby, tiger cat, Egyptian cat",
        "PHOTO_PRESETS_FILE": str(presets),
    }
    async with mock_hub() as hub:
        if source == "hub":
            hub.files |= {f"/zoo/animals/resolve/main/{name}": data for name, data in files.items()}
            settings |= hub.environment(tmp_path) | {"PHOTO_UNSAFE_MODEL": "zoo/animals"}
            settings["HF_HUB_ETAG_TIMEOUT"] = "1500000000"  # beyond what epoll takes
        role = await fleet.start_api("api,workers", environment=settings)
        cat, rocket = [
            await fleet.outcome(role, await fleet.upload(role, SAMPLES / name, preset="no-cats"))
            for name in ("cat-small.jpg", "rocket-adobe-rgb.jpg")
        ]
    assert (cat["moderation"]["verdict"], rocket["moderation"]["verdict"]) == ("review", "passed")
    sha256 = hashlib.sha256(files["onnx/model.onnx"]).hexdigest()
    assert cat["detection"]["detectors"]["unsafe"]["model_sha256"] == sha256


async def test_wrong_label_stops_detect(fleet: Fleet, tmp_path: Path) -> None:
    settings = {"PHOTO_UNSAFE_MODEL": str(write_files(tmp_path, colour_classifier()))}
    role = await fleet.start("detect", environment=settings, ready=False)
    assert await asyncio.wait_for(role.process.wait(), 120) != 0
    assert "its classes are: Red; green, lime green; blue" in role.log.read_text()


async def test_sigterm_ends_the_download(fleet: Fleet, tmp_path: Path) -> None:
    async with mock_hub("no response") as hub:
        environment = hub.environment(tmp_path) | {"PHOTO_UNSAFE_MODEL": "zoo/animals"}
        role = await fleet.start("detect", environment=environment, ready=False, forked=False)

        def is_downloading() -> bool:
            return bool(hub.requested)

        await until(is_downloading)
        children = psutil.Process(role.pid).children()
        assert await role.terminate() == 0
    assert not [child for child in children if child.is_running()]
