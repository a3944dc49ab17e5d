"""A shoot is listed by time or by name, and no order or term reveals a hidden text."""

from collections.abc import AsyncIterator
from dataclasses import replace
from itertools import pairwise
from typing import Any

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys.keys import Keyring, parse_keys
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.domain.photo import Erasure, Photo, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.changes import metadata_read
from photo_pipeline.domain.rules.index_keys import KEYS_VERSION, SOURCES
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.search.name_order import name_key
from photo_pipeline.domain.values.texts.fields import TextLayers
from photo_pipeline.imaging.metadata.sidecar import read_sidecars
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from photo_pipeline.storage.mongo.search_keys import MongoSearchKeys
from photo_pipeline.storage.photos import mark_deleted
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import STAGES, World, make_photo
from support.renditions import slot_with

pytestmark = pytest.mark.mongodb

SHOOT = {"owner": "7", "folder": "Smith"}
COVERED = {"edit": PhotoEdit(cover=((0, 0, 0.5, 0.5),))}
BLURRED = {"preset": Preset(name="blur", stages={"detect": {"blur_faces": ["other"]}})}
LIGHTROOM = b"""<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
<rdf:Description xmlns:dc="http://purl.org/dc/elements/1.1/" xmlns:xmp="http://ns.adobe.com/xap/1.0/"
  xmlns:lr="http://ns.adobe.com/lightroom/1.0/" xmp:Rating="4">
<dc:subject><rdf:Bag><rdf:li>Cake</rdf:li></rdf:Bag></dc:subject>
<lr:hierarchicalSubject><rdf:Bag><rdf:li>Clients|Unpaid</rdf:li></rdf:Bag></lr:hierarchicalSubject>
</rdf:Description></rdf:RDF>"""


@pytest.fixture
async def operator(world: World) -> AsyncIterator[Caller]:
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    async with (
        TestServer(api_over(world, access=access)) as server,
        aiohttp.ClientSession() as http,
    ):
        yield Caller(http, str(server.make_url("")), OPERATOR)


async def open_share(operator: Caller, view: str) -> Caller:
    share = await operator.json("/shares", "POST", 201, json={**SHOOT, "view": view})
    return replace(operator, secret=share["token"])


async def store(world: World, filename: str, **fields: Any) -> Photo:
    stages = {name: slot_with(name, [name]) for name in STAGES}
    photo = make_photo(filename=filename, stages=stages, **(SHOOT | fields))
    await world.photos.insert(photo)
    return photo


async def listed(caller: Caller, query: str = "", field: str = "filename") -> list[str | None]:
    """Return the *field* of each photo, from pages of two."""
    values = []
    cursor = ""
    while True:
        page = await caller.json(f"/photos?limit=2&{query}{cursor}")
        values += [item.get(field) for item in page["items"]]
        if page["next_cursor"] is None:
            return values
        cursor = f"&cursor={page['next_cursor']}"


def test_names_sort_as_in_a_file_manager() -> None:
    names = ["0.jpg", "9.jpg", "a.jpg", "Ä1.jpg", "Smith.jpg", "smith-2.jpg", "Smith-2-Edit.jpg"]
    names += ["Smith-009.jpg", "SMITH-10.jpg", "Smith-10.png", f"Smith-{'9' * 200}.jpg", "z"]
    assert all(name_key(first) < name_key(second) for first, second in pairwise(names))


async def test_share_has_each_order_within_its_folder(world: World, operator: Caller) -> None:
    times = {"b-10": "09:00:00", "B-2": "21:00:00", "a": None, "c": "10:42:59", "b-2": "10:43:00"}
    for name, time in times.items():
        await store(world, name, taken_at=time and f"2026-06-20T{time}")
    for others in ({"owner": "007"}, {"folder": "smith"}, {"folder": "Smith/rejects"}):
        await store(world, "b-3", taken_at="2026-06-20T10:43:00", **others)
    guest = await open_share(operator, "guest")

    assert await listed(guest) == ["b-10", "c", "b-2", "B-2", "a"]
    assert await listed(guest, "order=taken") == ["B-2", "b-2", "c", "b-10", "a"]
    assert await listed(guest, "order=filename") == ["a", "B-2", "b-2", "b-10", "c"]
    assert await listed(guest, "order=oldest") == list(times)
    assert await listed(guest, "order=newest") == list(reversed(times))
    assert await listed(guest, "order=newest&taken_to=2026-06-20T10:42") == ["c", "b-10"]
    assert await listed(guest, "order=filename&taken_to=2026-06-20T10:42") == ["b-10", "c"]
    assert await listed(guest, "order=filename&to=2001-01-01") == []
    assert await listed(guest, "filename=B-2&filename=C") == ["c", "b-2", "B-2"]


@pytest.mark.parametrize("hiding", [COVERED, BLURRED], ids=["covered", "blurred"])
async def test_guest_learns_nothing_of_a_hidden_name(
    world: World, operator: Caller, hiding: dict[str, Any]
) -> None:
    hidden = [await store(world, name, **hiding) for name in ("z", "a", "n")]
    shown = await store(world, "m")
    guest = await open_share(operator, "guest")

    assert await listed(guest, "order=filename") == ["m", None, None, None]
    assert await listed(guest, "order=filename", "id") == [each.id for each in (shown, *hidden)]
    page = await guest.json("/photos?order=filename&limit=2")
    assert page["next_cursor"] == f"-{hidden[0].id}"
    assert await listed(guest, "filename=a&filename=m") == ["m"]
    assert await listed(operator, "filename=a") == ["a"]


async def test_visitors_find_only_the_keywords_that_they_see(
    world: World, operator: Caller
) -> None:
    sent = TextLayers(upload={"keywords": "Bib 204"})
    seen = await store(world, "sent", keywords=("Bib 204",), text_layers=sent)
    await store(world, "of the file", keywords=("Bib 204",), embedded={"keywords": "Bib 204"})
    await store(world, "creator", creator="Bib 204")

    assert await listed(operator, "keyword=bib 204") == ["of the file", "sent"]
    assert await listed(operator, "keyword=bib 204&view=visitor", "id") == [seen.id]
    for view in ("visitor", "guest"):
        caller = await open_share(operator, view)
        assert await listed(caller, "keyword=BIB 204&keyword=7", "id") == [seen.id]
        assert await listed(caller, "keyword=bib") == []


async def test_terms_and_orders_are_refused_for_the_wrong_callers(
    world: World, operator: Caller
) -> None:
    await store(world, "a", rating=5)
    visitor = await open_share(operator, "visitor")
    guest = await open_share(operator, "guest")

    assert await listed(visitor) == [None]
    assert await listed(guest, field="rating") == [None]
    assert await listed(operator, "rating=4,5", "rating") == [5]
    refused = [
        (visitor, ("filename=a", "order=filename", "rating=5")),
        (guest, ("rating=5", "order=filename&cursor=zz", "filename=", "keyword=")),
        (operator, ("order=filename", "view=visitor&filename=a", "rating=6", "rating=4.5")),
        (operator, ("rating>=4", "metadata.rating>=4", "metadata.a!=4", "metadata=a<=4")),
        (operator, ("taken_to=2026-06-20T10:42Z", "taken_to=2026-06-20T10:42%2B02:00")),
        (operator, ("taken_to=2026-06-20T10:42+02:00", "taken_from=2026-06-20T25:00")),
    ]
    for caller, queries in refused:
        for query in queries:
            assert await caller.status(f"/photos?{query}") == 400, query


async def test_days_count_only_the_photos_within_the_times(world: World, operator: Caller) -> None:
    for time in ("20T09:00", "20T23:00", "21T01:00", "21T02:00", "21T09:00", "22T01:00"):
        await store(world, "a", taken_at=f"2026-06-{time}:00")
    night = "/days?by=taken&taken_from=2026-06-20T22:00&taken_to=2026-06-21T02:00"
    for days in ("", "&day=2026-06-19,2026-06-20,2026-06-21,2026-06-22"):
        page = await operator.json(night + days)
        counts = {day["day"]: day["photos"] for day in page["items"]}
        assert counts == {"2026-06-21": 2, "2026-06-20": 1}


async def test_reading_the_metadata_again_makes_a_hierarchy_private(
    world: World, operator: Caller
) -> None:
    preset = Preset(name="portfolio", stages={"resize": {"metadata": {"keep": ["keywords"]}}})
    with_levels = TextLayers(embedded={"keywords": "Cake; Clients; Unpaid"})
    photo = await store(
        world, "a", preset=preset, embedded=with_levels.embedded, keywords=("Cake", "Unpaid")
    )
    assert await listed(operator, "view=visitor&q=unpaid", "id") == [photo.id]

    change = metadata_read(photo, read_sidecars([LIGHTROOM]), at=utc_now())
    await world.photos.apply(photo.id, photo.run, change)

    assert await listed(operator, "view=visitor", "keywords") == [["Cake"]]
    for term in ("q=unpaid", "keyword=unpaid"):
        assert await listed(operator, f"view=visitor&{term}") == []
    assert await listed(operator, "q=unpaid&rating=4") == ["a"]
    document = await operator.json(f"/photos/{photo.id}")
    assert (document["rating"], document["details"]) == (4, {"keyword_paths": "Clients|Unpaid"})


def test_replacement_inherits_no_stars_and_no_outdated_paths() -> None:
    layers = TextLayers(embedded=read_sidecars([LIGHTROOM]))
    shown = layers.with_new_file("a.jpg", {"keywords": "Tart"}).shown
    assert (shown["rating"], shown["details"]) == (None, None)


async def test_migration_adds_the_exact_keys_and_the_sort_key(
    world: World, operator: Caller
) -> None:
    for name in ("b-10", "b-2", "a"):
        await store(world, name, keywords=("Cake",))
    former_keys = {
        f"found_by.{SOURCES.index('filename')}.keys": ["!97", "b"],
        f"found_by.{SOURCES.index('keywords')}.keys": ["!97", "cake"],
    }
    database = world.photos.database
    update = {"$set": former_keys, "$unset": {"name_key": ""}}
    await database["photos"].update_many({"filename": {"$ne": "a"}}, update)
    guest = await open_share(operator, "guest")
    assert KEYS_VERSION < "!97"
    assert await guest.status("/photos?order=filename") == 503

    assert await MongoSearchKeys(database).add_missing() == 2

    assert await listed(guest, "order=filename") == ["a", "b-2", "b-10"]
    assert await listed(operator, "keyword=cake&filename=b-2") == ["b-2"]


async def test_erasure_removes_the_sort_key_of_the_name(world: World) -> None:
    photo = await store(world, "quokka.jpg")
    tombstone = (await mark_deleted(world.photos, photo.id)).photo
    await MongoErasures(world.photos.database).erase_photo(tombstone, Erasure(job=1))
    assert "quokka" not in str(await world.photos.database["photos"].find_one())
