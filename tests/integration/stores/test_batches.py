"""Batches of photos: one suite over the fake and the real store."""

import asyncio

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.rules.index_keys import batch_key
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus
from photo_pipeline.domain.values.uploads.batch import Batch
from photo_pipeline.storage.mongo.batches import MongoBatches
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.owner_views.stores import Batches
from photo_pipeline.storage.photos import Selection
from support.fakes.stores import FakeBatches
from support.pipeline import make_photo


@pytest.fixture(params=["fake", "mongo"])
async def batches(request: pytest.FixtureRequest, database: Database) -> Batches:
    return FakeBatches() if request.param == "fake" else MongoBatches(database)


async def test_batch_records_its_senders(batches: Batches) -> None:
    await asyncio.gather(*(batches.add("first", sender) for sender in ("ada", "shop", "ada")))
    await batches.add("second", None)
    await batches.add("first", "ada")
    second, first = await batches.page(None, 10)
    assert (second.id, second.by) == ("second", ())
    assert (first.id, sorted(first.by)) == ("first", ["ada", "shop"])
    assert await batches.page(None, 1) == [second]
    assert await batches.page(second.sort_key, 10) == [first]
    assert await batches.page(None, 10, ["first", "third"]) == [first]


async def test_photos_of_a_batch_are_counted_and_found(photos: MongoPhotos) -> None:
    mine = [make_photo(batch="b" * 64) for _ in range(3)]
    for photo in (*mine, make_photo(batch="other"), make_photo()):
        await photos.insert(photo)
    await photos.apply(mine[0].id, 1, changes.photo_deleted(mine[0], at=utc_now()))
    counted = await photos.counts.of_batches(["b" * 64, "unknown"])
    assert counted == {"b" * 64: {PhotoStatus.QUEUED: 2}, "unknown": {}}
    selection = Selection(statuses=NOT_DELETED, keys=((batch_key("b" * 64),),))
    assert [photo.id for photo in await photos.page(selection, 9)] == [mine[2].id, mine[1].id]


async def test_a_batch_is_counted_by_its_index_alone(database: Database) -> None:
    photos = MongoPhotos(database)
    await photos.ensure_indexes()
    for batch in ("a", "a", None):
        await photos.insert(make_photo(batch=batch))
    await database.command("profile", 2)
    try:
        await photos.counts.of_batches(["a"])
    finally:
        await database.command("profile", 0)
    done = await database["system.profile"].find_one({"command.aggregate": "photos"})
    assert done is not None
    assert (done["keysExamined"] > 0, done["docsExamined"]) == (True, 0)


def test_a_batch_of_a_later_release_is_read() -> None:
    assert Batch.model_validate({"_id": "a", "place": "b", "more": 1}).by == ()
