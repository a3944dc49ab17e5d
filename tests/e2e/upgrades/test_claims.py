"""Release 0.6.0 knows no claims. No undo publishes too much beside it, or after a rollback."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from photo_pipeline.storage.mongo.client import Database
from released.releases import source_of
from support import manual
from support.backups import PRESETS, SIGNING_SECRET, Library
from support.mongosh import run_mongosh
from support.owners import KEYS, OPERATOR, Caller
from support.servers.commands import NO_UNDERSTANDING
from support.servers.processes import Fleet, Space
from support.waiting import until

pytestmark = pytest.mark.usefixtures("photos_in_files")

ROLLBACK = manual.section(manual.page("operations/upgrade"), "Roll back")
(FORGET_CLAIMS,) = manual.blocks("js", ROLLBACK)


@pytest.fixture
def space(space: Space, tmp_path: Path) -> Space:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    settings = {
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_SIGNING_SECRETS": SIGNING_SECRET,
        "PHOTO_TRASH_S": "7d",
        **NO_UNDERSTANDING,
    }
    return replace(space, environment={**space.environment, **settings})


@pytest.fixture
async def library() -> AsyncIterator[Library]:
    async with aiohttp.ClientSession() as http:
        yield Library(Caller(http, "", OPERATOR), {})


async def create_job(library: Library, action: str, **terms: str) -> str:
    body = {"action": action, "photos": terms}
    return (await library.api.json("/jobs", "POST", 202, json=body))["id"]


async def finished(library: Library, job_id: str) -> dict[str, Any]:
    async def ended() -> Any:
        job = await library.api.json(f"/jobs/{job_id}")
        return job["finished_at"] and job

    return await until(ended)


async def run_job(library: Library, action: str, **terms: str) -> dict[str, Any]:
    return await finished(library, await create_job(library, action, **terms))


async def public(library: Library) -> set[str]:
    visitor = replace(library.api, secret="")
    ids = library.ids
    return {name for name in ids if await visitor.status(f"/photos/{ids[name]}/160") == 200}


async def test_claims_hold_beside_the_released_processes(
    fleet: Fleet, library: Library, database: Database, tmp_path: Path
) -> None:
    released = source_of("1336cac", tmp_path / "released")
    new_api, old_api, old_reconcile = await asyncio.gather(
        fleet.start_api("api,resize"),
        fleet.start_api(source=released),
        fleet.start("reconcile", source=released),
    )
    new, old = library.at(new_api.url), library.at(old_api.url)
    old_owner = replace(old, api=await old.api.token("ada"))
    await new.upload("public", "draft", "hidden again", "hidden by a key", owner="ada")
    await new.upload("banned", "deleted again", owner="bob")
    await old_owner.change("draft", private=True)
    ban = await run_job(old, "delete", owner="bob")
    await old_reconcile.terminate()

    new_reconcile = await fleet.start("reconcile")
    hiding = await run_job(new, "hide", owner="ada")
    await old.remove("/photos/{deleted again}")
    second_ban = await run_job(new, "delete", owner="bob")
    await old.change("hidden again", private=False)
    await old_owner.change("hidden again", private=True)
    await new.change("hidden by a key", private=True)
    assert await public(old) == set()
    assert (await old.api.json("/jobs"))["items"]
    await new_reconcile.terminate()

    old_reconcile = await fleet.start("reconcile", source=released)
    undo = await create_job(new, "unhide", hidden_by_job=hiding["id"])
    await run_job(old, "hide", owner="bob")  # a later job, so the process has seen the undo
    assert await public(old) == set()
    await old_reconcile.terminate()

    await fleet.start("reconcile")
    assert (await finished(new, undo))["kept_by"] == {"owner": 2, "key": 1}
    # A job repeats no job of an earlier release, so each needs its own undo.
    assert (await run_job(new, "restore", deleted_by_job=ban["id"]))["kept"] == 2
    last_undo = await run_job(new, "restore", deleted_by_job=second_ban["id"])
    assert last_undo["kept_by"] == {"key": 1}
    await old.change("banned", private=False)
    await old_owner.change("draft", private=False)
    assert await public(old) == await public(new) == {"public", "banned", "draft"}

    hiding = await run_job(new, "hide", owner="ada")
    await old.change("public", private=True)  # after a rollback
    await run_mongosh(database, FORGET_CLAIMS)
    assert (await run_job(new, "unhide", hidden_by_job=hiding["id"]))["total"] == 0
    assert await public(new) == {"banned"}
