"""A job over many photos: an upload overtakes it, and its photos stay as they are meanwhile."""

from pathlib import Path
from typing import Any

import pymongo

from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.photo_changes import search_fields
from support.paths import SAMPLES
from support.servers.processes import Fleet, Space
from support.waiting import until

MANY = 500


async def _having(fleet: Fleet, url: str, field: str) -> dict[str, Any]:
    """Return the job at *url* if its *field* is set, or else nothing."""
    async with fleet.http.get(url) as response:
        job = await response.json()
    return job if job[field] else {}


async def test_an_upload_overtakes_a_job_and_its_photos_stay_found(
    fleet: Fleet, space: Space, tmp_path: Path
) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text("[large]\nresize.sizes = [1280, 640]\n")
    environment = {"PHOTO_PRESETS_FILE": str(presets)}
    api = await fleet.start_api("api,workers,reconcile", environment=environment)
    ids = [await fleet.upload(api, SAMPLES / "cat-small.jpg") for _ in range(2)]
    oldest, copied = [await fleet.outcome(api, photo_id) for photo_id in ids]
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        photo = await database["photos"].find_one({"_id": copied["id"]})
        assert photo is not None
        copies = [{**photo, "_id": new_photo_id()} for _ in range(MANY)]
        with pymongo.timeout(120):  # bulk set-up may exceed the limit of the service
            await database["photos"].insert_many(each | search_fields(each) for each in copies)

    async with fleet.http.post(
        f"{api.url}/jobs",
        json={"action": "reprocess", "photos": {"preset": "default"}, "to": "large"},
    ) as response:
        job = await response.json()
    assert (job["total"], job["left"]) == (MANY + 2, MANY + 2)
    path = f"{api.url}/jobs/{job['id']}"
    await until(lambda: _having(fleet, path, "done"))

    new = await fleet.upload(api, SAMPLES / "coffee-gps.jpg")
    assert (await fleet.outcome(api, new))["preset"] == "default"
    async with fleet.http.get(f"{api.url}/photos?status=done&count=true&limit=1") as response:
        found = (await response.json())["total"]
    async with fleet.http.post(path, json={"state": "stopped"}) as response:
        job = await response.json()
    assert job["left"] > MANY / 2  # in a queue for all, the upload would have been the last
    assert found > MANY * 0.9
    assert job["done"] + job["failed"] + job["skipped"] + job["left"] == MANY + 2
    async with fleet.http.get(f"{api.url}{oldest['renditions'][0]['url']}") as response:
        assert response.status == 200  # its turn would have been the last

    chosen = {"ids": [oldest["id"]]}
    delete = {"action": "delete", "photos": chosen, "begins_in_s": 1.5}
    kept, deleted = [
        await (await fleet.http.post(f"{api.url}/jobs", json=body)).json()
        for body in ({**delete, "photos": {"ids": [new]}}, delete)
    ]
    async with fleet.http.post(f"{api.url}/jobs/{kept['id']}", json={"state": "stopped"}):
        pass
    path = f"{api.url}/jobs/{deleted['id']}"
    deleted = await until(lambda: _having(fleet, path, "finished_at"))
    assert deleted["done"] == 1
    assert deleted["finished_at"] > deleted["begins_at"]
    assert [photo["status"] for photo in await fleet.outcomes(api, [new])] == ["done"]
    async with fleet.http.get(f"{api.url}/photos?status=deleted") as response:
        assert [photo["id"] for photo in (await response.json())["items"]] == [oldest["id"]]
