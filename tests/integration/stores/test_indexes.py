"""The collection ``photos`` stays below MongoDB's limit of 64 indexes."""

from pathlib import Path

import pymongo
import pytest
from bson import json_util
from pymongo import IndexModel

from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import IndexRefusedError, StoreUnavailableError
from photo_pipeline.roles.resources import mongo_stores
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries.photo_indexes import INDEXES, OLD_KEYS
from photo_pipeline.storage.photos import Selection
from released.archives import stored_by
from released.releases import RELEASES

MIN_FREE_INDEXES = 12  # for operators, and for a shard key
FORMER_INDEXES = json_util.loads(Path(__file__).with_name("former_indexes.json").read_text())
"""The indexes of 1.0.0, which include those of all earlier releases."""


async def _names(database: Database) -> set[str]:
    await mongo_stores(database).ensure_indexes()
    return set(await database["photos"].index_information())


@pytest.mark.parametrize(
    "release",
    [
        pytest.param(RELEASES[-1], marks=pytest.mark.smoke),
        *(pytest.param(release, marks=pytest.mark.long) for release in RELEASES[:-1]),
    ],
    ids=lambda release: release.name,
)
async def test_upgrade_of_a_full_collection_keeps_the_operators_indexes(
    database: Database, release: Path
) -> None:
    stored = json_util.loads((stored_by(release) / "documents.json").read_text())["photos"]
    await database.command("createIndexes", "photos", indexes=FORMER_INDEXES)
    await database["photos"].insert_many(stored)
    own = [IndexModel(["status", "width"]), IndexModel("metadata.sku"), IndexModel("listed_as")]
    own_names = await database["photos"].create_indexes(own)
    assert len(await database["photos"].index_information()) == client.MAX_INDEXES

    declared = {"_id_", *(index.document["name"] for index in INDEXES)}
    assert await _names(database) == {*declared, *own_names}
    assert len(declared) + MIN_FREE_INDEXES <= client.MAX_INDEXES
    listed = await MongoPhotos(database).page(Selection(statuses=tuple(PhotoStatus)), 1000)
    assert {photo.id for photo in listed} == {each["_id"] for each in stored}


async def test_operators_index_with_a_retired_name_stays(database: Database) -> None:
    await _names(database)
    name = await database["photos"].create_index(["found.faces", ("_id", -1)])
    assert name in {index["name"] for index in FORMER_INDEXES}
    assert name in await _names(database)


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
