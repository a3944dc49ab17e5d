"""Jobs keep the order of their requests in a large library, even if ``reconcile`` is killed."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from support.owners import KEYS, OPERATOR, Caller
from support.pictures import gaussian_noise, save
from support.servers.commands import NO_UNDERSTANDING
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

pytestmark = [pytest.mark.long, pytest.mark.timeout(900)]

PHOTOS = 1000
HIDDEN = 50
PRESETS = "default = { resize.sizes = [32], watermark = false, detect = false }"
ADA = {"owner": "ada"}


@dataclass
class Site:
    """A library of one owner, and the process that runs its jobs."""

    fleet: Fleet
    environment: dict[str, str]
    api: Caller
    reconcile: RoleProcess

    async def create_job(self, action: str, terms: dict[str, Any]) -> str:
        return (await self.api.start_job(action, terms))["id"]

    async def finished(self, job_id: str) -> dict[str, Any]:
        return await self.api.finished_job(job_id, within_s=300)

    async def kill_reconcile_during(self, job_id: str) -> None:
        async def has_begun() -> Any:
            job = await self.api.json(f"/jobs/{job_id}")
            return job["left"] < job["total"]

        await until(has_begun)
        self.reconcile.kill()
        assert (await self.api.json(f"/jobs/{job_id}"))["left"]

    async def start_reconcile(self) -> None:
        self.reconcile = await self.fleet.start("reconcile", environment=self.environment)

    async def public_ids(self) -> list[str]:
        """Return the public photos in the order in which jobs reach them."""
        ids: list[str] = []
        query = {"public": "true", "limit": "200"}
        while True:
            page = await self.api.json("/photos", params=query)
            ids += [item["id"] for item in page["items"]]
            if not page["next_cursor"]:
                return ids
            query["cursor"] = page["next_cursor"]


@pytest.fixture
async def site(fleet: Fleet, tmp_path: Path) -> AsyncIterator[Site]:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    environment = {
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_TRASH_S": "2h",
        **NO_UNDERSTANDING,
    }
    api, reconcile = await asyncio.gather(
        fleet.start_api("api,resize", environment=environment),
        fleet.start("reconcile", environment=environment),
    )
    async with aiohttp.ClientSession() as http:
        site = Site(fleet, environment, Caller(http, api.url, OPERATOR), reconcile)
        for number in range(PHOTOS):
            status, body = await site.api.upload(
                save(gaussian_noise((48, 36), 40, number), "PNG"), **ADA
            )
            assert status == 202, body

        async def all_are_done() -> bool:
            return len(await site.public_ids()) == PHOTOS

        await until(all_are_done, within_s=300, interval_s=1)
        yield site


async def test_killed_jobs_lose_and_publish_nothing(site: Site) -> None:
    all_ids = await site.public_ids()
    await restore_and_empty_the_trash(site)
    assert await site.public_ids() == all_ids

    await hide_during_unhide(site, all_ids[-HIDDEN:])
    assert await site.public_ids() == all_ids[:-HIDDEN]

    await undo_hide(site)
    assert await site.public_ids() == all_ids[:-HIDDEN]


async def restore_and_empty_the_trash(site: Site) -> None:
    mistake = await site.create_job("delete", ADA)
    await site.finished(mistake)
    restore = await site.create_job("restore", {"deleted_by_job": mistake})
    emptying = await site.create_job("empty_trash", {})
    await site.kill_reconcile_during(restore)
    await site.start_reconcile()

    assert (await site.finished(restore))["done"] == PHOTOS
    emptied = await site.finished(emptying)
    assert emptied["total"] > PHOTOS / 2
    assert emptied["done"] == 0


async def hide_during_unhide(site: Site, photo_ids: list[str]) -> None:
    await site.finished(await site.create_job("hide", ADA))
    unhide = await site.create_job("unhide", ADA)
    await site.kill_reconcile_during(unhide)
    owner = await site.api.token("ada")
    for photo_id in photo_ids:
        await owner.json(f"/photos/{photo_id}", "PATCH", json={"private": True})
    await site.start_reconcile()

    job = await site.finished(unhide)
    assert (job["done"], job["kept_by"]) == (PHOTOS - HIDDEN, {"owner": HIDDEN})


async def undo_hide(site: Site) -> None:
    mistake = await site.create_job("hide", ADA)
    await site.finished(mistake)
    undo = await site.create_job("unhide", {"hidden_by_job": mistake})
    await site.kill_reconcile_during(undo)
    await site.start_reconcile()

    job = await site.finished(undo)
    assert (job["done"], job["kept_by"]) == (PHOTOS - HIDDEN, {"owner": HIDDEN})
