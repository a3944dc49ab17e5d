"""A process works, is ready and stops while it downloads a model, and uses it when it arrives."""

import json
from pathlib import Path
from typing import Any

import psutil

from photo_pipeline.detectors.models import FACE_MODEL, LABEL_MODEL
from support.mock_hub import FACES, LABELS, mock_hub
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

ROLES = "api,workers"
PHOTO = SAMPLES / "cat-small.jpg"
NO_TIMEOUTS = {"HF_HUB_DOWNLOAD_TIMEOUT": "600", "HF_HUB_ETAG_TIMEOUT": "600"}


def _warnings(role: RoleProcess) -> list[dict[str, Any]]:
    """Return the warnings about downloads. Others depend on the machine and its load."""
    lines = [line for line in role.log.read_text().splitlines() if "download" in line]
    entries = (json.loads(line) for line in lines if "stage.retrying" not in line)
    return [entry for entry in entries if entry["level"] == "warning"]


async def test_only_detect_waits_for_its_model(fleet: Fleet, tmp_path: Path) -> None:
    async with mock_hub("no response") as hub:
        role = await fleet.start_api(ROLES, environment=hub.environment(tmp_path) | NO_TIMEOUTS)
        photo_id = await fleet.upload(role, PHOTO)

        async def watermarked() -> dict[str, Any] | None:
            stages = {s["name"]: s for s in (await fleet.status(role, photo_id))["stages"]}
            return stages if stages["watermark"]["status"] == "done" else None

        stages = await until(watermarked)
        assert stages is not None
        assert stages["detect"]["status"] != "done"
        hub.released.set()
        detection = (await fleet.outcome(role, photo_id))["detection"]
    assert "cat" in {group["name"] for group in detection["groups"]}
    assert not _warnings(role)


async def test_photo_to_blur_finishes_when_another_process_installs_the_face_model(
    fleet: Fleet, tmp_path: Path
) -> None:
    (models := tmp_path / "models").mkdir()
    (models / LABEL_MODEL.stored_name).symlink_to(LABEL_MODEL.path())
    (presets := tmp_path / "presets.toml").write_text('[street]\ndetect.blur_faces = ["1280"]')
    settings = {
        "PHOTO_MODELS_DIR": str(models),
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_RETRY_DELAYS_S": "1",
    }
    async with mock_hub("429") as hub:
        role = await fleet.start_api(ROLES, environment=hub.environment(tmp_path) | settings)
        photo_id = await fleet.upload(role, SAMPLES / "astronaut.jpg", preset="street")

        async def has_used_up_the_usual_attempts() -> bool:
            document = await fleet.status(role, photo_id)
            assert (document["status"] in {"done", "failed"}, document["renditions"]) == (False, [])
            return bool(document["stages"][-1]["attempts"] > 2)

        await until(has_used_up_the_usual_attempts)
        (copy := tmp_path / "copy").write_bytes(hub.files[FACES])
        copy.rename(models / FACE_MODEL.file)
        document = await fleet.outcome(role, photo_id)
    assert document["detection"]["blurred"] == {"1280": 1}
    (warning,) = _warnings(role)
    assert warning["needed_for"] == "faces and blurring"
    assert "download-models" in warning["remedy"]


async def test_sigterm_ends_the_download(fleet: Fleet, tmp_path: Path) -> None:
    async with mock_hub("trickle") as hub:
        environment = hub.environment(tmp_path) | NO_TIMEOUTS
        role = await fleet.start("detect", environment=environment, forked=False)

        def partial_files() -> list[Path]:
            return [path for path in tmp_path.rglob("*.incomplete") if path.stat().st_size]

        await until(partial_files)
        children = psutil.Process(role.pid).children()
        assert await role.terminate() == 0
    assert not [child for child in children if child.is_running()]
    assert partial_files()  # the next start resumes them
    assert "model.download_failed" not in role.log.read_text()


async def test_photos_finish_without_labels_until_a_retry_gets_the_model(
    fleet: Fleet, tmp_path: Path
) -> None:
    async def labels_report() -> Any:
        document = await fleet.outcome(role, await fleet.upload(role, PHOTO))
        return document["detection"]["detectors"]["labels"]

    def arrived() -> bool:
        return "model.arrived" in role.log.read_text()

    async with mock_hub() as hub:
        labels_file = hub.files.pop(LABELS)
        role = await fleet.start_api(ROLES, environment=hub.environment(tmp_path))
        assert await labels_report() == {"status": "not_run", "reason": "not downloaded"}
        hub.files[LABELS] = labels_file
        await until(arrived, within_s=120)
        assert (await labels_report())["status"] == "run"
    assert [warning["needed_for"] for warning in _warnings(role)] == ["labels"]


async def test_sigterm_ends_the_wait_for_a_retry(fleet: Fleet, tmp_path: Path) -> None:
    def failed() -> bool:
        return "model.download_failed" in role.log.read_text()

    async with mock_hub("429") as hub:
        environment = hub.environment(tmp_path) | {"PHOTO_UNDERSTANDING": "search"}
        role = await fleet.start("detect,search", environment=environment)
        await until(failed)
        assert await role.terminate() == 0
