"""Jobs over HTTP: which photos they have, and what is refused."""

from datetime import datetime, timedelta
from typing import Any

import pytest

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.storage.mongo import jobs as mongo_jobs
from support.api import Client
from support.pipeline import World, make_photo

ENDED = {"status": "done,failed"}


async def _post(client: Client, path: str, body: Any) -> tuple[int, dict[str, Any]]:
    async with client.post(path, json=body) as response:
        return response.status, await response.json()


async def _photos(world: World) -> dict[str, str]:
    """Return the ids of three photos: one has a cat, one has failed, one is deleted."""
    found = IndexedFacts(tags=("cat",), faces=2)
    photos = {
        "cat": make_photo(status=PhotoStatus.DONE, found=found),
        "failed": make_photo(status=PhotoStatus.FAILED),
        "deleted": make_photo(status=PhotoStatus.DELETED),
    }
    for photo in photos.values():
        await world.photos.become(photo)
    return {name: photo.id for name, photo in photos.items()}


@pytest.mark.mongodb
@pytest.mark.parametrize(
    ("photos", "total"),
    [
        ({}, 2),
        ({"label": "Cat"}, 1),
        ({"faces": 2}, 1),
        ({"faces": [1, 2]}, 1),
        ({"status": "done,failed"}, 2),
        ({"status": "deleted"}, 0),
        ({"status": ["failed"], "faces": 2}, 0),
    ],
)
async def test_a_job_has_the_photos_that_the_list_finds(
    world: World, client: Client, photos: dict[str, Any], total: int
) -> None:
    await _photos(world)
    body = {"action": "delete", "photos": photos, "state": "running" if photos else "paused"}
    status, job = await _post(client, "/jobs", body)
    assert (status, job["total"], job["left"]) == (202, total, total)
    assert job["state"] == (body["state"] if total else "done")
    assert job["photos"] == photos


@pytest.mark.mongodb
async def test_chosen_photos_count_once_and_only_if_they_exist(
    world: World, client: Client
) -> None:
    ids = await _photos(world)
    chosen = [ids["cat"], f" {ids['cat'].upper()}", ids["deleted"], new_photo_id(), ids["failed"]]
    body = {"action": "Reprocess", "photos": {"ids": chosen}}
    _, job = await _post(client, "/jobs", body)
    assert job["total"] == 2


@pytest.mark.mongodb
@pytest.mark.parametrize(
    ("body", "status", "detail"),
    [
        ({"action": "delete"}, 400, "photos: is missing"),
        ({"photos": {}}, 400, "action: is missing"),
        ({"action": "delte", "photos": {}}, 400, "did you mean delete?"),
        ({"action": "delete", "photos": {"lable": "cat"}}, 400, "photos: lable: is unknown; known"),
        (
            {"action": "delete", "photos": {"limit": 5}},
            400,
            "photos: limit: is unknown; known: q, preset",
        ),
        ({"action": "delete", "photos": {"label": None}}, 400, "photos: label: must be text"),
        ({"action": "delete", "photos": {"label": []}}, 400, "photos: label: must not be empty"),
        ({"action": "delete", "photos": {"metadata": {}}}, 400, "metadata: must not be empty"),
        ({"action": "delete", "photos": {"outdated": False}}, 400, "outdated: must be true or"),
        ({"action": "delete", "photos": {"t": "cat"}}, 400, "photos: t: is unknown; known"),
        ({"action": "delete", "photos": {"to": ["2026", "2025"]}}, 400, "to: must have one value"),
        ({"action": "delete", "photos": {"ids": "7"}}, 400, "photos: ids: must be a list of ids"),
        ({"action": "delete", "photos": {"ids": ["7"] * 10_001}}, 400, "at most 10000 ids"),
        ({"action": "delete", "photos": {"ids": [], "label": "cat"}}, 400, "other terms"),
        ({"action": "delete", "photos": {}, "begins_in_s": 3601}, 400, "begins_in_s: must be"),
        ({"action": "delete", "photos": {}, "begins_in_s": -1}, 400, "begins_in_s: must be"),
        ({"action": "delete", "photos": {}, "begins_in_s": "soon"}, 400, "begins_in_s: must be"),
        ({"action": "delete", "photos": {}, "to": "web"}, 400, "to: only for reprocess"),
        ({"action": "reprocess", "photos": {}, "to": "wbe"}, 422, "unknown preset 'wbe'"),
        ({"action": "reprocess", "photos": {}, "from_stage": "frist"}, 422, "unknown stage"),
        (
            {"action": "restore", "photos": {"status": "failed"}, "state": "paused"},
            400,
            "status: must be deleted",
        ),
    ],
)
async def test_a_mistake_is_named(
    client: Client, body: dict[str, Any], status: int, detail: str
) -> None:
    actual, problem = await _post(client, "/jobs", body)
    assert (actual, detail in problem["detail"]) == (status, True), problem
    assert problem["detail"].count("invalid request body") == (status == 400)


@pytest.mark.mongodb
async def test_job_is_paused_resumed_and_stopped(world: World, client: Client) -> None:
    await _photos(world)
    body = {"action": "reprocess", "photos": {}, "state": "paused"}
    jobs = [(await _post(client, "/jobs", body))[1] for _ in range(3)]
    assert [job["state"] for job in jobs] == ["paused"] * 3
    path = f"/jobs/{jobs[0]['id']}"
    for state in ("running", "paused", "Running", "stopped", "stopped"):
        status, job = await _post(client, path, {"state": state})
        assert (status, job["state"]) == (200, state.lower())
    status, problem = await _post(client, path, {"state": "running"})
    assert (status, problem["code"]) == (409, "job_ended")
    async with client.get(path) as response:
        assert (await response.json())["finished_at"] is not None
    async with client.get("/jobs?limit=2") as response:
        page = await response.json()
    assert [job["id"] for job in page["items"]] == [jobs[2]["id"], jobs[1]["id"]]
    async with client.get(f"/jobs?cursor={page['next_cursor']}") as response:
        page = await response.json()
    assert ([job["id"] for job in page["items"]], page["next_cursor"]) == ([jobs[0]["id"]], None)


@pytest.mark.mongodb
async def test_delayed_deletion_gets_no_work_before_its_time(
    world: World, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    await _photos(world)
    jobs = client.app[SERVICES].stores.jobs
    _, job = await _post(client, "/jobs", {"action": "delete", "photos": ENDED, "begins_in_s": 600})
    await jobs.begin_due()
    assert await jobs.to_do() == []
    begins_at = datetime.fromisoformat(job["begins_at"])
    monkeypatch.setattr(mongo_jobs, "utc_now", lambda: begins_at)
    await jobs.begin_due()
    assert [str(due.id) for due in await jobs.to_do()] == [job["id"]]


@pytest.mark.mongodb
async def test_delayed_job_can_be_undone(world: World, client: Client) -> None:
    await _photos(world)
    body = {"action": "delete", "photos": ENDED, "begins_in_s": 30}
    status, job = await _post(client, "/jobs", body)
    assert (status, job["state"], job["left"]) == (202, "running", 2)
    begins_at, created_at = (
        datetime.fromisoformat(job[name]) for name in ("begins_at", "created_at")
    )
    assert begins_at - created_at == timedelta(seconds=30)
    _, stopped = await _post(client, f"/jobs/{job['id']}", {"state": "stopped"})
    assert (stopped["state"], stopped["left"]) == ("stopped", 2)
    _, job = await _post(client, "/jobs", {"action": "delete", "photos": ENDED})
    assert job["begins_at"] is None


@pytest.mark.mongodb
@pytest.mark.parametrize("job_id", ["99", "x", "-1", "1e3"])
async def test_unknown_job_gets_404(client: Client, job_id: str) -> None:
    async with client.get(f"/jobs/{job_id}") as response:
        assert (response.status, (await response.json())["code"]) == (404, "unknown_job")


async def test_a_job_for_an_archive_that_is_not_set_up_is_refused(client: Client) -> None:
    status, problem = await _post(client, "/jobs", {"action": "archive", "photos": {}})
    assert (status, problem["code"]) == (400, "invalid_request")
    assert "PHOTO_ARCHIVE_URL" in problem["detail"]
