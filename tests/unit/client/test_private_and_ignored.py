"""The client makes photos private, and warns of keyword arguments that had no effect."""

import asyncio
import io
import linecache
from typing import Any

import pytest
from aiohttp import ClientSession

from photo_pipeline.api.uploading import form, form_upload
from photo_pipeline.client import Client, SyncClient
from support.api import PHOTO, api_over
from support.pipeline import World


@pytest.fixture
async def url(aiohttp_server) -> str:
    return str((await aiohttp_server(api_over(World(mongodb=True)))).make_url(""))


async def user_of(new_client, url: str, **fixed: Any) -> Client:
    return new_client(url, (await new_client(url).create_token("ada", **fixed)).token)


async def test_photo_is_uploaded_privately_and_published(new_client, url: str) -> None:
    client = new_client(url)
    uploaded = await client.upload(PHOTO, private=True)
    assert (await client.status(uploaded.id)).private
    assert not (await client.update(uploaded.id, private=False)).private


async def test_upload_url_fixes_private(new_client, url: str) -> None:
    client = new_client(url)
    upload_url = await client.create_upload_url(private=True)
    async with ClientSession() as http:
        await http.post(url + upload_url.url, data={"file": io.BytesIO(PHOTO)})
    assert (await client.status(upload_url.id)).private


@pytest.mark.parametrize(
    ("keyword", "advice"),
    [("owner_id", "unknown field"), ("filename", "as 'name'"), ("size", "unknown field")],
)
async def test_upload_warns_at_the_callers_line(url: str, keyword: str, advice: str) -> None:
    client = Client(url)
    keywords: dict[str, Any] = {keyword: "a.jpg", "title": "Cat", "caption": None}
    with pytest.warns(UserWarning, match=f"'{keyword}' had no effect: .*{advice}") as warned:
        uploaded = await client.upload(PHOTO, **keywords)
    (warning,) = warned
    assert "await client.upload(" in linecache.getline(warning.filename, warning.lineno)
    assert warning.filename == __file__
    assert [name for name, _ in uploaded.ignored] == [keyword]
    assert (await client.status(uploaded.id)).title == "Cat"


async def test_both_clients_warn_of_an_update_at_the_callers_line(url: str) -> None:
    token = (await Client(url).create_token("ada", creator="Ada")).token
    uploaded = await Client(url, token).upload(PHOTO)
    with SyncClient(url, token) as user, pytest.warns(UserWarning, match="'creator'") as blocking:
        await asyncio.to_thread(lambda: user.update(uploaded.id, creator="Grace"))
    with pytest.warns(UserWarning, match="'creator'") as awaited:
        await Client(url, token).update(uploaded.id, creator="Grace")
    for (warning,) in (blocking, awaited):
        assert warning.filename == __file__
        assert ".update(" in linecache.getline(warning.filename, warning.lineno)


async def test_ignored_private_causes_a_warning_that_names_the_public_photo(
    new_client, url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    other_fields = tuple(name for name in form.Form.lenient_fields if name != "private")
    monkeypatch.setattr(form.Form, "lenient_fields", other_fields)
    monkeypatch.setattr(form_upload, "refuse_ignored_privacy", lambda *_: None)
    with pytest.warns(UserWarning, match="is NOT private.*unknown field") as warned:
        uploaded = await new_client(url).upload(PHOTO, private=True)
    assert uploaded.id in str(warned[0].message)


async def test_token_that_forbids_private_photos_causes_warnings(new_client, url: str) -> None:
    user = await user_of(new_client, url, private=False)
    with pytest.warns(UserWarning, match="is NOT private.*the token decides"):
        uploaded = await user.upload(PHOTO, private=True)
    with pytest.warns(UserWarning, match="is NOT private.*the token"):
        await user.update(uploaded.id, private=True)


async def test_update_warns_of_what_a_token_may_not_change(new_client, url: str) -> None:
    user = await user_of(new_client, url, creator="Ada")
    uploaded = await new_client(url).upload(PHOTO, owner="ada", creator="Ada", private=True)
    with pytest.warns(UserWarning, match="had no effect") as warned:
        photo = await user.update(uploaded.id, private=False, creator="Grace", title="Cat")
    assert [str(each.message).split("'")[1] for each in warned] == ["creator", "private"]
    assert (photo.private, photo.creator, photo.title) == (True, "Ada", "Cat")


async def test_update_that_repeats_a_fixed_value_does_not_warn(new_client, url: str) -> None:
    user = await user_of(new_client, url, creator="Ada", private=True)
    uploaded = await user.upload(PHOTO)
    assert (await user.update(uploaded.id, private=True, creator="Ada")).private
