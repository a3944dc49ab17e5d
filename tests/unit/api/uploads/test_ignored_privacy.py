"""An upload is refused if it would be public because a field such as ``is_private`` is ignored."""

from base64 import b64encode
from dataclasses import replace

import aiohttp
import pytest

from support.api import PHOTO
from support.fakes.keyed_api import finished, keyed_app, operator  # noqa: F401

pytestmark = pytest.mark.mongodb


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
        {"public": "false"},
        {"photo[isPublic]": "0", "private": "false"},
        {"Hidden": "on"},
        {"visibility": "private"},
        {"visibility": "friends"},
        {"path": "/upload/?public=no"},
        {"path": "/upload/?hidden"},
    ],
    ids=str,
)
async def test_ignored_privacy_is_refused(world, key, fields) -> None:
    status, response = await key.upload(PHOTO, **fields)

    assert status == 400
    assert "private=true" in response["detail"]
    assert not world.blobs.data


async def test_refusal_beside_a_valid_private_names_the_other_field(key) -> None:
    _, problem = await key.upload(PHOTO, private="false", private_seller="1")
    assert "'private_seller'" in problem["detail"]
    assert "remove or rename that field" in problem["detail"]


@pytest.mark.parametrize(
    "metadata", ['{"private":"maybe"}', '{"isPrivate":true}', '{"public":false}']
)
async def test_ignored_privacy_in_the_metadata_of_filepond_is_refused(key, metadata) -> None:
    form = aiohttp.FormData({"file": metadata})
    form.add_field("file", PHOTO, filename="draft.jpg")

    assert "private=true" in (await key.json("/upload/", "POST", 400, data=form))["detail"]


async def test_clear_privacy_is_accepted(key) -> None:
    public_only = await key.token("ada", private=False)
    for sender, fields in [
        (key, {"_private": "on"}),
        (key, {"private": "undefined"}),
        (key, {"path": "/upload/?private=false"}),
        (key, {"is_private": "true", "private": "true"}),
        (public_only, {"private": "true"}),
        (key, {"public": "true", "hidden": "false", "visibility": "Public"}),
        (key, {"public": "undefined", "hidden": "", "public_id": "0", "_hidden": "on"}),
        (key, {"public": "false", "private": "true"}),
    ]:
        status, response = await sender.upload(PHOTO, **fields)
        assert status == 202, response


@pytest.mark.parametrize("metadata", [f"public {b64encode(b'false').decode()}", "hidden"])
async def test_hiding_field_is_refused_by_tus(key, metadata) -> None:
    headers = {"Tus-Resumable": "1.0.0", "Upload-Length": "9", "Upload-Metadata": metadata}
    assert "private=true" in (await key.json("/tus/", "POST", 400, headers=headers))["detail"]


async def test_ignored_privacy_is_refused_by_tus_and_upload_urls(key) -> None:
    metadata = f"isPrivate {b64encode(b'true').decode()}"
    headers = {"Tus-Resumable": "1.0.0", "Upload-Length": "9", "Upload-Metadata": metadata}
    assert "private=true" in (await key.json("/tus/", "POST", 400, headers=headers))["detail"]

    url = (await key.json("/uploads", "POST", 201, json={}))["url"]
    _, problem = await replace(key, secret="").upload(PHOTO, path=url, isPrivate="true")
    assert "private=true" in problem["detail"]


async def test_private_file_does_not_replace_a_public_one(world, key) -> None:
    photo = await finished(world)
    form = aiohttp.FormData({"private": "true"})
    form.add_field("file", PHOTO, filename="new.jpg")

    await key.json(f"/photos/{photo.id}/original", "PUT", 400, data=form)
