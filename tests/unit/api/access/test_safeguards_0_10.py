"""The rules that PHOTO_SAFEGUARDS=0.10 adds, and that a site with `0.9` keeps its behaviour.

``test_restriction_table.py`` tries these rules against all other operations.
"""

import builtins
import json
import sys

import aiohttp
import pytest

from photo_pipeline.cli import jobs as commands
from photo_pipeline.errors import SettingsError
from photo_pipeline.settings import read_settings
from photo_pipeline.settings.safeguards import Safeguard
from photo_pipeline.tools.check.finding import Severity
from photo_pipeline.tools.check.public_site import check_safeguards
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

only_0_10 = pytest.mark.parametrize("setting", ["0.10"])


@pytest.fixture(params=["0.10", "0.9"])
def setting(request) -> str:
    return request.param


@pytest.fixture
def has_rule(setting) -> bool:
    return setting == "0.10"


@pytest.mark.parametrize(
    ("text", "releases"),
    [
        *((text, []) for text in ("false", "0", "off", "")),
        *((text, ["0.8"]) for text in ("true", "1", "On", "yes", "0.8")),
        *((text, ["0.8", "0.9"]) for text in ("0.9", " 0.9\r")),
        ("0.10", ["0.8", "0.9", "0.10"]),
    ],
)
def test_setting_has_the_rules_of_its_release_and_of_earlier_ones(text, releases):
    access = read_settings({"PHOTO_SAFEGUARDS": text}).access

    assert access.active_safeguards == {rule for rule in Safeguard if rule.release in releases}
    assert bool(access.safeguards) is bool(releases)


@pytest.mark.parametrize("text", ["0.7", "0.11", "1.0", "0,9", "latest"])
def test_unknown_release_is_refused(text):
    with pytest.raises(SettingsError, match=r"^PHOTO_SAFEGUARDS: must be 0\.10, 0\.9, .* false$"):
        read_settings({"PHOTO_SAFEGUARDS": text})


def test_number_from_yaml_is_refused_with_its_cause():
    with pytest.raises(SettingsError, match=r'YAML reads .* quote it: "0\.10"'):
        read_settings({"PHOTO_SAFEGUARDS": "0.1"})


@pytest.mark.parametrize("value", ["0.10", "0.9", "true"])
async def test_check_recommends_the_latest_rules_without_a_warning(value):
    finding = await check_safeguards(read_settings({"PHOTO_SAFEGUARDS": value}).access)

    assert finding.verdict is Severity.OK
    assert ("PHOTO_SAFEGUARDS=0.10 is recommended" in finding.text) is (value != "0.10")


async def test_session_has_the_value_of_the_site(key, setting):
    assert (await key.json("/session"))["safeguards"] == setting


async def test_job_with_another_preset_names_the_old_one_or_confirms(key, photo, has_rule):
    job = {"action": "reprocess", "to": "avatar", "photos": {"owner": "ada"}}

    response = await key.json("/jobs", "POST", 400 if has_rule else 202, json=job)

    if has_rule:
        assert "may publish signed photos" in response["detail"]
        assert await job_states(key) == []
    await key.json("/jobs", "POST", 202, json=job | {"state": "paused"})
    await key.json("/jobs", "POST", 202, json=job | {"to": None})
    for photos in ({"owner": "ada", "Preset": "default"}, {"id": photo.id}, {"ids": [photo.id]}):
        await key.json("/jobs", "POST", 202, json=job | {"photos": photos})


@only_0_10
@pytest.mark.parametrize("empty", ["", " ", ",", [], None])
async def test_empty_preset_term_selects_no_photo(key, photo, empty):
    job = {"action": "reprocess", "to": "avatar", "photos": {"owner": "ada", "preset": empty}}

    async with key.request("POST", "/jobs", json=job) as response:
        assert response.status == 400 or (await response.json())["total"] == 0


async def reprocess(key, monkeypatch, *terms, **options):
    def command(**options):
        return commands.reprocess("--owner", "ada", *terms, to="avatar", **options)

    return await run_command(command, key, monkeypatch, **options)


async def test_script_needs_yes_or_the_old_preset(key, photo, has_rule, monkeypatch):
    monkeypatch.setattr(sys.stdin, "isatty", lambda: False)
    if has_rule:
        with pytest.raises(SettingsError, match=r"--yes is required.* may publish signed photos"):
            await reprocess(key, monkeypatch)

    await reprocess(key, monkeypatch, yes=has_rule)
    await reprocess(key, monkeypatch, "--preset", "default")

    assert await job_states(key) == ["running"] * 2


@only_0_10
async def test_question_warns_of_signed_photos(key, photo, monkeypatch, capsys):
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
    monkeypatch.setattr(builtins, "input", lambda: "n")

    await reprocess(key, monkeypatch)

    assert "may publish signed photos" in " ".join(capsys.readouterr().err.split())
    assert await job_states(key) == ["stopped"]


def mistakes(name: str) -> list[dict[str, str]]:
    """Return the arguments of uploads whose choice of the preset *name* is ignored."""
    return [
        {"path": f"/upload/?preset={name}"},
        {"path": f"/upload/?upload_preset={name}"},
        {"photo[preset]": name},
        {"upload_preset": name},
    ]


async def test_public_upload_with_an_ignored_preset_is_refused(world, key, has_rule):
    for mistake in (*mistakes("document"), {"preset": "undefined"}, {"preset": "null"}):
        status, response = await key.upload(PHOTO, **mistake)

        assert status == (400 if has_rule else 202), mistake
        if has_rule:
            assert "would be public with the preset default" in response["detail"]
            assert not world.blobs.data


async def test_preset_in_the_metadata_of_filepond_is_refused(key, has_rule):
    form = aiohttp.FormData({"filepond": json.dumps({"preset": "document"})})
    form.add_field("filepond", PHOTO, filename="passport.jpg")

    assert await key.status("/upload/", "POST", data=form) == (400 if has_rule else 202)


async def test_token_refuses_every_other_preset(key, has_rule):
    token = await key.token("ada", preset="default")
    for mistake in (
        {"preset": "documents"},
        {"preset": "avatar", "key": "1"},
        *mistakes("document"),
    ):
        status, response = await token.upload(PHOTO, **mistake)

        assert status == (403 if has_rule else 202), mistake
        assert (response.get("code") == "preset_not_allowed") is has_rule


@only_0_10
async def test_ignored_preset_is_harmless_if_the_photo_is_not_public_or_gets_it(key):
    await ban(key)
    for mistake in mistakes("avatar"):
        for harmless in ({"private": "true"}, {"preset": "document"}, {"preset": "Avatar"}):
            assert (await key.upload(PHOTO, **mistake, **harmless))[0] == 202, (mistake, harmless)
    assert (await key.upload(PHOTO, owner="ada", upload_preset="document"))[0] == 202
    assert (await key.upload(PHOTO, path="/upload/?preset=", preset=""))[0] == 202
    for fixed in ({"preset": "default", "private": True}, {"preset": "document"}):
        token = await key.token("bob", **fixed)
        assert (await token.upload(PHOTO, preset="documents"))[0] == 202


async def test_resumable_upload_is_refused_at_its_start(key, has_rule):
    await begin_tus(key, 400 if has_rule else 201, upload_preset="document")
    token = await key.token("ada", preset="default")
    await begin_tus(token, 403 if has_rule else 201, preset="documents")

    begun = await begin_tus(token, preset="default", upload_preset="default")

    path = begun.headers["Location"]
    assert await token.status(path, "PATCH", headers=FIRST_CHUNK, data=PHOTO) == 204


async def test_upload_url_refuses_a_preset_in_its_query(key, has_rule):
    status = await key.status("/uploads?preset=document", "POST")
    url = (await key.json("/uploads", "POST", 201))["url"]
    upload_status, _ = await key.upload(PHOTO, path=f"{url}&preset=document")

    assert (status, upload_status) == ((400, 403) if has_rule else (201, 202))


async def test_token_and_reprocessing_refuse_a_preset_in_their_query(key, photo, has_rule):
    body = {"owner": "ada", "scopes": ["upload"]}

    for_token = await key.status("/tokens?preset=document", "POST", json=body)
    for_run = await key.status(f"/photos/{photo.id}/reprocess?preset=document", "POST")

    assert (for_token, for_run) == ((400, 400) if has_rule else (201, 202))


async def test_empty_name_keeps_the_preset_of_a_photo(world, key, photo, has_rule):
    with world.photos.editing(photo.id) as stored:
        stored["preset"]["name"] = "document"

    await key.json(f"/photos/{photo.id}/reprocess", "POST", 202, json={"preset": ""})

    assert (await key.json(f"/status/{photo.id}"))["preset"] == (
        "document" if has_rule else "default"
    )


async def test_replacement_cannot_choose_a_preset(key, photo, has_rule):
    assert await key.replace_file(photo.id, PHOTO, preset="document") == (400 if has_rule else 202)
    if has_rule:
        assert await key.replace_file(photo.id, PHOTO, preset="default") == 202


async def test_key_publishes_nothing_of_a_banned_owner(key, has_rule):
    await ban(key)
    _, draft = await key.upload(PHOTO, owner="ada", private="true")
    path = f"/photos/{draft['id']}"

    async with key.request("PATCH", path, json={"private": False, "caption": "Sold"}) as response:
        saved = await response.json()

    assert (saved["private"], saved["caption"]) == (has_rule, "Sold")
    assert (response.headers.get("Ignored-Parameters") == "private") is has_rule
    await ban(key, max_per_day=None)
    await key.json(path, "PATCH", json={"private": False})
    assert not await is_private(key, draft["id"])


@only_0_10
async def test_transfer_to_a_banned_owner_does_not_publish(key):
    await ban(key)
    _, draft = await key.upload(PHOTO, private="true")

    await key.json(f"/photos/{draft['id']}", "PATCH", json={"owner": "ada", "private": False})

    assert await is_private(key, draft["id"])
