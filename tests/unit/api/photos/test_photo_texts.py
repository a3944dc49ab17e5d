"""Title, creator, date taken and sidecars in uploads, edits, corrections and lists."""

import io
import json
from typing import Any
from zipfile import ZipFile

import pytest
from aiohttp import FormData

from photo_pipeline.api.access.end_users.permissions import EndUser
from photo_pipeline.api.access.end_users.visible_fields import visible
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.changes import metadata_read
from photo_pipeline.domain.views.document import status_document
from support.api import PHOTO, Client
from support.pipeline import World, make_photo

AUCKLAND = "2021-01-01T00:30:00+13:00"
SIDECAR = {
    "title": "Harbour",
    "caption": "Tall ships",
    "keywords": ["Example, Ada"],
    "city": "Kiel",
    "make": "Nikon",
    "data_mining": "http://ns.useplus.org/ldf/vocab/DMI-PROHIBITED-AIMLTRAINING",
    "digital_source_type": "trainedAlgorithmicMedia",
}


async def _upload(client: Client, filename: str = "a.jpg", **fields: Any) -> dict[str, Any]:
    form = FormData({k: v if isinstance(v, str) else json.dumps(v) for k, v in fields.items()})
    form.add_field("file", PHOTO, filename=filename)
    async with client.post("/upload/", data=form) as response:
        assert response.status == 202
        return dict(await response.json())


async def _get(client: Client, path: str, status: int = 200) -> Any:
    async with client.get(path) as response:
        assert response.status == status, await response.text()
        return await response.json()


async def _patch(client: Client, path: str, status: int = 200, /, **body: Any) -> Any:
    async with client.patch(f"/photos/{path}", json=body) as response:
        assert response.status == status, await response.text()
        return await response.json()


async def _names(client: Client, query: str) -> list[str]:
    return [item["filename"] for item in (await _get(client, f"/photos?{query}"))["items"]]


async def test_form_fields_override_the_sidecar(client: Client) -> None:
    accepted = await _upload(client, sidecar=SIDECAR, caption="Typed", taken_at="1974:08:03 15:00")
    photo = await _get(client, f"/status/{accepted['id']}")
    assert "ignored" not in accepted
    assert (photo["title"], photo["caption"]) == ("Harbour", "Typed")
    assert (photo["taken_at"], photo["keywords"]) == ("1974-08-03T15:00:00", ["Example, Ada"])
    assert (photo["details"], photo["camera"]["make"]) == ({"city": "Kiel"}, "Nikon")
    assert (photo["data_mining"], photo["origin"]["ai"]) == ("prohibited-ai-training", True)


@pytest.mark.parametrize(
    ("fields", "ignored"),
    [
        ({"taken_at": "last summer"}, ["taken_at"]),
        ({"sidecar": "<x:xmpmeta/>"}, ["sidecar"]),
        (
            {"sidecar": {"gps": "1", "title": 7, "licence": "javascript:x", "caption": None}},
            ["sidecar.gps", "sidecar.title", "sidecar.licence"],
        ),
    ],
)
async def test_unusable_values_are_named(client: Client, fields: Any, ignored: list[str]) -> None:
    assert [each["field"] for each in (await _upload(client, **fields))["ignored"]] == ignored


@pytest.mark.mongodb
async def test_edits_change_what_is_found(client: Client) -> None:
    photo_id = (await _upload(client, sidecar=SIDECAR, creator="Ada Example"))["id"]
    assert await _names(client, "q=harbour+kiel+exam&creator=ada+example") == ["a.jpg"]
    assert await _names(client, "creator=Ada") == []
    edits = {"title": None, "creator": "Bob; José", "copyright": "Bob", "taken_at": AUCKLAND}
    assert edits.items() <= (await _patch(client, photo_id, **edits)).items()
    assert await _names(client, "creator=josé&taken_from=2021-01-01&taken_to=2021") == ["a.jpg"]
    for query in ("q=harbour", "creator=Jose", "taken_to=2020-12-31"):
        assert await _names(client, query) == [], query
    assert "2019-07-14" in (await _patch(client, photo_id, 400, taken_at="soon"))["detail"]


async def test_correction_updates_all_but_edited_texts(client: Client, world: World) -> None:
    photo_id = (await _upload(client, sidecar=SIDECAR, headline="One", copyright="Ada"))["id"]
    await _patch(client, photo_id, caption="Edited")
    again: dict[str, Any] = {
        "headline": "Two",
        "sidecar": SIDECAR | {"caption": "New", "city": None},
    }
    expected = {"changed": ["city", "headline"], "kept": ["caption"], "renditions_outdated": False}
    assert await _patch(client, f"{photo_id}/upload?dry_run=true", **again) == expected
    assert await _patch(client, f"{photo_id}/upload", **again) == expected
    assert await _patch(client, f"{photo_id}/upload", **again) == expected | {"changed": []}
    photo = await world.photos.get(photo_id)
    assert (photo.headline, photo.caption, photo.copyright) == ("Two", "Edited", "Ada")
    assert (photo.details, photo.revision) == (None, 3)


async def test_withdrawn_field_falls_back_to_the_file(client: Client, world: World) -> None:
    photo = await world.photos.get((await _upload(client, copyright="Ada"))["id"])
    await world.photos.apply(photo.id, 1, metadata_read(photo, {"copyright": "Bob"}, at=utc_now()))
    assert (await world.photos.get(photo.id)).copyright == "Ada"
    result = await _patch(client, f"{photo.id}/upload", copyright=None, taken_at="soon")
    assert result["changed"] == ["copyright"]
    assert [each["field"] for each in result["ignored"]] == ["taken_at"]
    assert (await world.photos.get(photo.id)).copyright == "Bob"


async def test_sidecar_updates_texts_that_an_earlier_release_stored(
    client: Client, world: World
) -> None:
    photo = make_photo(texts={"caption": "Old", "credit": "List"}, caption="Old")
    await world.photos.insert(photo)
    result = await _patch(client, f"{photo.id}/upload", sidecar={"caption": "New"})
    assert result["changed"] == ["caption"]
    assert (await world.photos.get(photo.id)).texts == {"caption": "New", "credit": "List"}


def test_watermark_texts_are_hidden_from_uploaders() -> None:
    facts = {"text": "© Ada", "marks": {"640": {"tone": "light", "text": "Ada"}}}
    document = status_document(make_photo()).model_copy(update={"facts": {"watermark": facts}})
    assert visible(document, EndUser(None)).facts == {
        "watermark": {"text": None, "marks": {"640": {"tone": "light", "text": None}}}
    }


async def test_texts_are_hidden_from_uploaders_and_erased_with_the_photo(
    client: Client, world: World
) -> None:
    sidecar = {"title": "SECRET", "creator": "SECRET", "city": "SECRET", "model": "SECRET"}
    photo_id = (await _upload(client, sidecar=sidecar, copyright="SECRET", taken_at=AUCKLAND))["id"]
    photo = await world.photos.get(photo_id)
    await world.photos.apply(photo_id, 1, metadata_read(photo, {"make": "SECRET"}, at=utc_now()))
    shown = visible(
        status_document(await world.photos.get(photo_id)), EndUser(None)
    ).model_dump_json()
    world.entomb(photo_id)
    for text in (shown, (await world.photos.get(photo_id)).model_dump_json()):
        assert "SECRET" not in text
        assert AUCKLAND not in text
    await _patch(client, f"{photo_id}/upload", 410, title="x")


@pytest.mark.mongodb
async def test_list_items_have_texts_and_srcset(client: Client, world: World) -> None:
    texts = {
        "title": "T",
        "headline": "H",
        "caption": "C",
        "taken_at": AUCKLAND,
        "metadata": {"n": 1},
    }
    photo = make_photo(**texts)
    await world.accept(photo)
    await world.run()
    (item,) = (await _get(client, "/photos"))["items"]
    assert texts.items() <= item.items()
    assert item["srcset"] == (await _get(client, f"/status/{photo.id}"))["srcset"]


async def _library(client: Client) -> None:
    times = {"old": "1974-08-03T15:00", "late": "2021-01-01T23:00-08:00", "early": AUCKLAND}
    for name, taken_at in {**times, "undated": ""}.items():
        await _upload(client, f"{name}.jpg", taken_at=taken_at)


@pytest.mark.mongodb
async def test_pages_and_days_by_date_taken(client: Client) -> None:
    await _library(client)
    names, cursor = list[str](), ""
    while cursor is not None:
        page = await _get(client, f"/photos?order=taken&limit=1{cursor and f'&cursor={cursor}'}")
        names += [item["filename"] for item in page["items"]]
        cursor = page["next_cursor"]
    assert names == ["late.jpg", "early.jpg", "old.jpg", "undated.jpg"]

    first = await _get(client, "/days?by=taken&limit=1")
    second = await _get(client, f"/days?by=taken&limit=1&cursor={first['next_cursor']}")
    days = [(day["day"], day["photos"]) for day in first["items"] + second["items"]]
    assert days == [("2021-01-01", 2), ("1974-08-03", 1)]
    assert (second["next_cursor"], second["undated"]["photos"]) == (None, 1)
    assert await _names(client, f"order=taken&cursor={second['items'][0]['cursor']}") == names[2:]
    assert await _names(client, f"order=taken&cursor={second['undated']['cursor']}") == names[3:]
    found = await _get(client, "/days?by=taken&q=early&day=2021-01-01,1974-08-03")
    assert [(day["day"], day["photos"]) for day in found["items"]] == [("2021-01-01", 1)]
    for query in (f"cursor={first['next_cursor']}", "taken_from=2021-13", "taken_to=", "creator=+"):
        await _get(client, f"/photos?{query}", 400)


@pytest.mark.mongodb
async def test_zip_of_a_period_has_the_times_taken(client: Client) -> None:
    await _library(client)
    body = {"photos": {"taken_to": "2021-01-01"}}
    async with client.post("/photos/download", json=body) as response:
        files = ZipFile(io.BytesIO(await response.read())).infolist()
    assert {file.filename: file.date_time for file in files} == {
        "late.jpg": (2021, 1, 1, 23, 0, 0),
        "early.jpg": (2021, 1, 1, 0, 30, 0),
        "old.jpg": (1980, 1, 1, 0, 0, 0),  # the earliest DOS time; an extra field has the true one
    }
