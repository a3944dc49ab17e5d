"""The photos of each day, in the reader's time zone."""

from collections import Counter
from datetime import UTC, datetime, timedelta
from random import Random
from typing import Any
from unittest.mock import patch

import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.endpoints.photos import days as days_endpoint
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import first_id, utc_now
from photo_pipeline.domain.rules import changes
from support.api import Client, api_over
from support.pipeline import World, make_photo

pytestmark = [pytest.mark.mongodb, pytest.mark.slow]


TIMES = [
    datetime(2026, 3, 28, 22, 59, tzinfo=UTC),  # 23:59 in Berlin, the day before summer time
    datetime(2026, 3, 28, 23, 0, tzinfo=UTC),  # midnight in Berlin
    datetime(2026, 3, 29, 21, 59, tzinfo=UTC),  # 23:59: a day of 23 hours
    datetime(2026, 3, 29, 22, 0, tzinfo=UTC),
    datetime(2026, 12, 23, 12, 0, tzinfo=UTC),
]


@pytest.fixture
async def app() -> web.Application:
    world = World(mongodb=True)
    for at in TIMES:
        await world.photos.insert(make_photo(id=first_id(at)))
    deleted = make_photo(id=first_id(TIMES[-1] + timedelta(days=1)))
    await world.photos.insert(deleted)
    await world.photos.apply(deleted.id, 1, changes.photo_deleted(deleted, at=utc_now()))
    return api_over(world)


async def _get(client: Client, path: str, **query: Any) -> dict[str, Any]:
    async with client.get(path, params=query) as response:
        body: dict[str, Any] = await response.json()
        assert response.status == 200, body
        return body


@pytest.mark.parametrize(
    ("zone", "expected"),
    [
        ("Europe/Berlin", {"2026-12-23": 1, "2026-03-30": 1, "2026-03-29": 2, "2026-03-28": 1}),
        ("europe berlin", {"2026-12-23": 1, "2026-03-30": 1, "2026-03-29": 2, "2026-03-28": 1}),
        ("UTC", {"2026-12-23": 1, "2026-03-29": 2, "2026-03-28": 2}),
        ("Pacific/Kiritimati", {"2026-12-24": 1, "2026-03-30": 2, "2026-03-29": 2}),
    ],
)
async def test_days_begin_at_midnight_of_the_zone(
    client: Client, zone: str, expected: dict[str, int]
) -> None:
    page = await _get(client, "/days", zone=zone)
    assert {item["day"]: item["photos"] for item in page["items"]} == expected
    assert page["next_cursor"] is None


async def test_the_cursor_of_a_day_leads_to_its_photos(client: Client) -> None:
    days = (await _get(client, "/days", zone="Europe/Berlin"))["items"]
    newest = [
        (await _get(client, "/photos", cursor=day["cursor"], limit=1))["items"][0]["id"]
        for day in days
    ]
    assert newest == [first_id(TIMES[n]) for n in (4, 3, 2, 0)]


async def test_pages_of_days_join(client: Client) -> None:
    whole = (await _get(client, "/days"))["items"]
    joined, query = [], {"limit": 1}
    while query:
        page = await _get(client, "/days", **query)
        joined += page["items"]
        query = {"limit": 1, "cursor": page["next_cursor"]} if page["next_cursor"] else {}
    assert joined == whole
    assert len(joined) == 3


@pytest.mark.parametrize("zone", ["Mars", "Europe", ""])
async def test_an_unknown_zone_is_refused(client: Client, zone: str) -> None:
    async with client.get("/days", params={"zone": zone}) as response:
        problem = await response.json()
    assert (response.status, problem["code"]) == (400, "invalid_request")
    assert problem["detail"] == "invalid query: zone: must be a time zone, such as Europe/Berlin"


@pytest.mark.parametrize("day", ["0001-01-01", "9999-12-31"])
@pytest.mark.parametrize("zone", ["Pacific/Kiritimati", "Pacific/Pago_Pago"])
async def test_first_and_last_day_of_the_calendar_are_empty(
    client: Client, day: str, zone: str
) -> None:
    page = await _get(client, "/days", day=day, zone=zone)
    assert page["items"] == []


async def _add_library(app: web.Application) -> dict[str, Counter[str]]:
    """Add days of 1 to 12 photos before TIMES; return their counts for each order."""
    random = Random(1)  # noqa: S311  # not for secrets
    counts: dict[str, Counter[str]] = {"uploaded": Counter(), "taken": Counter()}
    for day in range(30):
        for _ in range(random.choice((1, 1, 2, 12))):
            at = TIMES[0] - timedelta(days=2 + day, milliseconds=random.randrange(10**6))
            taken_at = f"2019-07-{random.randint(1, 28):02}T10:00:00"
            photo = make_photo(id=first_id(at), owner="ada", taken_at=taken_at)
            await app[SERVICES].stores.photos.insert(photo)
            counts["uploaded"][at.date().isoformat()] += 1
            counts["taken"][taken_at[:10]] += 1
    return counts


@pytest.mark.parametrize("max_cursors", [1, 5, 1000])
async def test_days_that_a_read_cuts_are_counted_whole(
    app: web.Application, client: Client, monkeypatch: pytest.MonkeyPatch, max_cursors: int
) -> None:
    monkeypatch.setattr(days_endpoint, "MAX_CURSORS", max_cursors)
    monkeypatch.setattr(days_endpoint, "LARGE_DAY", 10)
    for order, expected in (await _add_library(app)).items():
        counted, query = [], {"by": order, "owner": "ada", "limit": 7}
        while query:
            page = await _get(client, "/days", **query)
            counted += [(item["day"], item["photos"]) for item in page["items"]]
            query = page["next_cursor"] and query | {"cursor": page["next_cursor"]}
        assert counted == sorted(expected.items(), reverse=True)


@pytest.mark.parametrize("order", ["uploaded", "taken"])
async def test_small_days_need_one_read(app: web.Application, client: Client, order: str) -> None:
    expected = (await _add_library(app))[order]
    photos = app[SERVICES].stores.photos
    with (
        patch.object(photos, "cursors", wraps=photos.cursors) as read,
        patch.object(photos.counts, "selected", wraps=photos.counts.selected) as count,
    ):
        page = await _get(client, "/days", by=order, owner="ada", limit=200)
    assert (len(page["items"]), read.call_count, count.call_count) == (len(expected), 1, 0)


async def test_days_of_hundreds_of_photos_share_their_reads() -> None:
    world = World(mongodb=True)
    photo = make_photo().model_dump(by_alias=True)
    times = (
        TIMES[0] - timedelta(days=day, seconds=second) for day in range(10) for second in range(250)
    )
    await world.photos.database["photos"].insert_many(photo | {"_id": first_id(at)} for at in times)
    async with TestClient(TestServer(api_over(world))) as client:
        with patch.object(world.photos, "cursors", wraps=world.photos.cursors) as read:
            page = await _get(client, "/days", limit=10)
    assert [item["photos"] for item in page["items"]] == [250] * 10
    assert read.call_count == 2
