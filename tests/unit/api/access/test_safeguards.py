"""The rules of PHOTO_SAFEGUARDS, each with the setting and without it."""

from base64 import b64encode
from dataclasses import replace

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys.keys import Keyring, parse_keys
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.domain.messages import outcome_of_run
from photo_pipeline.domain.presets.preset import Serve
from photo_pipeline.errors import SettingsError
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.settings import read_settings
from photo_pipeline.urls.public_url import PublicUrl
from support.api import PHOTO, api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import make_photo

pytestmark = pytest.mark.mongodb


ID = "01a20000-0000-7000-8000-000000000000"


@pytest.fixture(params=["0.10", "true", ""], ids=["0.10", "0.8", "plain"])
def setting(request) -> str:
    return request.param


@pytest.fixture
def safeguards(setting) -> bool:
    return bool(setting)


@pytest.fixture
def environment(setting) -> dict[str, str]:
    return {"PHOTO_SIGNING_SECRETS": "s" * 32, "PHOTO_TRASH_S": "1d", "PHOTO_SAFEGUARDS": setting}


@pytest.fixture
def public_url(environment) -> PublicUrl:
    return PublicUrl(signer=read_settings(environment).access.signer)


@pytest.fixture
def app(world, environment, public_url):
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    settings = read_settings(environment)
    return api_over(world, access=access, settings=settings, public_url=public_url)


@pytest.fixture
async def key(app):
    async with (
        TestServer(app) as server,
        aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http,
    ):
        yield Caller(http, str(server.make_url("")), OPERATOR)


async def finished(world, **fields):
    photo = make_photo(owner="ada", **fields)
    await world.blobs.write(photo.original, b"photo")
    await world.accept(photo)
    await world.run()
    return await world.photos.get(photo.id)


async def urls_open(reader: Caller, photo_id: str) -> set[bool]:
    """Return whether the URLs that *reader* gets work without credentials."""
    documents = [
        await reader.json(f"/status/{photo_id}"),
        await reader.json(f"/photos/{photo_id}", "PATCH", json={"metadata": {}}),
        (await reader.json("/photos"))["items"][0],
    ]
    async with reader.stream(f"/ws/{photo_id}") as stream:
        documents.append((await stream.receive_json())["photo"])
    async with reader.stream("/ws") as stream:
        documents += (await stream.receive_json())["photos"]
    anybody = Caller(reader.http, reader.url)
    return {await anybody.status(each["renditions"][0]["url"]) == 200 for each in documents}


async def test_only_browsers_get_links_to_a_private_photo(world, key, safeguards) -> None:
    photo = await finished(world, private=True)

    assert await urls_open(await key.token("ada"), photo.id) == {True}
    assert await urls_open(await key.session(), photo.id) == {True}
    assert await urls_open(key, photo.id) == {not safeguards}


async def test_signed_preset_keeps_its_links(world, key) -> None:
    preset = make_photo().preset.model_copy(update={"serve": Serve.SIGNED})
    photo = await finished(world, preset=preset)

    assert await urls_open(key, photo.id) == {True}


async def test_event_has_no_link_to_a_private_photo(world, public_url, safeguards) -> None:
    event = outcome_of_run(await finished(world, private=True), 1, public_url)

    assert ("sig=" in event.model_dump_json()) is not safeguards


async def test_etag_distinguishes_unsigned_urls(world, key, safeguards) -> None:
    path = f"/status/{(await finished(world, private=True)).id}"
    async with key.request("GET", path) as response:
        headers = {"If-None-Match": response.headers["ETag"]}

    session = await key.session()
    assert await session.status(path, headers=headers) == (200 if safeguards else 304)


@pytest.mark.parametrize(
    ("action", "terms", "remedy"),
    [
        ("delete", {}, "owner"),
        ("hide", {}, "owner"),
        ("empty_trash", {}, "owner"),
        ("unhide", {}, "hidden_by_job"),
        ("unhide", {"owner": "ada"}, "hidden_by_job"),
        ("restore", {}, "deleted_by_job"),
        ("restore", {"owner": "ada"}, "deleted_by_job"),
    ],
)
async def test_broad_job_needs_a_confirmation(key, safeguards, action, terms, remedy) -> None:
    body = {"action": action, "photos": terms}

    response = await key.json("/jobs", "POST", 400 if safeguards else 202, json=body)

    if safeguards:
        assert remedy in response["detail"]
        assert '"state": "paused"' in response["detail"]
        assert (await key.json("/jobs"))["items"] == []
    await key.json("/jobs", "POST", 202, json=body | {"state": "paused"})


async def test_other_jobs_need_no_confirmation(key) -> None:
    for action, terms in [
        ("delete", {"owner": "ada"}),
        ("hide", {"public": False}),
        ("empty_trash", {"owner": "ada"}),
        ("unhide", {"Hidden-By-Job": 7}),
        ("unhide", {"ids": [ID]}),
        ("restore", {"deleted_by_job": "7", "owner": "ada"}),
        ("restore", {"id": ID}),
        ("reprocess", {}),
    ]:
        await key.json("/jobs", "POST", 202, json={"action": action, "photos": terms})


def gates(environment, tmp_path, presets: str) -> dict[str, str]:
    file = tmp_path / "presets.toml"
    file.write_text(f'{presets}\n[default]\ngate = "hold"\n')
    plans = read_plans(read_settings(environment | {"PHOTO_PRESETS_FILE": str(file)}))
    return {preset.name: preset.gate for preset in plans.presets}


def test_preset_has_the_gate_of_default(environment, tmp_path, safeguards) -> None:
    found = gates(environment, tmp_path, '[avatar]\n[staff]\nGate = "off"\n[ads]\ngate = "block"')

    inheriting = dict.fromkeys(("avatar", "web", "print-proof"), "hold" if safeguards else "off")
    assert found == {"default": "hold", "staff": "off", "ads": "block", **inheriting}


def test_preset_without_detection_must_decline_the_gate(environment, tmp_path, safeguards) -> None:
    preset = "[logo]\ndetect = false"
    if safeguards:
        with pytest.raises(SettingsError, match=r'logo\.gate.*gate = "off"'):
            gates(environment, tmp_path, preset)
        preset += '\ngate = "off"'
    assert gates(environment, tmp_path, preset)["logo"] == "off"


async def test_only_a_ban_revokes_tokens(key, safeguards) -> None:
    tokens = {owner: await key.token(owner) for owner in ("ada", "bob", "eve")}
    for owner, limit in (("ada", 0), ("bob", 1), ("eve", None)):
        await key.json(f"/owners/{owner}", "PUT", json={"max_per_day": limit})

    revoked = [owner for owner in tokens if await tokens[owner].status("/photos") == 401]
    assert revoked == (["ada"] if safeguards else [])


@pytest.mark.parametrize(
    "fields",
    [
        {"private": "private"},
        {"private": "checked"},
        {"photo[private]": "1"},
        {"is_private": "true"},
        {"privat": "true"},
        {"isPrivate": "true", "private": "false"},
        {"path": "/upload/?is_private=true"},
        {"path": "/upload/?private=maybe"},
    ],
    ids=str,
)
async def test_ignored_privacy_is_refused(world, key, safeguards, fields) -> None:
    status, response = await key.upload(PHOTO, **fields)

    assert status == (400 if safeguards else 202)
    if safeguards:
        assert "private=true" in response["detail"]
        assert not world.blobs.data


@pytest.mark.parametrize("setting", ["true"])
async def test_refusal_beside_a_valid_private_names_the_other_field(key) -> None:
    _, problem = await key.upload(PHOTO, private="false", private_seller="1")
    assert "'private_seller'" in problem["detail"]
    assert "remove or rename that field" in problem["detail"]


async def test_clear_privacy_is_accepted(key) -> None:
    public_only = await key.token("ada", private=False)
    for sender, fields in [
        (key, {"_private": "on"}),
        (key, {"private": "undefined"}),
        (key, {"path": "/upload/?private=false"}),
        (key, {"is_private": "true", "private": "true"}),
        (public_only, {"private": "true"}),
    ]:
        status, response = await sender.upload(PHOTO, **fields)
        assert status == 202, response


@pytest.mark.parametrize("setting", ["true"])
async def test_ignored_privacy_is_refused_by_tus_and_upload_urls(key) -> None:
    metadata = f"isPrivate {b64encode(b'true').decode()}"
    headers = {"Tus-Resumable": "1.0.0", "Upload-Length": "9", "Upload-Metadata": metadata}
    assert "private=true" in (await key.json("/tus/", "POST", 400, headers=headers))["detail"]

    url = (await key.json("/uploads", "POST", 201, json={}))["url"]
    _, problem = await replace(key, secret="").upload(PHOTO, path=url, isPrivate="true")
    assert "private=true" in problem["detail"]


async def test_private_file_does_not_replace_a_public_one(world, key, safeguards) -> None:
    photo = await finished(world)
    form = aiohttp.FormData({"private": "true"})
    form.add_field("file", PHOTO, filename="new.jpg")

    await key.json(f"/photos/{photo.id}/original", "PUT", 400 if safeguards else 202, data=form)


async def test_visitors_get_no_caption_that_the_preset_removes(world, key, safeguards) -> None:
    photo = await finished(world, caption="Jane", embedded={"caption": "Jane"})
    path = f"/photos/{photo.id}"

    for query in (f"{path}?", "/photos?", "/photos?q=jane&"):
        assert ("Jane" in str(await key.json(f"{query}view=visitor"))) is not safeguards
    assert (await key.json(path))["caption"] == "Jane"
    await key.json(path, "PATCH", json={"caption": "Jane"})
    assert (await key.json(f"{path}?view=visitor"))["caption"] == "Jane"
