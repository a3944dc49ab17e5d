"""The rules that PHOTO_SAFEGUARDS=0.9 adds, and that a site with `true` keeps its behaviour."""

import asyncio
import builtins
import sys

import pytest

from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.search.photo_choice import choose_ids
from photo_pipeline.cli import jobs as commands
from photo_pipeline.errors import InvalidRequestError, SettingsError
from support.api import PHOTO
from support.fakes.safeguards import (  # noqa: F401
    FIRST_CHUNK,
    ban,
    begin_tus,
    is_private,
    job_states,
    operator,
    photo_of_ada,
    run_command,
    safeguarded_app,
)

pytestmark = pytest.mark.mongodb

only_0_9 = pytest.mark.parametrize("setting", ["0.9"])


@pytest.fixture(params=["0.10", "0.9", "true"])
def setting(request) -> str:
    return request.param


@pytest.fixture
def has_rule(setting) -> bool:
    return setting != "true"


@pytest.mark.parametrize("job", [{"action": "reprocess", "to": "web"}, {"action": "read_metadata"}])
async def test_job_for_all_photos_needs_a_confirmation(key, photo, has_rule, job) -> None:
    body = job | {"photos": {}}

    response = await key.json("/jobs", "POST", 400 if has_rule else 202, json=body)

    if has_rule:
        assert '"state": "paused"' in response["detail"]
        assert (await key.json("/jobs"))["items"] == []
    assert (await key.json("/jobs", "POST", 202, json=body | {"state": "paused"}))["total"] == 1
    await key.json("/jobs", "POST", 202, json=job | {"photos": {"preset": "default"}})


async def test_selection_refuses_all_photos_unless_its_caller_confirms(app) -> None:
    with pytest.raises(InvalidRequestError, match="without terms"):
        await choose_ids({}, app[SERVICES])


@pytest.mark.parametrize(("path", "accepted"), [("/photos/download", 200), ("/downloads", 201)])
async def test_only_a_key_confirms_a_download_of_all(key, photo, has_rule, path, accepted) -> None:
    everything = {"photos": {}}

    async with key.request("POST", path, json=everything) as response:
        assert response.status == (400 if has_rule else accepted)
        if has_rule:
            assert '"all": true' in (await response.json())["detail"]

    assert await key.status(path, "POST", json=everything | {"all": True}) == accepted
    assert await key.status(path, "POST", json={"photos": {"owner": "ada"}}) == accepted
    for browser in (await key.token("ada"), await key.session()):
        assert await browser.status(path, "POST", json=everything) == accepted


async def test_script_needs_yes_for_another_preset(key, photo, has_rule, monkeypatch) -> None:
    monkeypatch.setattr(sys.stdin, "isatty", lambda: False)
    if has_rule:
        with pytest.raises(SettingsError, match="--yes is required"):
            await run_command(commands.reprocess, key, monkeypatch, to="web")
        assert await job_states(key) == []

    await run_command(commands.reprocess, key, monkeypatch, to="web", yes=has_rule)
    await run_command(commands.reprocess, key, monkeypatch)
    await run_command(commands.read_metadata, key, monkeypatch)

    assert await job_states(key) == ["running"] * 3


@only_0_9
@pytest.mark.parametrize(("reply", "state"), [("y", "running"), ("n", "stopped")])
async def test_command_asks_for_another_preset(key, photo, monkeypatch, capsys, reply, state):
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
    monkeypatch.setattr(builtins, "input", lambda: reply)

    await run_command(commands.reprocess, key, monkeypatch, to="web")

    assert "reprocess 1 photo? They all get the preset web." in capsys.readouterr().err
    assert await job_states(key) == [state]


async def test_new_token_of_a_banned_owner_only_reads(key, photo, has_rule) -> None:
    await ban(key)
    token = await key.token("ada")
    path = f"/photos/{photo.id}"

    for caller in (token, await token.session()):
        assert await caller.status(path) == 200
        edit = await caller.json(path, "PATCH", 403 if has_rule else 200, json={"private": False})
        assert ("banned" in edit.get("detail", "")) is has_rule
    assert (await token.upload(PHOTO))[0] == (403 if has_rule else 429)
    assert (await token.status(f"{path}?erase=true", "DELETE") == 403) is has_rule


@only_0_9
async def test_ban_restricts_only_its_owner_and_ends_when_lifted(key, photo) -> None:
    await ban(key)
    token = await key.token("ada")
    assert (await (await key.token("bob")).upload(PHOTO))[0] == 202

    await ban(key, max_per_day=5)

    assert (await token.upload(PHOTO))[0] == 202


@only_0_9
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


async def test_upload_for_a_banned_owner_is_private(key, has_rule) -> None:
    await ban(key)

    _, accepted = await key.upload(PHOTO, owner="ada", private="false", key="first")
    _, other = await key.upload(PHOTO, owner="bob")

    assert await is_private(key, accepted["id"]) is has_rule
    assert ("banned" in str(accepted.get("ignored"))) is has_rule
    assert not await is_private(key, other["id"])
    await ban(key, max_per_day=None)
    _, repeated = await key.upload(PHOTO, owner="ada", private="false", key="first")
    assert repeated["id"] == accepted["id"]
    token = await key.token("ada")
    await token.json(f"/photos/{accepted['id']}", "PATCH", json={"private": False})
    assert await is_private(key, accepted["id"]) is has_rule


async def test_resumable_upload_for_a_banned_owner_is_private(key, has_rule) -> None:
    await ban(key)
    begun = await begin_tus(key, owner="ada")

    await key.status(begun.headers["Location"], "PATCH", headers=FIRST_CHUNK, data=PHOTO)

    assert [each["private"] for each in (await key.json("/photos"))["items"]] == [has_rule]


@pytest.mark.parametrize("named", ["document", "Document", "proof"])
@pytest.mark.parametrize("idempotency_key", ["", "first"])
async def test_upload_that_names_a_more_private_preset_is_refused(
    world, key, has_rule, named, idempotency_key
) -> None:
    token = await key.token("ada", preset="default")

    status, response = await token.upload(PHOTO, preset=named, key=idempotency_key)

    assert status == (403 if has_rule else 202)
    if has_rule:
        assert response["code"] == "preset_not_allowed"
        assert f"created with the preset {named.lower()}" in response["detail"]
        assert not world.blobs.data


@only_0_9
async def test_private_false_of_the_token_does_not_excuse_the_preset(key) -> None:
    token = await key.token("ada", preset="default", private=False)

    assert (await token.upload(PHOTO, preset="document", private="true"))[0] == 403


@only_0_9
async def test_harmless_preset_is_only_ignored(key) -> None:
    for fixed, fields in [
        ({"preset": "default"}, {"preset": "avatar"}),
        ({"preset": "default"}, {"preset": "unknown"}),
        ({"preset": "default"}, {"preset": "document", "private": "true"}),
        ({"preset": "default", "private": True}, {"preset": "document"}),
        ({"preset": "document"}, {"preset": "default"}),
        ({"preset": "document"}, {"preset": "contract"}),
    ]:
        token = await key.token("ada", **fixed)

        status, response = await token.upload(PHOTO, **fields)

        assert status == 202, response
        assert [each["field"] for each in response["ignored"]] == ["preset"]
        assert (await key.json(f"/status/{response['id']}"))["preset"] == fixed["preset"]


@only_0_9
async def test_more_private_preset_is_refused_at_both_ends_of_tus(world, key) -> None:
    usual = await key.token("ada", preset="default")
    await begin_tus(usual, 403, preset="document")

    begun = await begin_tus(await key.token("ada", preset="document"), preset="document")
    path = begun.headers["Location"]
    problem = await usual.json(path, "PATCH", 403, headers=FIRST_CHUNK, data=PHOTO)

    assert problem["code"] == "preset_not_allowed"
    assert (await key.json("/photos"))["items"] == []
