"""A job deletes many photos and another restores them, while the service is killed."""

import asyncio
from dataclasses import replace
from hashlib import sha256
from typing import Any

import pytest

from support.backups import ROLES, Library, Terminal, terminal_for_each_storage  # noqa: F401
from support.owners import OPERATOR, Caller, http_session
from support.pictures import gaussian_noise, save
from support.servers.processes import Fleet
from support.waiting import until

REJECTED = 5
CONCURRENCY = 8


@pytest.mark.timeout(3600)
@pytest.mark.parametrize(
    ("count", "kills"), [(60, 1), pytest.param(1000, 3, marks=pytest.mark.long)]
)
async def test_photos_return_whole_from_the_trash(
    terminal: Terminal, count: int, kills: int
) -> None:
    terminal.space.environment["PHOTO_TRASH_S"] = "1d"
    async with Fleet(terminal.space) as fleet, http_session() as http:
        service = await fleet.start_api(ROLES)
        photos = Library(Caller(http, service.url, OPERATOR), {})
        slots = asyncio.Semaphore(CONCURRENCY)

        async def upload(name: str) -> dict[str, Any]:
            picture = save(gaussian_noise((48, 32), 40, int(name)).convert("RGB"), "JPEG")
            async with slots:
                photos.ids[name] = (await photos.api.upload(picture))[1]["id"]
                return await photos.status(name)

        names = [str(number) for number in range(count)]
        uploaded = await asyncio.gather(*map(upload, names))
        for name in names[:REJECTED]:
            await photos.judge(name, "reject")

        for action in ("delete", "restore"):
            job = await photos.api.start_job(action, {})
            for kill in range(kills):
                await _until_done(photos.api, job["id"], count * kill // kills + 1)
                service.kill()
                service = await fleet.start_api(ROLES)
                photos = photos.at(service.url)
            await _until_done(photos.api, job["id"], count)
            listed = await photos.api.json("/photos?count=true&restorable=true")
            assert listed["total"] == (count if action == "delete" else 0)

        visitor = replace(photos.api, secret="")
        for name, before in zip(names, uploaded, strict=True):
            statuses = {await visitor.status(each["url"]) for each in before["renditions"]}
            assert statuses == ({403} if name in names[:REJECTED] else {200})
    originals = [file for file in terminal.space.files() if "originals" in file.parts]
    stored = {file.parts[-2]: sha256(file.read_bytes()).hexdigest() for file in originals}
    assert stored == {photo["id"]: photo["sha256"] for photo in uploaded}


async def _until_done(api: Caller, job_id: str, photos: int) -> None:
    async def has_advanced() -> bool:
        return (await api.json(f"/jobs/{job_id}"))["done"] >= photos

    await until(has_advanced, within_s=600)
