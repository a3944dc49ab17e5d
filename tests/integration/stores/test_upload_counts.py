"""One suite over the fake and the real counts of uploads."""

import asyncio
from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.owners import daily_counter
from photo_pipeline.storage.mongo.access import upload_counts
from photo_pipeline.storage.mongo.access.upload_counts import MongoUploadCounts
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from support.fakes.stores import FakeUploadCounts


@pytest.fixture(params=["fake", "mongo"])
async def counts(request: pytest.FixtureRequest, database: Database) -> MongoUploadCounts:
    return FakeUploadCounts() if request.param == "fake" else MongoUploadCounts(database)


async def test_concurrent_uploads_never_pass_the_limit(counts: MongoUploadCounts) -> None:
    added = await asyncio.gather(*(counts.add("guests", 5) for _ in range(20)))
    assert added.count(True) == 5
    assert await counts.today("guests") == 5
    assert await counts.today("others") == 0
    await counts.undo_add("guests")
    assert [await counts.add("guests", 5), await counts.add("guests", 5)] == [True, False]


async def test_daily_count_resets_at_midnight(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    counts = MongoUploadCounts(database)
    await counts.ensure_indexes()
    assert await counts.add("guests", 1)
    tomorrow = utc_now() + timedelta(days=1)
    monkeypatch.setattr(upload_counts, "utc_now", lambda: tomorrow)
    assert await counts.add("guests", 1)


async def test_erasure_removes_the_owners_counts_of_all_days(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    counts, yesterday = MongoUploadCounts(database), utc_now() - timedelta(days=1)
    with monkeypatch.context() as patch:
        patch.setattr(upload_counts, "utc_now", lambda: yesterday)
        await counts.add(daily_counter("ada"), 5)
    for owner in ("ada", "grace"):
        await counts.add(daily_counter(owner), 5)
    await MongoErasures(database).erase_owner("ada", 1)
    assert await database["upload_counts"].count_documents({}) == 1
    assert await counts.today(daily_counter("grace")) == 1
