"""A key with preset=* uses the site's own presets, and each of its tokens has one of them."""

from base64 import b64encode
from dataclasses import replace

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES
from photo_pipeline.roles import presets_reload
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.roles.presets_reload import following_presets_file
from photo_pipeline.runtime.settings import read_settings
from support.api import PHOTO, api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.waiting import until

pytestmark = pytest.mark.mongodb

WEBSITE = "photo_website"
PRESETS = '["*"]\nwatermark = false\n[avatar]\nresize.sizes = [256]\n'


@pytest.fixture
def settings(tmp_path):
    (tmp_path / "presets.toml").write_text(PRESETS)
    return read_settings({"PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml")})


@pytest.fixture
def app(world, settings):
    website = key_line("website", Scope, WEBSITE, KeyLimits(preset="*"))
    keyring = Keyring(parse_keys(f"{KEYS}\n{website}"))
    access = AccessControl(sessions=FakeSessions(), keyring=keyring)
    return api_over(world, access=access, settings=settings, plans=read_plans(settings))


@pytest.fixture
async def key(app):
    async with (
        TestServer(app) as server,
        aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http,
    ):
        yield Caller(http, str(server.make_url("")), WEBSITE)


async def listed(caller) -> dict[str, bool]:
    return {each["name"]: each["default"] for each in (await caller.json("/presets"))["presets"]}


async def preset_of_upload(key, sender, **fields) -> str:
    status, accepted = await sender.upload(PHOTO, **fields)
    assert status == 202, accepted
    return (await key.json(f"/status/{accepted['id']}"))["preset"]


async def test_key_lists_and_uses_the_own_presets(key) -> None:
    for caller in (key, await key.session()):
        assert await listed(caller) == {"avatar": False, "default": True}
        assert await preset_of_upload(key, caller) == "default"
        assert await preset_of_upload(key, caller, preset="Avatar") == "avatar"


async def test_built_in_preset_is_refused_on_every_way(key) -> None:
    metadata = f"preset {b64encode(b'web').decode()}"
    tus = {"Tus-Resumable": "1.0.0", "Upload-Length": "9", "Upload-Metadata": metadata}
    token = {"owner": "ada", "scopes": ["upload"], "preset": "web"}

    problems = [
        (await key.upload(PHOTO, preset="web"))[1],
        await key.json("/tus/", "POST", 403, headers=tus),
        await key.json("/uploads", "POST", 403, json={"preset": "web"}),
        await key.json("/tokens", "POST", 403, json=token),
    ]

    for problem in problems:
        assert problem["code"] == "preset_not_allowed"
        assert problem["detail"].endswith("own presets: avatar, default")


@pytest.mark.parametrize(
    ("fields", "preset", "other"),
    [({}, "default", "avatar"), ({"preset": "avatar"}, "avatar", "default")],
)
async def test_token_and_upload_url_have_one_preset(key, fields, preset, other) -> None:
    token = await key.token("ada", **fields)
    url = (await key.json("/uploads", "POST", 201, json=fields))["url"]
    anybody = replace(key, secret="")

    assert await listed(token) == {preset: True}
    assert await preset_of_upload(key, token) == preset
    assert (await token.upload(PHOTO, preset=other))[0] == 403
    assert (await anybody.upload(PHOTO, path=url, preset=other))[0] == 400
    assert await preset_of_upload(key, anybody, path=url) == preset


@pytest.mark.parametrize(("preset", "status"), [("avatar", 202), ("web", 403)])
async def test_key_replaces_only_photos_of_own_presets(world, key, preset, status) -> None:
    _, accepted = await replace(key, secret=OPERATOR).upload(PHOTO, preset=preset)
    await world.photos.database["photos"].update_many({}, {"$set": {"status": "done"}})
    form = aiohttp.FormData()
    form.add_field("file", PHOTO + b" ", filename="new.jpg")

    await key.json(f"/photos/{accepted['id']}/original", "PUT", status, data=form)


async def test_owners_edit_gets_a_new_shared_line(world, app, key, settings) -> None:
    token = await key.token("ada", preset="avatar")
    _, accepted = await token.upload(PHOTO)
    await world.photos.database["photos"].update_many({}, {"$set": {"status": "done"}})
    settings.process.presets_file.write_text(PRESETS.replace("\n", '\ngate = "hold"\n', 1))
    app[SERVICES].plans.presets = read_plans(settings).presets

    await token.status(f"/photos/{accepted['id']}", "PATCH", json={"edit": {"rotate": 90}})

    preset = (await world.photos.get(accepted["id"])).preset
    assert (preset.name, preset.gate) == ("avatar", "hold")


async def test_reloaded_file_gives_a_new_preset_the_shared_lines(settings, monkeypatch) -> None:
    monkeypatch.setattr(presets_reload, "CHECK_INTERVAL_S", 0.01)
    async with following_presets_file(settings) as plans:
        settings.process.presets_file.write_text(f"{PRESETS}[banner]\n")

        async def is_loaded() -> bool:
            return "banner" in plans.presets.own_names

        await until(is_loaded)

    assert "watermark" not in plans.presets.named("banner").stages
