"""No photo is public with another preset than its request has named, or than its token has."""

import json

import aiohttp
import pytest

from support.api import PHOTO
from support.fakes.keyed_api import FIRST_CHUNK, ban, begin_tus, keyed_app, operator, photo_of_ada  # noqa: F401

pytestmark = pytest.mark.mongodb


def mistakes(name: str) -> list[dict[str, str]]:
    """Return the arguments of uploads whose choice of the preset *name* is ignored."""
    return [
        {"path": f"/upload/?preset={name}"},
        {"path": f"/upload/?upload_preset={name}"},
        {"photo[preset]": name},
        {"upload_preset": name},
    ]


async def test_public_upload_with_an_ignored_preset_is_refused(world, key):
    for mistake in (*mistakes("document"), {"preset": "undefined"}, {"preset": "null"}):
        status, response = await key.upload(PHOTO, **mistake)

        assert status == 400, mistake
        assert "would be public with the preset default" in response["detail"]
        assert not world.blobs.data


async def test_preset_in_the_metadata_of_filepond_is_refused(key):
    form = aiohttp.FormData({"filepond": json.dumps({"preset": "document"})})
    form.add_field("filepond", PHOTO, filename="passport.jpg")

    assert await key.status("/upload/", "POST", data=form) == 400


async def test_token_refuses_every_other_preset(key):
    token = await key.token("ada", preset="default")
    for mistake in (
        {"preset": "documents"},
        {"preset": "avatar", "key": "1"},
        *mistakes("document"),
    ):
        status, response = await token.upload(PHOTO, **mistake)

        assert status == 403, mistake
        assert response.get("code") == "preset_not_allowed"


@pytest.mark.parametrize("named", ["document", "Document", "proof"])
@pytest.mark.parametrize("idempotency_key", ["", "first"])
async def test_upload_that_names_a_more_private_preset_is_refused(
    world, key, named, idempotency_key
) -> None:
    token = await key.token("ada", preset="default")

    status, response = await token.upload(PHOTO, preset=named, key=idempotency_key)

    assert status == 403
    assert response["code"] == "preset_not_allowed"
    assert "the token decides the preset" in response["detail"]
    assert not world.blobs.data


async def test_private_false_of_the_token_does_not_excuse_the_preset(key) -> None:
    token = await key.token("ada", preset="default", private=False)

    assert (await token.upload(PHOTO, preset="document", private="true"))[0] == 403


async def test_harmless_preset_is_only_ignored(key) -> None:
    for fixed, fields in [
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


async def test_resumable_upload_is_refused_at_its_start(key):
    await begin_tus(key, 400, upload_preset="document")
    token = await key.token("ada", preset="default")
    await begin_tus(token, 403, preset="documents")

    begun = await begin_tus(token, preset="default", upload_preset="default")

    path = begun.headers["Location"]
    assert await token.status(path, "PATCH", headers=FIRST_CHUNK, data=PHOTO) == 204


async def test_more_private_preset_is_refused_at_both_ends_of_tus(world, key) -> None:
    usual = await key.token("ada", preset="default")
    await begin_tus(usual, 403, preset="document")

    begun = await begin_tus(await key.token("ada", preset="document"), preset="document")
    path = begun.headers["Location"]
    problem = await usual.json(path, "PATCH", 403, headers=FIRST_CHUNK, data=PHOTO)

    assert problem["code"] == "preset_not_allowed"
    assert (await key.json("/photos"))["items"] == []


async def test_upload_url_refuses_a_preset_in_its_query(key):
    status = await key.status("/uploads?preset=document", "POST")
    url = (await key.json("/uploads", "POST", 201))["url"]
    upload_status, _ = await key.upload(PHOTO, path=f"{url}&preset=document")

    assert (status, upload_status) == (400, 403)


async def test_token_and_reprocessing_refuse_a_preset_in_their_query(key, photo):
    body = {"owner": "ada", "scopes": ["upload"]}

    for_token = await key.status("/tokens?preset=document", "POST", json=body)
    for_run = await key.status(f"/photos/{photo.id}/reprocess?preset=document", "POST")

    assert (for_token, for_run) == (400, 400)


async def test_empty_name_keeps_the_preset_of_a_photo(world, key, photo):
    with world.photos.editing(photo.id) as stored:
        stored["preset"]["name"] = "document"

    await key.json(f"/photos/{photo.id}/reprocess", "POST", 202, json={"preset": ""})

    assert (await key.json(f"/status/{photo.id}"))["preset"] == "document"


async def test_replacement_cannot_choose_a_preset(key, photo):
    assert await key.replace_file(photo.id, PHOTO, preset="document") == 400
    assert await key.replace_file(photo.id, PHOTO, preset="default") == 202


@pytest.mark.parametrize("stored_as_null", [False, True])
async def test_token_that_names_no_preset_has_the_default(world, key, stored_as_null):
    token = await key.token("ada")
    if stored_as_null:
        await world.photos.database["tokens"].update_many({}, {"$set": {"preset": None}})

    status, problem = await token.upload(PHOTO, preset="avatar")
    _, accepted = await token.upload(PHOTO)

    assert (status, problem["code"]) == (403, "preset_not_allowed")
    assert (await key.json(f"/status/{accepted['id']}"))["preset"] == "default"
    assert [each["name"] for each in (await token.json("/presets"))["presets"]] == ["default"]
