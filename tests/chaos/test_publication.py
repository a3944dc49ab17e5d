"""Each role is killed while photos are being published, and the feed loses none of them."""

import asyncio
from contextlib import suppress
from typing import Any

import aiohttp
import pytest

from support.owners import Caller
from support.pictures import gaussian_noise, save
from support.servers.processes import Fleet
from support.waiting import until

ROLES = ("resize", "watermark", "detect", "reconcile", "api")
PHOTOS_PER_KILL = 4  # of each kind: uploads, drafts of a request, and drafts of a job


@pytest.mark.long
@pytest.mark.timeout(900)
async def test_public_photos_are_in_the_feed_whichever_role_is_killed(fleet: Fleet) -> None:
    reader = Caller(fleet.http, (await fleet.start_api()).url)  # this process is never killed
    processes = {role: await fleet.start(role) for role in ROLES if role != "api"}
    processes["api"] = await fleet.start_api()
    times: dict[str, str] = {}
    ids: list[str] = []

    async def upload(**fields: str) -> str:
        data = save(gaussian_noise((48, 32), 40, len(ids)).convert("RGB"), "JPEG")
        ids.append((await reader.upload(data, **fields))[1]["id"])
        return ids[-1]

    async def check() -> dict[str, Any]:
        """Compare all photos with what was seen before, and return the public ones."""
        items = (await reader.json("/photos?limit=200"))["items"]
        for item in items:
            at = item["published_at"]
            assert item["public"] == (at is not None), item
            assert at == times.get(item["id"], at), item
        public = {item["id"]: item["published_at"] for item in items if item["public"]}
        times.update(public)
        return public

    async def publish(api: Caller, photo_id: str) -> None:
        await api.json(f"/photos/{photo_id}", "PATCH", json={"private": False})

    async def publish_unless_killed(api: Caller, photo_id: str) -> None:
        with suppress(aiohttp.ClientError):
            await publish(api, photo_id)

    async def all_are_public() -> bool:
        return (await check()).keys() == set(ids)

    for role in ROLES:
        drafts = [await upload(private="true") for _ in range(PHOTOS_PER_KILL)]
        for _ in range(PHOTOS_PER_KILL):
            await upload(private="true", owner=role)
            await upload()
        await reader.start_job("unhide", {"owner": role})
        api = Caller(fleet.http, processes["api"].url)
        requests = [asyncio.create_task(publish_unless_killed(api, each)) for each in drafts]
        await asyncio.wait(requests, return_when=asyncio.FIRST_COMPLETED)
        processes[role].kill()
        await asyncio.gather(*requests)
        await check()
        processes[role] = await (fleet.start_api() if role == "api" else fleet.start(role))
        for photo_id in drafts:  # a client repeats a request without a response
            await publish(reader, photo_id)
        await until(all_are_public, within_s=180, interval_s=0.5)

    feed = (await reader.json("/photos?public=true&order=published&limit=200"))["items"]
    assert {item["id"]: item["published_at"] for item in feed} == times
    assert len(feed) == len(ids)
