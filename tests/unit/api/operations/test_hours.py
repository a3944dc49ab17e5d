"""How many photos ended in the last hours."""

from datetime import datetime, timedelta
from itertools import pairwise

import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from support.api import api_over
from support.pipeline import World, make_photo

pytestmark = pytest.mark.mongodb


HOUR = timedelta(hours=1)


async def test_finished_photos_are_counted_by_hour(world: World) -> None:
    now = utc_now()
    for ago, status in (
        *((0.1, PhotoStatus.DONE), (0.2, PhotoStatus.DONE), (0.9, PhotoStatus.FAILED)),
        *((7, PhotoStatus.FAILED), (7, PhotoStatus.FAILED), (30, PhotoStatus.FAILED)),
    ):
        end = now - ago * HOUR
        times = {"created_at": end - timedelta(seconds=4), "finished_at": end}
        await world.photos.become(make_photo(status=status, **times))
    async with TestClient(TestServer(api_over(world))) as client:
        hours = await (await client.get("/hours")).json()
    latest, items = hours["latest"], hours["items"]
    assert (latest["done"], latest["failed"], latest["typical_s"]) == (2, 1, 4)
    begins = [datetime.fromisoformat(item["at"]) for item in items]
    assert begins[-1] <= now < begins[-1] + HOUR + timedelta(minutes=1)
    assert [later - earlier for earlier, later in pairwise(begins)] == [HOUR] * 24
    (then,) = (item for item in items if item["failed"] == 2)
    assert datetime.fromisoformat(then["at"]) <= now - 7 * HOUR
    assert sum(item["failed"] for item in items) == 3


async def test_hours_are_empty_until_the_index_exists(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def no_index(*_: object) -> None:
        return None

    monkeypatch.setattr(world.photos.counts, "ended", no_index)
    async with TestClient(TestServer(api_over(world))) as client:
        assert await (await client.get("/hours")).json() == {"latest": None, "items": []}
