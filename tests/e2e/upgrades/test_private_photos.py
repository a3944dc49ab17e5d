"""Release 0.5.0 publishes nothing that this one withholds: beside it, and after a rollback.

It knows no private photos.
"""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from photo_pipeline.client import Client
from photo_pipeline.storage.mongo.client import Database
from released.releases import source_of
from support import manual
from support.backups import SIGNING_SECRET, Library
from support.mongosh import run_mongosh
from support.owners import KEYS, OPERATOR, Caller
from support.servers.commands import NO_UNDERSTANDING, run_command
from support.servers.processes import Fleet, RoleProcess, Space
from support.tus import CAT, TusClient
from support.waiting import until

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("photos_in_files")]

DOWN = Path(__file__).with_name("to_0_5_0.js").read_text()
(UP,) = manual.blocks("js", manual.section(manual.page("operations/upgrade-older"), "From 0.5.0"))
ROLES = "api,resize,watermark,reconcile"
PRESETS = """
[default]
resize.sizes = [160]
watermark.renditions = ["160"]
detect = false

[other]
resize = { sizes = [160], quality = 70 }
watermark.renditions = ["160"]
detect = false
"""
PICTURES = ("160", "160-watermarked", "w96", "w96-1x1")
ROTATE = {"rotate": 180}
PRIVATE = {"private": "true"}
HIDDEN_IN_TRASH = ("restored by 0.5.0", "left in the trash")


@pytest.fixture
def space(space: Space, tmp_path: Path) -> Space:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    settings = {
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_TRASH_S": "7d",
        **NO_UNDERSTANDING,
    }
    return replace(space, environment={**space.environment, **settings})


@pytest.fixture(scope="module")
def released(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return source_of("a18915e", tmp_path_factory.mktemp("released"))


@pytest.fixture
async def library() -> AsyncIterator[Library]:
    """Yield a library whose client does not expect today's fields in a response."""
    async with aiohttp.ClientSession() as http:
        yield Library(Caller(http, "", OPERATOR), {})


async def _public(library: Library) -> set[str]:
    """Return the photos of which a visitor gets a picture; the others must refuse each one."""
    visitor = replace(library.api, secret="")
    public = set()
    for name, photo_id in library.ids.items():
        statuses = {await visitor.status(f"/photos/{photo_id}/{each}") for each in PICTURES}
        if 200 in statuses:
            public.add(name)
        else:
            assert statuses == {403}, name
    return public


async def _as_owner(library: Library) -> Library:
    return replace(library, api=await library.api.token("ada"))


async def _run_job(library: Library, action: str, **fields: Any) -> str:
    job = await library.api.json("/jobs", "POST", 202, json={"action": action, **fields})

    async def ended() -> Any:
        current = await library.api.json(f"/jobs/{job['id']}")
        return current["finished_at"] and current

    result = await until(ended)
    assert (result["state"], result["failed"]) == ("done", 0)
    assert result["done"]
    return job["id"]


async def _begin_replacement(library: Library, name: str) -> None:
    await Client(library.api.url, OPERATOR).replace(library.ids[name], CAT, name="cat.jpg")


async def _hide_in_trash(library: Library, *names: str) -> None:
    for name in names:
        await library.api.json(f"/photos/{library.ids[name]}", "DELETE", 202)
        await library.change(name, private=True)


async def _stop(*processes: RoleProcess) -> None:
    await asyncio.gather(*(process.terminate() for process in processes))


@pytest.mark.parametrize("old_workers", [False, True], ids=["new-workers", "old-workers"])
async def test_released_api_serves_no_private_photo(
    fleet: Fleet, library: Library, released: Path, old_workers: bool
) -> None:
    signing = {"PHOTO_SIGNING_SECRETS": SIGNING_SECRET}
    new_roles, old_roles = ROLES, "api"
    if old_workers:
        new_roles, old_roles = "api,reconcile", "api,resize,watermark"
    new_api, old_api = await asyncio.gather(
        fleet.start_api(new_roles, environment=signing),
        fleet.start_api(old_roles, source=released, environment=signing),
    )
    new, old = library.at(new_api.url), library.at(old_api.url)
    await new.upload("public", "hidden", "hidden by a job", "published")
    await new.upload("draft", "reprocessed", "edited", "replaced", owner="ada", **PRIVATE)
    assert await _public(old) == {"public", "hidden", "hidden by a job", "published"}

    await new.change("hidden", private=True)
    await _run_job(new, "hide", photos={"ids": [new.ids["hidden by a job"], new.ids["published"]]})
    await new.change("published", private=False)
    await new.reprocess("reprocessed", "other")
    await new.change("edited", edit=ROTATE)
    await new.replace("replaced", 200)
    assert (await new.status("replaced"))["width"] == 200
    assert await _public(old) == {"public", "published"}

    await old.change("hidden", owner="grace")
    await old.remove("/photos/{hidden by a job}")
    await old.restore("hidden by a job")
    owner = await _as_owner(old)
    await owner.change("draft", edit=ROTATE)
    await owner.replace("edited", 200)
    assert await _public(old) == await _public(new) == {"public", "published"}
    signed_url = (await new.status("draft"))["renditions"][0]["url"]
    assert await replace(old.api, secret="").status(signed_url) == 200

    # The upgrade page demands a pause because of the following.
    assert await old.api.status("/jobs") == 500
    assert await old.api.status("/photos?public=true") == 400
    assert await old.api.status("/photos?deleted_by_job=1") == 400
    await old.upload("ignored", **PRIVATE)
    await old.reprocess("reprocessed", "default")
    assert await _public(old) == {"public", "published", "ignored", "reprocessed"}
    assert await _public(new) == {"public", "published", "ignored"}
    await new.change("draft", private=False)
    assert "draft" not in await _public(new)
    await new.reprocess("draft", "default")
    assert "draft" in await _public(new)


async def test_rollback_publishes_no_private_photo(
    fleet: Fleet, space: Space, database: Database, library: Library, released: Path
) -> None:
    new_api, workers, old_api = await asyncio.gather(
        fleet.start_api("api,reconcile"),
        fleet.start("resize,watermark"),
        fleet.start_api(source=released),
    )
    new, old = library.at(new_api.url), library.at(old_api.url)
    await new.upload("public", "hidden", "published", *HIDDEN_IN_TRASH, owner="ada")
    drafts = ("draft", "unmasked", "trashed", "interrupted", "edited", "replaced")
    await new.upload(*drafts, owner="ada", **PRIVATE)
    await _run_job(new, "hide", photos={"ids": [new.ids["hidden"], new.ids["published"]]})
    await _run_job(new, "unhide", photos={"ids": [new.ids["published"]]})
    await old.reprocess("unmasked", "default")  # a mistake while both releases ran
    await _stop(workers)
    await _begin_replacement(new, "interrupted")
    for name in ("trashed", "interrupted"):
        await new.remove(f"/photos/{{{name}}}")
    await _hide_in_trash(new, *HIDDEN_IN_TRASH)
    left_in_trash = new.ids.pop("left in the trash")
    plain_token = await new.api.token("ada")
    private_token = await new.api.token("ada", private=True)
    upload_url = await new.api.json("/uploads", "POST", 201, json={"private": True})
    resumable = await TusClient(new.api).create(len(CAT), CAT[:1000], filename="a.jpg", **PRIVATE)
    plain_resumable = await TusClient(new.api).create(len(CAT), CAT[:1000], filename="b.jpg")

    await _stop(new_api, old_api)
    await run_mongosh(database, DOWN)
    await run_mongosh(database, DOWN, is_repeat=True)
    old_api = await fleet.start_api(ROLES, source=released)
    old = library.at(old_api.url)

    assert (await old.api.json("/jobs"))["items"] == []
    assert (await replace(private_token, url=old_api.url).upload(CAT))[0] == 401
    assert await replace(plain_token, url=old_api.url).status("/photos") == 200
    assert (await replace(old.api, secret="").upload(CAT, path=upload_url["url"]))[0] == 404
    assert (await TusClient(old.api).patch(resumable, 1000, CAT[1000:])).status == 404
    response = await TusClient(old.api).patch(plain_resumable, 1000, CAT[1000:])
    old.ids["resumed"] = response.headers["Photo-Id"]
    await _use_released_api(old)
    public = {"public", "published", "resumed"}
    assert await _public(old) == public
    listed = await old.api.json("/photos?preset=private-photo")
    private = ("hidden", "restored by 0.5.0", *drafts)
    assert {item["id"] for item in listed["items"]} == {old.ids[name] for name in private}
    await old.reprocess("hidden", "other")
    assert await _public(old) == {*public, "hidden"}

    await _stop(old_api)
    await run_mongosh(database, UP)
    new = library.at((await fleet.start_api(ROLES)).url)
    new.ids["left in the trash"] = left_in_trash
    await new.restore("left in the trash")
    assert await _public(new) == public
    presets = {(await new.status(name))["preset"] for name in (*drafts, *HIDDEN_IN_TRASH)}
    assert presets == {"default"}
    await _run_job(new, "unhide", photos={})
    assert await _public(new) == set(new.ids)
    verified = await run_command("verify", environment=space.environment)
    assert verified.status == 0, verified


async def _use_released_api(old: Library) -> None:
    """Do with a key all that gives a photo the current version of its preset."""
    for name in ("trashed", "interrupted", "restored by 0.5.0"):
        await old.restore(name)
    assert (await old.status("interrupted"))["replacement"]["status"] == "done"
    await old.status("resumed")
    assert await _public(old) == {"public", "published", "resumed"}
    await old.change("edited", edit=ROTATE)
    await old.replace("replaced", 200)
    await old.api.json(f"/photos/{old.ids['draft']}/reprocess", "POST", 202)
    await old.status("draft")
    await _run_job(old, "reprocess", photos={})
