"""Lists and jobs find each photo once, also while photos change their status."""

import asyncio
import random
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries.photo_indexes import SHORT_SORT_KEY
from photo_pipeline.storage.photos import Selection
from support.pipeline import make_photo

PHOTOS = 300
PAGE = 200
READS = 10
URL = PublicUrl("https://example.org", Signer(secrets=(b"a secret of this test",)))
SELECTION = Selection(statuses=NOT_DELETED, owners=("ana",))


@pytest.fixture
async def newest_first(database: Database) -> AsyncIterator[list[str]]:
    """Yield the ids of photos whose status changes all the time."""
    photos = MongoPhotos(database)
    await photos.insert(make_photo(owner="ana"))
    collection = database["photos"]
    template = await collection.find_one_and_delete({}, {SHORT_SORT_KEY: False})
    ids = [new_photo_id() for _ in range(PHOTOS)]
    await collection.insert_many({**template, "_id": each} for each in ids)
    # These photos make the index of all ids a bad choice for the query planner.
    others = ({"_id": new_photo_id(), "status": PhotoStatus.DELETED} for _ in range(PHOTOS))
    await collection.insert_many(others)
    await MongoPhotos(database).ensure_indexes()  # adds the sort keys
    stop = asyncio.Event()

    async def change_statuses() -> None:
        chance = random.Random(1)  # noqa: S311
        while not stop.is_set():
            changed = {"status": chance.choice(NOT_DELETED), "updated_at": utc_now()}
            await collection.update_many(
                {"_id": {"$in": chance.sample(ids, 50)}}, {"$set": changed}
            )

    # Let writes interrupt a read often, as they do on a busy server.
    admin = database.client.admin
    before = await admin.command("setParameter", internalQueryExecYieldIterations=1)
    writer = asyncio.create_task(change_statuses())
    yield sorted(ids, reverse=True)
    stop.set()
    await admin.command("setParameter", internalQueryExecYieldIterations=before["was"])
    await writer


@pytest.mark.parametrize("order", [{}, {"oldest_first": True}, {"by_taken": True}], ids=str)
async def test_page_skips_no_photo(database: Database, newest_first: list[str], order) -> None:
    photos = MongoPhotos(database)
    selection = replace(SELECTION, **order)
    expected = newest_first[::-1] if selection.oldest_first else newest_first
    for _ in range(READS):
        page = await photos.page(selection, PAGE)
        assert [photo.id for photo in page] == expected[:PAGE]


async def test_summaries_skip_no_photo(database: Database, newest_first: list[str]) -> None:
    photos = MongoPhotos(database)
    for _ in range(READS):
        page = await photos.summaries(SELECTION, PAGE, URL)
        assert [each.sort_key for each in page] == newest_first[:PAGE]


async def test_job_skips_no_photo(database: Database, newest_first: list[str]) -> None:
    photos = MongoPhotos(database)
    for _ in range(READS):
        selected = [each async for chunk in photos.ids(SELECTION) for each in chunk]
        assert selected == newest_first


async def test_second_query_reads_only_recently_changed_photos(database: Database) -> None:
    photos = MongoPhotos(database)
    await photos.ensure_indexes()
    for _ in range(20):
        await photos.insert(make_photo(updated_at=utc_now() - timedelta(minutes=1)))
    await photos.insert(make_photo(updated_at=utc_now() + timedelta(hours=1)))
    await database.command("profile", 2)
    await photos.page(Selection(statuses=NOT_DELETED), PAGE)
    await database.command("profile", 0)
    plans = database["system.profile"].find({"planSummary": "IXSCAN { updated_at: 1 }"})
    assert {plan["docsExamined"] async for plan in plans} == {1}
