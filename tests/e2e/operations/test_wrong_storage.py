"""Roles with a wrong or read-only photo storage wait, and lose no photo."""

import json
import shutil
from contextlib import suppress

import pytest

from photo_pipeline.errors import WrongStorageError
from support.paths import SAMPLES
from support.readiness import ReadinessReport, until_readiness
from support.servers.processes import Fleet, Space

pytestmark = pytest.mark.usefixtures("photos_in_files")

PHOTO = SAMPLES / "cat-small.jpg"


async def test_a_role_in_another_folder_waits_for_the_right_one(fleet: Fleet, space: Space) -> None:
    elsewhere = space.storage.parent / "elsewhere"
    environment = {"PHOTO_STORAGE_URL": elsewhere.as_uri()}
    api = await fleet.start_api()
    waiting = await fleet.upload(api, PHOTO)
    others = await fleet.start_api("all", environment=environment, ready=False)

    def has_compared(found: ReadinessReport) -> bool:
        is_paused = found.reports("resize consumer", "paused")
        return is_paused and found.reports("storage", elsewhere.as_uri())

    readiness = await until_readiness(fleet.http, others.url, has_compared)
    reason = readiness.checks["storage"]
    assert space.storage.as_uri() in reason
    assert "PHOTO_STORAGE_URL" in reason
    async with fleet.http.post(
        f"{others.url}/upload/", data={"file": PHOTO.open("rb")}
    ) as response:
        problem = await response.json()
        assert (response.status, problem["code"]) == (503, "storage_unavailable")
        assert problem["detail"] == WrongStorageError.meaning()
    assert (await fleet.status(api, waiting))["status"] == "queued"

    # The missing volume appears.
    shutil.rmtree(elsewhere, ignore_errors=True)
    elsewhere.symlink_to(space.storage)
    assert (await fleet.outcome(api, waiting))["status"] == "done"
    await fleet.until_ready(others)
    events = [json.loads(line)["event"] for line in others.log.read_text().splitlines()]
    assert (events.count("storage.wrong"), events.count("storage.right")) == (1, 1)


async def test_stages_take_no_photo_while_they_cannot_write(fleet: Fleet, space: Space) -> None:
    api = await fleet.start_api()
    photo = await fleet.upload(api, PHOTO)
    temporary = space.storage / "tmp"
    while not temporary.is_file():
        temporary.rmdir()
        with suppress(IsADirectoryError):  # a health check of the API has created it again
            temporary.write_text("a file where a folder must be")
    worker = await fleet.start("workers", ready=False)

    def is_paused(found: ReadinessReport) -> bool:
        return found.checks.get("resize consumer") == "paused: see storage"

    await until_readiness(fleet.http, worker.url, is_paused)
    temporary.unlink()
    document = await fleet.outcome(api, photo)
    assert document["status"] == "done"
    assert {stage["attempts"] for stage in document["stages"]} == {1}
    await fleet.until_ready(worker)


async def test_a_volume_that_disappears_fails_no_photo(fleet: Fleet, space: Space) -> None:
    api = await fleet.start_api("all")
    photo = await fleet.upload(api, PHOTO)
    await fleet.outcome(api, photo)
    moved = space.storage.rename(space.storage.with_name("away"))
    # The roles have not noticed yet that the volume is missing.
    url = f"{api.url}/photos/{photo}/reprocess"
    async with fleet.http.post(url, json={"preset": "web"}) as response:
        assert response.status == 202
    await fleet.until_ready(api, ready=False)
    assert (await fleet.status(api, photo))["status"] in ("queued", "processing")
    shutil.rmtree(space.storage, ignore_errors=True)
    moved.rename(space.storage)
    document = await fleet.outcome(api, photo)
    types = [entry["type"] for entry in document["timeline"]]
    assert (document["status"], types.count("photo.done")) == ("done", 2)
    assert max(entry.get("attempt") or 0 for entry in document["timeline"]) == 1
