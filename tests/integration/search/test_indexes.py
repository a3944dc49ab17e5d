"""One suite over the index in memory and the index in PostgreSQL, both following MongoDB."""

from contextlib import AsyncExitStack
from datetime import timedelta

import numpy as np
import pytest

from photo_pipeline.domain.rules.vectors import DIMENSIONS
from photo_pipeline.search import pgvector_index
from photo_pipeline.search.vector_math import Classifier, as_array
from photo_pipeline.storage.mongo.vectors import MongoVectors
from support.search_indexes import (
    index_in_memory,
    index_in_postgres,
    query,
    random_vectors,
    store_all,
    until_finds,
    until_reports,
)
from support.vectors import vector


@pytest.fixture
def store(database):
    return MongoVectors(database)


@pytest.fixture(params=["memory", "pgvector", "pgvector's graph"])
async def index_of(request, database, postgres, monkeypatch):
    """Return a function that stores vectors, and then starts the index."""
    if request.param == "pgvector's graph":
        monkeypatch.setattr(pgvector_index, "MAX_EXACT", 10)

    async def start(vectors):
        await store_all(database, vectors)
        if request.param == "memory":
            index = await stack.enter_async_context(index_in_memory(database))
            await index.wait_until_loaded()
        else:
            opening = index_in_postgres(database, await postgres.new_database())
            index = await stack.enter_async_context(opening)
            await until_reports(index, "ok")
        return index

    async with AsyncExitStack() as stack:
        yield start


async def hits_of(index, values=None, **fields):
    return (await index.rank(query(values, **fields))).hits


async def test_existing_library_is_ranked_by_cosine(index_of):
    vectors = random_vectors(1200)  # more than MongoDB returns at once, all of the same time
    index = await index_of(vectors)
    wanted = as_array(vectors["00007"])
    cosines = {photo_id: float(as_array(each) @ wanted) for photo_id, each in vectors.items()}
    ranking = await index.rank(query(vectors["00007"], min_score=0.7, limit=2000))
    assert not ranking.incomplete
    assert ranking.hits == sorted(ranking.hits, reverse=True)
    found = {photo_id: score for score, photo_id in ranking.hits}
    assert found == pytest.approx({each: cosines[each] for each in found}, abs=0.002)
    assert min(found.values()) >= 0.7
    assert found.keys() >= {each for each, cosine in cosines.items() if cosine > 0.702}
    assert 50 < len(found) < 1000


async def test_pages_neither_repeat_nor_skip(index_of):
    vectors = random_vectors(100)
    index = await index_of(vectors)
    paged = []
    while page := await hits_of(index, vectors["00007"], limit=7, after=(paged or [None])[-1]):
        paged += page
    assert paged == await hits_of(index, vectors["00007"])
    assert len(paged) == 100


async def test_selection_is_ranked_completely_also_with_equal_scores(index_of):
    vectors = {f"{number:02}": vector(0.9 - number // 10 / 10) for number in range(40)}
    index = await index_of(vectors)
    among = [*list(vectors)[::2], "unknown"]
    paged = []
    while page := await hits_of(index, among=among, limit=3, after=(paged or [None])[-1]):
        paged += page
    assert paged == [hit for hit in await hits_of(index) if hit[1] in among]
    assert len(paged) == 20
    assert await hits_of(index, among=[]) == []


async def test_photos_of_a_class_are_left_out(index_of):
    index = await index_of({f"{number:02}": vector(number / 20) for number in range(20)})
    weights = np.zeros(DIMENSIONS, np.float32)
    weights[:2] = 4, -1
    hits = await hits_of(index, without=Classifier(weights, threshold=1), limit=3)
    assert [photo_id for _, photo_id in hits] == ["09", "08", "07"]


async def test_changes_arrive_even_if_they_become_visible_late(index_of, store, database):
    index = await index_of({"kept": vector(0.5), "removed": vector(), "replaced": vector()})
    await store.remove("removed", 2)
    await store.put("replaced", 2, vector(0.1), recipe=None)
    await store.put("new", 1, vector(0.9), recipe=None)
    await until_finds(index, ["kept", "replaced", "new"])
    assert [photo_id for _, photo_id in await hits_of(index)] == ["new", "kept", "replaced"]
    newest = await database["vectors"].find_one({"_id": "new"})
    late = newest | {"_id": "late", "at": newest["at"] - timedelta(seconds=1)}
    await database["vectors"].insert_one(late)
    await until_finds(index, ["kept", "replaced", "new", "late"])


async def test_invalid_vectors_do_not_affect_the_others(index_of):
    invalid = {
        str(value): np.full(DIMENSIONS, value, "<f2").tobytes()
        for value in (np.nan, np.inf, 65_504, -65_504)
    }
    index = await index_of(invalid | {"valid": vector(0.9)})
    assert [photo_id for _, photo_id in await hits_of(index, min_score=0.5)] == ["valid"]
