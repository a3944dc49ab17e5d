"""The collection ``photos`` stays below MongoDB's limit of 64 indexes."""

from pathlib import Path

import pymongo
import pytest
from pymongo import IndexModel

from photo_pipeline.errors import IndexRefusedError, StoreUnavailableError
from photo_pipeline.roles.resources import mongo_stores
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries.photo_indexes import OLD_KEYS

MAX_OWN_INDEXES = 61  # the rest is for operators, and for a shard key
EVER_CREATED = Path(__file__).with_name("photo_indexes.txt")


@pytest.mark.smoke
async def test_new_and_upgraded_databases_have_room_for_more_indexes(database: Database) -> None:
    """An upgraded database has the indexes of all releases, except those of former keys."""
    await mongo_stores(database).ensure_indexes()
    created = set(await database["photos"].index_information())
    lines = EVER_CREATED.read_text().splitlines()
    ever_created = {line for line in lines if not line.startswith("#")}
    assert created - ever_created == set(), f"add these names to {EVER_CREATED.name}"
    assert len(ever_created) <= MAX_OWN_INDEXES


async def test_indexes_of_former_search_keys_are_dropped(database: Database) -> None:
    photos = database["photos"]
    for version in ("!97", "!98"):
        outdated = {"found_by.keys.0": {"$gt": version}}
        name = f"keys_before_{version}"
        await photos.create_index("created_at", name=name, partialFilterExpression=outdated)
    await MongoPhotos(database).ensure_indexes()
    names = await photos.index_information()
    assert [name for name in names if name.startswith("keys_before_")] == [OLD_KEYS]


async def test_conflicting_index_is_refused_with_the_reason(database: Database) -> None:
    await database["jobs"].create_index("other", name="taken")
    with pytest.raises(IndexRefusedError, match=r"collection jobs: .*same name"):
        await client.create_indexes(database["jobs"], [IndexModel("field", name="taken")])


async def test_outage_is_no_refusal(closed_port: int) -> None:
    async with open_database(f"mongodb://127.0.0.1:{closed_port}/photos") as database:
        with pytest.raises(StoreUnavailableError) as raised, pymongo.timeout(0.1):
            await client.create_indexes(database["photos"], [IndexModel("field")])
    assert not isinstance(raised.value, IndexRefusedError)
