"""Labels, days and searches with translated label names."""

from datetime import UTC, datetime
from typing import Any

import pytest
from aiohttp import web

from photo_pipeline.domain.photo import first_id
from photo_pipeline.domain.values.search.terms import IndexedFacts
from support.api import Client, api_over
from support.labels import allowing
from support.pipeline import World, make_photo

pytestmark = pytest.mark.mongodb


PHOTOS = [
    ("1.jpg", ("cat", "tabby"), ("blue",)),
    ("2.jpg", ("cat", "siamese cat"), ()),
    ("harbour.jpg", ("cat",), ("blue",)),
    ("4.jpg", ("car",), ()),
    ("gallery.jpg", (), ()),
]


@pytest.fixture
async def app() -> web.Application:
    world = World(mongodb=True)
    for day, (name, tags, colours) in enumerate(PHOTOS, 1):
        found = IndexedFacts(tags=tags, colours=colours)
        photo_id = first_id(datetime(2026, 12, day, tzinfo=UTC))
        await world.photos.insert(make_photo(id=photo_id, filename=name, found=found))
    return api_over(world)


async def _get(client: Client, path: str) -> dict[str, Any]:
    async with client.get(path) as response:
        body: dict[str, Any] = await response.json()
        assert response.status == 200, body
        return body


@pytest.mark.parametrize(
    ("words", "names"),
    [
        ("gato", ["harbour.jpg", "2.jpg", "1.jpg"]),
        ("Gátos", ["harbour.jpg", "2.jpg", "1.jpg"]),
        ("ga", ["gallery.jpg", "harbour.jpg", "2.jpg", "1.jpg"]),
        ("ga harb", ["harbour.jpg"]),
        ("gato atigrado", ["1.jpg"]),
        ("carro", ["4.jpg"]),
        ("cat", ["harbour.jpg", "2.jpg", "1.jpg"]),
        ("car", ["4.jpg"]),
    ],
)
async def test_words_of_another_language_find_labels(
    client: Client, words: str, names: list[str]
) -> None:
    found = (await _get(client, f"/photos?q={words}"))["items"]
    assert [item["filename"] for item in found] == names


@pytest.mark.parametrize(
    ("query", "labels"),
    [
        ("prefix=ca", {"cat": (None, 3), "car": (None, 1)}),
        ("prefix=ca&language=de", {"cat": (None, 3), "car": (None, 1)}),
        ("prefix=ca&language=es", {"car": ("coche", 1)}),  # carro
        (
            "prefix=ga&language=es-MX",
            {"cat": ("gato", 3), "siamese cat": ("gato siamés", 1), "tabby": ("gato atigrado", 1)},
        ),
        ("prefix=cat&language=es", {"cat": ("gato", 3)}),
        ("prefix=gato&language=es&color=blue", {"cat": ("gato", 2), "tabby": ("gato atigrado", 1)}),
        ("prefix=gato&language=es&limit=1", {"cat": ("gato", 3)}),
    ],
)
async def test_labels_have_names_and_numbers(
    client: Client, query: str, labels: dict[str, tuple[str | None, int]]
) -> None:
    found = (await _get(client, f"/labels?{query}"))["labels"]
    assert {each["name"]: (each.get("text"), each["photos"]) for each in found} == labels
    assert ("text" in found[0]) is (next(iter(labels.values()))[0] is not None)


async def test_match_all_requires_every_label(client: Client) -> None:
    async def names(query: str) -> list[str]:
        return [item["filename"] for item in (await _get(client, f"/photos?{query}"))["items"]]

    assert await names("label=tabby,siamese cat") == ["2.jpg", "1.jpg"]
    assert await names("label=tabby,siamese cat&match=all") == []
    assert await names("label=tabby&label=cat&color=blue&match=all") == ["1.jpg"]
    for query in ("match=all", "match=all&folder=1890"):
        async with client.get(f"/photos?{query}") as response:
            assert response.status == 400, query


async def test_days_count_only_matching_photos(client: Client) -> None:
    async def days(query: str) -> dict[str, int]:
        return {item["day"]: item["photos"] for item in (await _get(client, query))["items"]}

    assert await days("/days?q=gato&color=blue") == {"2026-12-03": 1, "2026-12-01": 1}
    assert await days("/days?day=2026-12-02,2026-11-02&day=2026-12-04") == {
        "2026-12-04": 1,
        "2026-12-02": 1,
    }
    assert await days("/days?day=2026-12-02&day=2026-12-04&label=car") == {"2026-12-04": 1}
    assert await days("/days?day=2026-12-02&from=2026-12-03") == {}
    page = await _get(client, "/days?label=cat&limit=1")
    assert await days(f"/days?label=cat&limit=1&cursor={page['next_cursor']}") == {"2026-12-02": 1}


async def test_invalid_language_or_day_is_refused(client: Client) -> None:
    for query in ("/labels?prefix=ga&language=1", "/days?day=soon"):
        async with client.get(query) as response:
            assert response.status == 400, query


@pytest.mark.parametrize("query", ["label=cat,Monkey", "label=mono", "q=two+monkeys"])
async def test_search_names_a_withheld_label_until_it_is_allowed(
    client: Client, query: str
) -> None:
    assert (await _get(client, f"/photos?{query}"))["withheld_labels"] == ["monkey"]
    with allowing("monkey"):
        assert "withheld_labels" not in await _get(client, f"/photos?{query}")
