"""One suite over the fake and the real store of vectors."""

import asyncio
from datetime import datetime

from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.vectors import MongoVectors
from photo_pipeline.storage.vectors import Vectors
from support.fakes.photos import FAKE_AND_REAL
from support.vectors import vector
from support.waiting import until


async def _changes(vectors: Vectors, since: datetime | None) -> dict[str, datetime]:
    return {id_: at async for page in vectors.changes(since) for id_, at in page.items()}


@FAKE_AND_REAL
async def test_later_run_replaces_the_vector_and_earlier_run_does_not(photos: MongoPhotos) -> None:
    vectors = photos.vectors
    for run, cosine in ((1, 0.1), (3, 0.2), (3, 0.3), (2, 0.4)):
        await vectors.put("a", run, vector(cosine), recipe=f"recipe {cosine}")
    await vectors.remove("a", 2)
    assert await vectors.get_all(["a", "unknown"]) == {"a": vector(0.3)}
    assert await vectors.recipes(["a", "unknown"]) == {"a": "recipe 0.3"}


@FAKE_AND_REAL
async def test_deletion_wins_a_race_with_a_run(photos: MongoPhotos) -> None:
    vectors, ids = photos.vectors, [str(number) for number in range(30)]
    writes = [(vectors.put(id_, 1, vector(), recipe="r"), vectors.remove(id_, 2)) for id_ in ids]
    await asyncio.gather(*(w for n, both in enumerate(writes) for w in both[:: 1 if n % 2 else -1]))
    assert await vectors.get_all(ids) == await vectors.recipes(ids) == {}


@FAKE_AND_REAL
async def test_changes_include_removals(photos: MongoPhotos) -> None:
    vectors = photos.vectors
    for photo_id in "ab":
        await vectors.put(photo_id, 1, vector(), recipe="r")
    stored = await _changes(vectors, None)
    assert stored.keys() == {"a", "b"}

    async def removed_later() -> datetime | None:
        await vectors.remove("a", 2)
        at = (await _changes(vectors, None))["a"]
        return at if at > stored["b"] else None

    at = await until(removed_later)
    assert await _changes(vectors, at) == {"a": at}


async def test_removal_leaves_no_vector_or_recipe_in_mongodb(database: Database) -> None:
    vectors = MongoVectors(database)
    await vectors.put("a", 1, vector(), recipe="r")
    await vectors.remove("a", 2)
    (document,) = await database["vectors"].find().to_list(None)
    assert document.keys() == {"_id", "run", "at", "removed_at"}


async def test_vectors_of_another_model_count_as_missing(database: Database) -> None:
    vectors = MongoVectors(database)
    await vectors.put("a", 1, vector(), recipe="r")
    await database["vectors"].update_one({}, {"$set": {"model": "another"}})
    assert await vectors.get_all(["a"]) == await vectors.recipes(["a"]) == {}
