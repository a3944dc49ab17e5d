"""Streams and lists of an owner examine its photos or the recent changes, whichever are fewer."""

from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.storage.mongo.photo_changes import short_sort_key
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries.photo_indexes import INDEXES, SHORT_SORT_KEY
from photo_pipeline.storage.photos import Selection
from support.pipeline import World, make_photo

pytestmark = pytest.mark.mongodb

MANY = 300
OWNERS = ("ada",)


async def listed(photos: MongoPhotos) -> list[str]:
    newest = await photos.page(Selection(statuses=NOT_DELETED, owners=OWNERS), 3)
    return [photo.id for photo in reversed(newest)]


async def swept(photos: MongoPhotos) -> list[str]:
    return [photo_id async for photo_id, _ in photos.revisions_since(utc_now(), owners=OWNERS)]


async def replayed(photos: MongoPhotos) -> list[str]:
    return [photo.id async for photo in photos.changed_since(utc_now(), owners=OWNERS)]


@pytest.fixture
async def photos(world: World) -> AsyncIterator[MongoPhotos]:
    """The store with the indexes for an owner's list, which other tests do without."""
    collection = world.photos.database["photos"]
    wanted = ("newest_by_owner", "owner_1_status_1_bytes_1")
    of_lists = [each for each in INDEXES if each.document["name"] in wanted]
    names = await collection.create_indexes(of_lists)
    yield world.photos
    for name in names:
        await collection.drop_index(name)


@pytest.mark.parametrize(
    ("owner", "age", "max_examined"),
    [("ben", timedelta(hours=-1), 20), ("ada", timedelta(hours=1), 40)],
    ids=["busy site", "large owner"],
)
async def test_few_documents_are_examined(
    photos: MongoPhotos, owner: str, age: timedelta, max_examined: int
) -> None:
    async def examined() -> int:
        status = await photos.database.command("serverStatus")
        return status["metrics"]["queryExecutor"]["scannedObjects"]

    other = {"owner": owner, "status": "done", "revision": 1, "updated_at": utc_now() - age}
    await photos.database["photos"].insert_many(
        {"_id": photo_id, SHORT_SORT_KEY: short_sort_key(photo_id), **other}
        for photo_id in (new_photo_id() for _ in range(MANY))
    )
    own_ids = []
    for minutes in (1, 2, 3):  # in the future, so that they stay recent on a slow machine
        photo = make_photo(owner="ada", updated_at=utc_now() + timedelta(hours=2, minutes=minutes))
        await photos.insert(photo)
        own_ids.append(photo.id)
    reads: list[Callable[[MongoPhotos], Awaitable[list[str]]]] = [listed, swept, replayed]
    for read in reads:
        before = await examined()
        assert await read(photos) == own_ids
        assert await examined() - before <= max_examined, read
