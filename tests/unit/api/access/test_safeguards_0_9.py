"""The rules that PHOTO_SAFEGUARDS=0.9 adds, and that a site with `true` keeps its behaviour."""

import asyncio
import builtins
import sys
from base64 import b64encode
from dataclasses import replace

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys.keys import Keyring, parse_keys
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.search.photo_choice import choose_ids
from photo_pipeline.cli import jobs as commands
from photo_pipeline.errors import InvalidRequestError, SettingsError
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.settings import read_settings
from photo_pipeline.storage.mongo.access.resumable_uploads import MongoResumableUploads
from photo_pipeline.tools.check.finding import Severity
from photo_pipeline.tools.check.public_site import check_safeguards
from support.api import PHOTO, api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import make_photo

pytestmark = pytest.mark.mongodb

PRESETS = """
[default]
[avatar]
resize.sizes = [256]
[document]
serve = "signed"
[contract]
serve = "signed"
on_demand = false
[proof]
watermark.unmarked = "withheld"
"""
TUS = {"Tus-Resumable": "1.0.0"}
FIRST_CHUNK = TUS | {"Upload-Offset": "0", "Content-Type": "application/offset+octet-stream"}
only_0_9 = pytest.mark.parametrize("setting", ["0.9"])


@pytest.fixture(params=["0.9", "true"])
def setting(request) -> str:
    return request.param


@pytest.fixture
def has_rule(setting) -> bool:
    return setting == "0.9"


@pytest.fixture
def app(world, setting, tmp_path):
    file = tmp_path / "presets.toml"
    file.write_text(PRESETS)
    variables = {"PHOTO_SIGNING_SECRETS": "s" * 32, "PHOTO_PRESETS_FILE": str(file)}
    settings = read_settings(variables | {"PHOTO_SAFEGUARDS": setting})
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    app = api_over(world, access=access, settings=settings, plans=read_plans(settings))
    resumable_uploads = MongoResumableUploads(world.photos.database)
    stores = replace(app[SERVICES].all_stores, resumable_uploads=resumable_uploads)
    app[SERVICES] = replace(app[SERVICES], all_stores=stores)
    return app


@pytest.fixture
async def key(app):
    async with (
        TestServer(app) as server,
        aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http,
    ):
        yield Caller(http, str(server.make_url("")), OPERATOR)


@pytest.fixture
async def photo(world):
    photo = make_photo(owner="ada")
    await world.blobs.write(photo.original, b"photo")
    await world.accept(photo)
    await world.run()
    return photo


@pytest.mark.parametrize(
    ("text", "value"),
    [
        *((text, True) for text in ("true", "1", "On", "yes", "0.8")),
        *((text, False) for text in ("false", "0", "off", "")),
        ("0.9", "0.9"),
        (" 0.9\r", "0.9"),
    ],
)
def test_setting_is_a_boolean_or_a_release(text, value) -> None:
    assert read_settings({"PHOTO_SAFEGUARDS": text}).access.safeguards == value


@pytest.mark.parametrize("text", ["0.7", "0.10", "1.0", "0,9", "latest"])
def test_unknown_release_is_refused(text) -> None:
    with pytest.raises(SettingsError, match=r"^PHOTO_SAFEGUARDS: must be 0\.9, 0\.8 .* or false$"):
        read_settings({"PHOTO_SAFEGUARDS": text})


async def test_check_recommends_the_newer_rules_without_a_warning(setting, has_rule) -> None:
    finding = await check_safeguards(read_settings({"PHOTO_SAFEGUARDS": setting}).access)

    assert finding.verdict is Severity.OK
    assert ("PHOTO_SAFEGUARDS=0.9" in finding.text) is not has_rule


@pytest.mark.parametrize("job", [{"action": "reprocess", "to": "web"}, {"action": "read_metadata"}])
async def test_job_for_all_photos_needs_a_confirmation(key, photo, has_rule, job) -> None:
    body = job | {"photos": {}}

    response = await key.json("/jobs", "POST", 400 if has_rule else 202, json=body)

    if has_rule:
        assert '"state": "paused"' in response["detail"]
        assert (await key.json("/jobs"))["items"] == []
    assert (await key.json("/jobs", "POST", 202, json=body | {"state": "paused"}))["total"] == 1
    await key.json("/jobs", "POST", 202, json=job | {"photos": {"owner": "ada"}})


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


async def run_command(command, key, monkeypatch, **options) -> int:
    """Run a command up to the start of its job, which no role would finish."""
    monkeypatch.setenv("PHOTO_API_KEY", key.secret)
    monkeypatch.setattr("photo_pipeline.tools.client.jobs._show_until_finished", lambda *_, **__: 0)
    return await asyncio.to_thread(command, url=key.url, **options)


async def job_states(key) -> list[str]:
    return [job["state"] for job in (await key.json("/jobs"))["items"]]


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


async def ban(key, max_per_day=0) -> None:
    await key.json("/owners/ada", "PUT", json={"max_per_day": max_per_day})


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


async def is_private(key, photo_id: str) -> bool:
    return (await key.json(f"/status/{photo_id}"))["private"]


async def begin_tus(caller, status=201, **fields) -> aiohttp.ClientResponse:
    pairs = (f"{name} {b64encode(value.encode()).decode()}" for name, value in fields.items())
    headers = TUS | {"Upload-Length": str(len(PHOTO)), "Upload-Metadata": ",".join(pairs)}
    async with caller.request("POST", "/tus/", headers=headers) as response:
        assert response.status == status, await response.text()
        return response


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
