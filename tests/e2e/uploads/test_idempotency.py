"""The same upload, sent many times under one key to two replicas, is one photo."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass, field
from typing import Any

import aiohttp
import pytest
from motor.motor_asyncio import AsyncIOMotorClient

from support.paths import SAMPLES
from support.readiness import until_readiness
from support.servers.processes import Fleet, RoleProcess, Space
from support.waiting import until

PHOTO = SAMPLES / "cat-small.jpg"
BOUNDARY = {"Content-Type": "multipart/form-data; boundary=b"}
HEAD = b'--b\r\nContent-Disposition: form-data; name="file"; filename="cat-small.jpg"\r\n\r\n'


def _form(data: bytes = PHOTO.read_bytes()) -> aiohttp.FormData:
    form = aiohttp.FormData()
    form.add_field("file", data, filename=PHOTO.name)
    return form


@dataclass
class Uploads:
    """The responses to uploads under one key."""

    fleet: Fleet
    key: str
    seen: list[tuple[int, str, bool]] = field(default_factory=list)

    async def upload(self, api: RoleProcess, data: Any = None) -> tuple[int, Mapping[str, Any]]:
        headers = {"Idempotency-Key": self.key, **({} if data is None else BOUNDARY)}
        url = f"{api.url}/upload/"
        async with self.fleet.http.post(url, data=data or _form(), headers=headers) as response:
            body = await response.json()
            replayed = response.headers.get("Idempotency-Replayed") == "true"
            self.seen.append((response.status, body.get("id") or body["code"], replayed))
            return response.status, body

    async def accepted(self, api: RoleProcess) -> str:
        """Upload once; return the photo's id."""
        status, body = await self.upload(api)
        assert status == 202, body
        return str(body["id"])


async def _photos(space: Space) -> list[dict[str, Any]]:
    client: AsyncIOMotorClient[dict[str, Any]] = AsyncIOMotorClient(
        space.environment["PHOTO_MONGO_URL"]
    )
    try:
        return await client.get_default_database()["photos"].find().to_list(None)
    finally:
        client.close()


def _originals(space: Space) -> list[str]:
    return [path.parent.name for path in space.files() if "originals" in path.parts]


@pytest.mark.usefixtures("photos_in_files")
async def test_uploads_under_one_key_create_one_photo(fleet: Fleet, space: Space) -> None:
    full = {"PHOTO_STORAGE_RESERVE_BYTES": f"{2**60}"}
    one, other, another = await asyncio.gather(
        fleet.start_api("api,workers"), fleet.start_api(), fleet.start_api(environment=full)
    )
    async with fleet.http.post(f"{another.url}/upload/", data=_form()) as response:
        problem = await response.json()
        assert (response.status, problem["code"]) == (503, "storage_full")
        _, _, advice = problem["detail"].partition(" GB free, and ")
        assert advice.endswith("make room, or change PHOTO_STORAGE_RESERVE_BYTES")
    await until_readiness(
        fleet.http,
        another.url,
        lambda found: found.is_ready and found.checks["uploads"].endswith(advice),
    )
    assert advice in another.log.read_text()
    assert space.files() == []
    uploads = Uploads(fleet, "parallel")
    ids = await asyncio.gather(*(uploads.accepted(api) for api in (one, other) for _ in range(10)))
    assert len(set(ids)) == 1
    assert [replayed for _, _, replayed in uploads.seen].count(False) == 1, "accepted twice"
    document = await fleet.outcome(one, ids[0])
    assert document["status"] == "done"
    assert [entry["type"] for entry in document["timeline"]].count("photo.done") == 1
    assert {stage["attempts"] for stage in document["stages"]} == {1}
    assert [(p["_id"], p["run"]) for p in await _photos(space)] == [(ids[0], 1)]
    assert _originals(space) == [ids[0]]
    # Another upload under the key, at both replicas.
    for api in (one, other):
        form = _form((SAMPLES / "rocket-adobe-rgb.jpg").read_bytes())
        headers = {"Idempotency-Key": "parallel"}
        async with fleet.http.post(f"{api.url}/upload/", data=form, headers=headers) as response:
            assert response.status == 422
            assert (await response.json())["code"] == "idempotency_key_reused"
    for key in ("", '""', "x" * 256, '"open', "caf\xe9"):
        headers = {"Idempotency-Key": key}
        async with fleet.http.post(f"{one.url}/upload/", data=_form(), headers=headers) as response:
            assert (response.status, (await response.json())["code"]) == (400, "invalid_request"), (
                key
            )
    # A repeat after the deletion has the same response, and does not create the photo again.
    async with fleet.http.delete(f"{one.url}/photos/{ids[0]}") as response:
        assert response.status == 202
    assert await uploads.accepted(other) == ids[0]
    assert (await fleet.status(other, ids[0]))["status"] == "deleted"
    assert len(await _photos(space)) == 1


@pytest.mark.usefixtures("photos_in_files")
async def test_a_replica_is_killed_in_the_middle_of_an_upload(fleet: Fleet, space: Space) -> None:
    only_one = {"PHOTO_MAX_UPLOADS": "1"}
    victim, other = await asyncio.gather(
        fleet.start_api(environment=only_one), fleet.start_api("api,workers")
    )
    uploads = Uploads(fleet, "killed")

    async def endless() -> AsyncIterator[bytes]:
        yield HEAD + PHOTO.read_bytes()
        while True:
            yield bytes(1024)
            await asyncio.sleep(0.05)

    cut = asyncio.create_task(uploads.upload(victim, endless()))

    def receiving() -> bool:
        return bool(space.files())

    await until(receiving)
    async with fleet.http.post(f"{victim.url}/upload/", data=_form()) as response:
        assert (response.status, (await response.json())["code"]) == (503, "overloaded")
    victim.kill()
    with pytest.raises(aiohttp.ClientError):
        await cut
    photo_id = await uploads.accepted(other)
    assert await uploads.accepted(other) == photo_id
    assert [replayed for _, _, replayed in uploads.seen] == [False, True]
    assert (await fleet.outcome(other, photo_id))["status"] == "done"
    assert [(p["_id"], p["run"]) for p in await _photos(space)] == [(photo_id, 1)]
    assert _originals(space) == [photo_id]
    # The killed process left only a temporary file.
    left = {path.relative_to(space.storage).parts[0] for path in space.files()}
    assert left == {"originals", "renditions", "tmp"}
