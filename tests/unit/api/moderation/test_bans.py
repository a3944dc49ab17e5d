"""A banned owner can only read, and nobody publishes their photos by mistake.

``test_restriction_table.py`` tries these rules against all other operations.
"""

import asyncio

import pytest

from support.api import PHOTO
from support.fakes.keyed_api import (  # noqa: F401
    FIRST_CHUNK,
    ban,
    begin_tus,
    finished,
    keyed_app,
    operator,
    photo_of_ada,
)

pytestmark = pytest.mark.mongodb


async def is_private(key, photo_id: str) -> bool:
    return (await key.json(f"/status/{photo_id}"))["private"]


async def test_only_a_ban_revokes_tokens(key) -> None:
    tokens = {owner: await key.token(owner) for owner in ("ada", "bob", "eve")}
    for owner, limit in (("ada", 0), ("bob", 1), ("eve", None)):
        await key.json(f"/owners/{owner}", "PUT", json={"max_per_day": limit})

    revoked = [owner for owner in tokens if await tokens[owner].status("/photos") == 401]
    assert revoked == ["ada"]


async def test_new_token_of_a_banned_owner_only_reads(key, photo) -> None:
    await ban(key)
    token = await key.token("ada")
    path = f"/photos/{photo.id}"

    for caller in (token, await token.session()):
        assert await caller.status(path) == 200
        edit = await caller.json(path, "PATCH", 403, json={"private": False})
        assert "banned" in edit.get("detail", "")
    assert (await token.upload(PHOTO))[0] == 403
    assert await token.status(f"{path}?erase=true", "DELETE") == 403


async def test_ban_restricts_only_its_owner_and_ends_when_lifted(key, photo) -> None:
    await ban(key)
    token = await key.token("ada")
    assert (await (await key.token("bob")).upload(PHOTO))[0] == 202

    await ban(key, max_per_day=5)

    assert (await token.upload(PHOTO))[0] == 202


async def test_job_after_a_ban_includes_an_upload_that_was_being_stored(world, key, monkeypatch):
    is_inserting = asyncio.Event()
    may_insert = asyncio.Event()
    insert = world.photos.insert
    busy = world.owners.busy

    async def slow_insert(photo):
        is_inserting.set()
        await may_insert.wait()
        return await insert(photo)

    async def release_when_asked(owner):
        is_busy = await busy(owner)
        may_insert.set()
        return is_busy

    monkeypatch.setattr(world.photos, "insert", slow_insert)
    monkeypatch.setattr(world.owners, "busy", release_when_asked)
    upload = asyncio.create_task(key.upload(PHOTO, owner="ada"))
    await is_inserting.wait()

    await ban(key)
    job = await key.json("/jobs", "POST", 202, json={"action": "hide", "photos": {"owner": "ada"}})

    may_insert.set()
    assert (await upload)[0] == 202
    assert job["total"] == 1


async def test_upload_for_a_banned_owner_is_private(key) -> None:
    await ban(key)

    _, accepted = await key.upload(PHOTO, owner="ada", private="false", key="first")
    _, other = await key.upload(PHOTO, owner="bob")

    assert await is_private(key, accepted["id"])
    assert "banned" in str(accepted.get("ignored"))
    assert not await is_private(key, other["id"])
    await ban(key, max_per_day=None)
    _, repeated = await key.upload(PHOTO, owner="ada", private="false", key="first")
    assert repeated["id"] == accepted["id"]
    token = await key.token("ada")
    await token.json(f"/photos/{accepted['id']}", "PATCH", json={"private": False})
    assert await is_private(key, accepted["id"])


async def test_resumable_upload_for_a_banned_owner_is_private(key) -> None:
    await ban(key)
    begun = await begin_tus(key, owner="ada")

    await key.status(begun.headers["Location"], "PATCH", headers=FIRST_CHUNK, data=PHOTO)

    assert [each["private"] for each in (await key.json("/photos"))["items"]] == [True]


async def test_key_publishes_nothing_of_a_banned_owner(key):
    await ban(key)
    _, draft = await key.upload(PHOTO, owner="ada", private="true")
    path = f"/photos/{draft['id']}"

    async with key.request("PATCH", path, json={"private": False, "caption": "Sold"}) as response:
        saved = await response.json()

    assert (saved["private"], saved["caption"]) == (True, "Sold")
    assert response.headers.get("Ignored-Parameters") == "private"
    await ban(key, max_per_day=None)
    await key.json(path, "PATCH", json={"private": False})
    assert not await is_private(key, draft["id"])


async def test_transfer_to_a_banned_owner_does_not_publish(world, key):
    await ban(key)
    draft = await finished(world, private=True, owner="bob")

    await key.json(f"/photos/{draft.id}", "PATCH", json={"owner": "ada", "private": False})

    assert await is_private(key, draft.id)
