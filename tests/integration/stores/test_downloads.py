"""One suite over the fake and the real store of prepared downloads."""

from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.storage.mongo.access.credentials import (
    MAX_DOWNLOADS_PER_OWNER,
    Download,
    MongoDownloads,
)
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.owner_views.stores import Downloads
from support.fakes.stores import FakeDownloads


@pytest.fixture(params=["fake", "mongo"])
async def store(request: pytest.FixtureRequest, database: Database) -> Downloads:
    if request.param == "fake":
        return FakeDownloads()
    downloads = MongoDownloads(database)
    await downloads.ensure_indexes()
    return downloads


async def test_a_download_is_found_until_it_expires(store: Downloads) -> None:
    photos = tuple(new_photo_id() for _ in range(10_000))  # the maximum
    known, old = (
        Download(id=name, photos=photos, picture="w1280", expires_at=utc_now() + lifetime)
        for name, lifetime in (("known", timedelta(hours=1)), ("old", timedelta()))
    )
    for download in (known, old):
        assert await store.find(download.id) is None
        await store.add(download)
    assert await store.find("known") == known
    assert await store.find("old") is None


async def test_owner_keeps_only_the_newest_downloads(store: Downloads) -> None:
    owners = [None, "grace", *["ada"] * (MAX_DOWNLOADS_PER_OWNER + 1)]
    for number, owner in enumerate(owners):
        at = utc_now() + timedelta(hours=1, seconds=number)
        await store.add(
            Download(id=str(number), photos=(), picture="w1280", expires_at=at, owner_hash=owner)
        )
    assert [number for number in range(len(owners)) if not await store.find(str(number))] == [2]
