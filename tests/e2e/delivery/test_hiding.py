"""Hiding needs no worker: it acts at once in every API process and cache, and in bulk."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from yarl import URL

from photo_pipeline.storage.mongo.client import Database
from support.many_photos import fill
from support.owners import KEYS, OPERATOR, Caller
from support.servers.ports import own_ports
from support.servers.processes import Fleet, Space
from support.servers.varnish import running_varnish
from support.tus import CAT
from support.waiting import until

PRESETS = """
[default]
resize.sizes = [160, 320]
watermark = { renditions = ["320"], unmarked = "served" }
detect = false
"""
PICTURES = ("160", "320", "320-watermarked", "w128", "w128.webp", "w128-1x1", "w128-16x9")
UNMADE = ("w256", "w96-4x3")
"""Nobody has requested these sizes while the photo was public."""


@pytest.fixture
def space(space: Space, tmp_path: Path) -> Space:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    settings = {"PHOTO_API_KEYS": KEYS, "PHOTO_PRESETS_FILE": str(presets)}
    return replace(space, environment={**space.environment, **settings})


@pytest.fixture
async def http() -> AsyncIterator[aiohttp.ClientSession]:
    async with aiohttp.ClientSession() as http:
        yield http


async def _cache(cache: Caller, path: str) -> str:
    """Request a picture until Varnish has it, and return its ETag."""

    async def etag_of_a_hit() -> Any:
        async with cache.request("GET", path) as response:
            await response.read()
            is_hit = (response.status, response.headers.get("X-Cache")) == (200, "HIT")
            return is_hit and response.headers["ETag"]

    return str(await until(etag_of_a_hit))


async def _upload(operator: Caller) -> str:
    status, body = await operator.upload(CAT)
    assert status == 202, body
    return str(body["id"])


async def _job_reaches(operator: Caller, job_id: int, field: str) -> Any:
    """Return the job once its *field* has a value."""

    async def reached() -> Any:
        job = await operator.json(f"/jobs/{job_id}")
        return job[field] and job

    return await until(reached, within_s=900)


@pytest.mark.parametrize(
    ("uploads", "photos"),
    [(10, 800), pytest.param(1000, 10_000, marks=[pytest.mark.long, pytest.mark.timeout(1800)])],
)
async def test_hiding_waits_for_no_worker(
    fleet: Fleet,
    database: Database,
    http: aiohttp.ClientSession,
    tmp_path: Path,
    uploads: int,
    photos: int,
) -> None:
    port, purge_port = next(own_ports()), next(own_ports())
    purges = {"PHOTO_PURGE_URLS": f"http://127.0.0.1:{purge_port}"}
    first, second, workers = await asyncio.gather(
        fleet.start_api("api,notify", environment=purges),
        fleet.start_api(environment=purges),
        fleet.start("resize,watermark"),
    )
    operator = Caller(http, second.url, OPERATOR)
    visitors = [Caller(http, api.url) for api in (first, second)]
    cache = Caller(http, f"http://127.0.0.1:{port}")
    fleet.http.headers.update(operator.headers)
    hidden, kept = await _upload(operator), await _upload(operator)
    await fleet.outcomes(first, [hidden, kept])
    paths = [f"/photos/{hidden}/{name}" for name in PICTURES]

    api_port = URL(first.url).port or 0
    async with running_varnish(
        tmp_path / "varnish", api_port=api_port, port=port, purge_port=purge_port
    ):
        etags = {path: await _cache(cache, path) for path in paths}
        await workers.terminate()
        waiting = [await _upload(operator) for _ in range(uploads)]
        for visitor in visitors:  # whatever a process remembers, it has it now
            assert {await visitor.status(path) for path in paths} == {200}

        await operator.json(f"/photos/{hidden}", "PATCH", json={"private": True})

        for visitor in visitors:
            for path, etag in etags.items():
                assert await visitor.status(path) == 403, path
                assert await visitor.status(path, headers={"If-None-Match": etag}) == 403, path
            for name in UNMADE:
                assert await visitor.status(f"/photos/{hidden}/{name}") == 403, name
            assert await visitor.status(f"/photos/{kept}/160") == 200

        async def varnish_refuses_all() -> bool:
            return {await cache.status(path) for path in paths} == {403}

        await until(varnish_refuses_all)

        await _cache(cache, kept_path := f"/photos/{kept}/160")
        await fill(database, photos, rare=1)
        # These pretend to be at work, so `reconcile` would take the waiting uploads for lost.
        await database["photos"].delete_many({"status": "processing"})
        await _hide_all_despite_a_kill(fleet, operator, database, purges)
        assert [await visitor.status(kept_path) for visitor in visitors] == [403, 403]

        async def varnish_refuses_it() -> bool:
            return await cache.status(kept_path) == 403

        await until(varnish_refuses_it, within_s=300)

    last = await operator.json(f"/photos/{waiting[-1]}")
    assert (last["status"], last["private"]) == ("queued", True)


async def _hide_all_despite_a_kill(
    fleet: Fleet, operator: Caller, database: Database, environment: dict[str, str]
) -> None:
    existing = {"status": {"$ne": "deleted"}}
    public = {**existing, "private": {"$ne": True}}
    total = await database["photos"].count_documents(existing)
    job = await operator.start_job("hide", {})
    doomed = await fleet.start("reconcile", environment=environment, ready=False)
    await _job_reaches(operator, job["id"], "done")
    doomed.kill()
    await doomed.process.wait()
    assert await database["photos"].count_documents(public), "the kill came too late"

    await fleet.start("reconcile", environment=environment)
    job = await _job_reaches(operator, job["id"], "finished_at")
    assert (job["state"], job["failed"], job["done"] + job["skipped"]) == ("done", 0, total)
    assert await database["photos"].count_documents(public) == 0
