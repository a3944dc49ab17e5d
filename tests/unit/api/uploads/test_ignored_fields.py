"""Input that has no effect is named in the response, and refuses no request."""

from typing import Any

import pytest
from aiohttp import FormData

from support.api import PHOTO, Client
from support.pipeline import World, make_photo

Fields = list[tuple[str, str]]


async def _upload(client: Client, fields: Fields, url: str = "/upload/", **more: Any) -> Any:
    form = FormData(fields, quote_fields=False)
    form.add_field("file", PHOTO, filename="harbour.jpg")
    async with client.post(url, data=form, **more) as response:
        assert response.status == 202, await response.text()
        return await response.json()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("field", "value", "reason"),
    [
        ("background", "red", "must be true or false"),
        ("batch", "a" * 65, "has 65 characters; at most 64"),
        ("batch", "a\nb", "has control characters"),
        ("folder", "a" * 1001, "has 1001 characters; at most 1000"),
        ("backgroud", "true", "did you mean 'background'?"),
        ("captoin", "Ships", "did you mean 'caption'?"),
        *[
            (name, "1", "unknown field; the preset decides")
            for name in ("background_color", "backgroundColor", "watermark", "rotate", "tags")
        ],
    ],
    ids=lambda text: text[:16],
)
async def test_an_unusable_field_is_ignored_and_named(
    client: Client, world: World, field: str, value: str, reason: str
) -> None:
    accepted = await _upload(client, [(field, value), ("headline", "Harbour")])
    (ignored,) = accepted["ignored"]
    assert ignored["field"] == field
    assert reason in ignored["reason"]
    photo = await world.photos.get(accepted["id"])
    assert (photo.batch, photo.folder, photo.background) == (None, None, False)
    assert photo.texts == {"headline": "Harbour"}


@pytest.mark.parametrize("field", ["batch", "folder", "caption"])
async def test_the_last_value_of_a_repeated_field_is_used(
    client: Client, world: World, field: str
) -> None:
    accepted = await _upload(client, [(field, "one"), (field, "two"), (field, "")])
    assert [each["field"] for each in accepted["ignored"]] == [field]
    assert getattr(await world.photos.get(accepted["id"]), field) == "two"


@pytest.mark.mongodb
@pytest.mark.parametrize("text", ["undefined", "null"])
async def test_unset_javascript_values_count_as_not_sent(
    client: Client, world: World, text: str
) -> None:
    names = ["preset", "focal_point", "metadata", "alt_text", "creator", "folder", "caption"]
    # A public upload would be refused for its preset.
    fields = [("caption", "Ships"), ("private", "true"), *((name, text) for name in names)]
    accepted = await _upload(client, [*fields, ("headline", f"{text} island"), ("owner", text)])
    assert [each["field"] for each in accepted["ignored"]] == names
    photo = await world.photos.get(accepted["id"])
    assert photo.texts == {"caption": "Ships", "headline": f"{text} island"}
    assert (photo.alt_text, photo.folder, photo.owner) == (None, None, text)


async def test_fields_of_widgets_and_empty_fields_are_not_named(client: Client) -> None:
    names = ("name", "type", "dzuuid", "qqfilename", "flowIdentifier", "_charset_", "csrf_token")
    assert "ignored" not in await _upload(client, [*((n, "x") for n in names), ("rotate", "")])


async def test_a_replayed_upload_names_the_same_fields(client: Client) -> None:
    headers = {"Idempotency-Key": "one"}
    first, again = [await _upload(client, [("crop", "1:1")], headers=headers) for _ in range(2)]
    assert first["ignored"]
    assert again == first


async def test_an_upload_url_names_ignored_fields(client: Client) -> None:
    async with client.post("/uploads", json={"batch": "order-7"}) as response:
        url = (await response.json())["url"]
    accepted = await _upload(client, [("rotate", "90"), ("batch", "mine")], url)
    assert [each["field"] for each in accepted["ignored"]] == ["rotate", "batch"]


async def test_a_field_name_that_is_no_text_is_named_safely(client: Client) -> None:
    head = b'--b\r\nContent-Disposition: form-data; name="%s"%s\r\n\r\n'
    body = head % (b"gr\xf6\xdfe" * 500, b"") + b"1\r\n"
    body += head % (b"file", b'; filename="a.jpg"') + PHOTO + b"\r\n--b--\r\n"
    headers = {"Content-Type": "multipart/form-data; boundary=b"}
    async with client.post("/upload/", data=body, headers=headers) as response:
        (ignored,) = (await response.json())["ignored"]
    assert ignored["field"] == "gr??e" * 20


@pytest.mark.parametrize(
    ("query", "named"), [("w=400&Format=webp", "w, format"), ("v=1&t=2&utm_source=x", None)]
)
async def test_a_picture_names_parameters_that_do_not_transform_it(
    client: Client, world: World, query: str, named: str | None
) -> None:
    await world.accept(photo := make_photo())
    await world.run()
    url = f"/photos/{photo.id}/{next((await world.photos.get(photo.id)).renditions).name}"
    async with client.get(url) as plain, client.get(f"{url}?{query}") as response:
        assert (response.status, await response.read()) == (200, await plain.read())
        assert response.headers.get("Ignored-Parameters") == named
