"""The photos of each day, in the reader's time zone."""

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from aiohttp import web

from photo_pipeline.domain import changes
from photo_pipeline.domain.photo import first_id, utc_now
from support.api import Client, api_over
from support.pipeline import World, make_photo

pytestmark = pytest.mark.mongodb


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
