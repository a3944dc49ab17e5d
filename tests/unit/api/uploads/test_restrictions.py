"""``private`` is applied however it arrives, and other misplaced fields are named."""

from html.parser import HTMLParser
from typing import Any

import pytest
import wtforms
from aiohttp import FormData

from photo_pipeline.api.uploading.form import read_tus_metadata
from support.api import PHOTO, Client
from support.pipeline import World

Fields = list[tuple[str, str]]


class FlaskForm(wtforms.Form):
    private = wtforms.BooleanField()


class Browser(HTMLParser):
    """Collects the fields that a browser sends for the inputs in *html*."""

    def __init__(self, html: str, *, ticked: bool) -> None:
        super().__init__()
        self.ticked = ticked
        self.fields: Fields = []
        self.feed(html)

    def handle_starttag(self, _tag: str, attrs: list[Any]) -> None:
        attributes = dict(attrs)
        if self.ticked or attributes["type"] != "checkbox":
            self.fields.append((attributes["name"], attributes.get("value", "on")))


CHECKBOXES = {
    "Flask": str(FlaskForm().private()),
    "Django": '<input type="checkbox" name="private" id="id_private">',
    "Rails": '<input name="private" type="hidden" value="0">'
    '<input type="checkbox" value="1" name="private">',
    "PHP": '<input type="checkbox" name="private" value="1">',
    "PHP array": '<input type="checkbox" name="private[]" value="yes">',
    "ASP.NET": '<input type="checkbox" name="Private" value="true">'
    '<input name="Private" type="hidden" value="false">',
}


async def upload(client: Client, url: str, fields: Fields) -> Any:
    form = FormData(fields, quote_fields=False)
    form.add_field("file", PHOTO, filename="harbour.jpg")
    async with client.post(url, data=form) as response:
        assert response.status == 202, await response.text()
        return await response.json()


async def is_private(client: Client, photo: Any) -> bool:
    async with client.get(f"/status/{photo['id']}") as response:
        return (await response.json())["private"]


async def create_upload_url(client: Client, query: str = "") -> Any:
    async with client.post(f"/uploads{query}") as response:
        return await response.json()


def ignored(response: Any) -> set[str]:
    return {each["field"] for each in response.get("ignored", ())}


@pytest.mark.parametrize("ticked", [True, False])
@pytest.mark.parametrize("framework", CHECKBOXES)
async def test_checkbox_of_a_framework_works(client: Client, framework: str, ticked: bool) -> None:
    fields = Browser(CHECKBOXES[framework], ticked=ticked).fields

    accepted = await upload(client, "/upload/", fields)

    assert await is_private(client, accepted) is ticked
    assert not ignored(accepted)


async def test_marker_of_an_unticked_spring_checkbox_is_not_private(client: Client) -> None:
    accepted = await upload(client, "/upload/", [("_private", "on")])

    assert not await is_private(client, accepted)


@pytest.mark.parametrize("query", ["private=true", "Private=y&private=0", "private"])
async def test_private_in_the_query_overrides_the_form(client: Client, query: str) -> None:
    accepted = await upload(client, f"/upload/?{query}", [("private", "false")])

    assert await is_private(client, accepted)
    assert not ignored(accepted)


async def test_other_fields_in_the_query_are_named(client: Client, world: World) -> None:
    accepted = await upload(client, "/upload/?preset=web&Owner=ada&private=true&t=1", [])

    assert ignored(accepted) == {"preset", "owner"}
    assert (await world.photos.get(accepted["id"])).owner is None


async def test_upload_url_reads_its_query(client: Client) -> None:
    created = await create_upload_url(client)

    accepted = await upload(client, f"{created['url']}&private=true&preset=web", [])

    assert await is_private(client, accepted)
    assert ignored(accepted) == {"preset"}


async def test_creation_of_an_upload_url_reads_its_query(client: Client) -> None:
    created = await create_upload_url(client, "?private=true&owner=ada")

    assert ignored(created) == {"owner"}
    assert await is_private(client, await upload(client, created["url"], []))


@pytest.mark.parametrize(
    ("query", "body"), [("", '{"private": "y", "private": false}'), ("?private=true", "{}")]
)
async def test_any_true_private_of_an_edit_wins(client: Client, query: str, body: str) -> None:
    accepted = await upload(client, "/upload/", [])

    async with client.patch(f"/photos/{accepted['id']}{query}", data=body) as response:
        assert (await response.json())["private"]


@pytest.mark.parametrize(
    ("header", "private"),
    [("private", True), ("Private eQ==,private MA==", True), ("private MA==", False)],
)
async def test_tus_metadata_takes_private(header: str, private: bool) -> None:
    form = await read_tus_metadata(header)

    assert (form.private, form.ignored) == (private, {})


@pytest.mark.parametrize(
    ("metadata", "private", "ignored"),
    [
        ('{"private":true}', True, []),
        ('{"crop":{"zoom":1},"color":null,"private":"1","owner":"ada"}', True, ["owner"]),
        ('{"private":false,"resize":{},"output":{}}', False, []),
        ('{"private":null}', False, []),
        ("{no JSON", False, []),
    ],
)
async def test_private_applies_in_filepond_metadata(client, metadata, private, ignored) -> None:
    photo = await upload(client, "/upload/", [("file", metadata)])

    assert await is_private(client, photo) is private
    assert [each["field"] for each in photo.get("ignored", [])] == ignored
