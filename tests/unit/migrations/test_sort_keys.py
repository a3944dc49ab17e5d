"""A photo that was stored without the short sort key is missing from no list and no job."""

import pytest

from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.domain.values.search.taken_order import FIRST_ID, LAST_ID
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.migrations.registry import unfinished_migrations
from photo_pipeline.storage import estimates
from photo_pipeline.storage.mongo import migration_guard
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries.photo_indexes import SHORT_SORT_KEY
from photo_pipeline.storage.photos import Selection
from support.pipeline import make_photo
from support.servers.shared_database import empty_database

pytestmark = pytest.mark.mongodb

ALL = Selection(statuses=NOT_DELETED, begin=FIRST_ID)


@pytest.fixture
def database() -> Database:
    return empty_database()


async def store_without_sort_keys(database: Database) -> list[str]:
    """Store three photos, the last by an upload URL that is older; return the newest first."""
    direct_id = new_photo_id()
    photos = [make_photo(), make_photo(), make_photo(id=direct_id, listed_as=new_photo_id())]
    for photo in photos:
        await MongoPhotos(database).insert(photo)
    await database["photos"].update_many({}, {"$unset": {SHORT_SORT_KEY: ""}})
    return [photo.id for photo in reversed(photos)]


async def listed(photos: MongoPhotos) -> list[str]:
    return [photo.id for photo in await photos.page(ALL, 10)]


async def selected(photos: MongoPhotos) -> list[str]:
    return [photo_id async for ids in photos.ids(ALL) for photo_id in ids]


@pytest.mark.parametrize("read", [listed, selected])
async def test_first_read_adds_the_sort_keys(database: Database, read) -> None:
    ids = await store_without_sort_keys(database)
    assert await read(MongoPhotos(database)) == ids


async def test_first_count_adds_the_sort_keys(database: Database) -> None:
    await store_without_sort_keys(database)
    assert await MongoPhotos(database).counts.selected(ALL) == 3
    await database["photos"].update_many({}, {"$unset": {SHORT_SORT_KEY: ""}})
    assert await MongoPhotos(database).counts.between(FIRST_ID, LAST_ID) == 3


async def test_added_sort_key_is_that_of_a_new_photo(database: Database) -> None:
    for photo in (make_photo(), make_photo(listed_as=new_photo_id())):
        await MongoPhotos(database).insert(photo)
    documents = await database["photos"].find().sort("_id").to_list()
    await database["photos"].update_many({}, {"$unset": {SHORT_SORT_KEY: ""}})
    await database["photos"].insert_one({"_id": "zz damaged", "status": "done"})

    await listed(MongoPhotos(database))

    assert await database["photos"].find().sort("_id").to_list(2) == documents


async def test_large_library_refuses_lists_until_it_has_the_sort_keys(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(estimates, "EXACT_UP_TO", 2)
    ids = await store_without_sort_keys(database)
    photos = MongoPhotos(database)
    with pytest.raises(StoreUnavailableError):
        await listed(photos)
    assert "indexes" in await unfinished_migrations(database)

    assert await selected(photos) == ids  # `recover` selects photos while no role runs

    assert await listed(photos) == ids
    assert "indexes" not in await unfinished_migrations(database)


async def test_running_process_notices_a_restored_backup(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(migration_guard, "CHECK_INTERVAL_S", 0)
    photos = MongoPhotos(database)
    assert await listed(photos) == []
    ids = await store_without_sort_keys(database)
    assert await listed(photos) == ids
