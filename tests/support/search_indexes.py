"""Open the search indexes on real servers, and fill MongoDB with vectors for them."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, suppress

import numpy as np

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.vectors import DIMENSIONS, MODEL
from photo_pipeline.errors import SearchUnavailableError
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.search.index import VectorIndex
from photo_pipeline.search.live_index import LiveIndex
from photo_pipeline.search.pgvector_index import open_pgvector_index
from photo_pipeline.search.ranking import Query
from photo_pipeline.search.vector_math import as_array, mean_vector
from photo_pipeline.storage.mongo.installation.search_progress import MongoSearchProgress
from photo_pipeline.storage.mongo.vectors import MongoVectors
from support.vectors import vector
from support.waiting import until


def random_vectors(count):
    """Return vectors by id. They vary in few directions, as those of real photos do."""
    chance = np.random.default_rng(1)
    directions = chance.normal(0, 0.006, (16, DIMENSIONS))
    values = mean_vector() + chance.normal(0, 1, (count, 16)) @ directions
    values /= np.linalg.norm(values, axis=1, keepdims=True)
    return {f"{number:05}": row.astype("<f2").tobytes() for number, row in enumerate(values)}


async def store_all(database, vectors):
    fields = {"run": 1, "at": utc_now(), "model": MODEL, "recipe": None}
    await database["vectors"].insert_many(
        {"_id": photo_id, "vector": values, **fields} for photo_id, values in vectors.items()
    )


def query(values=None, **fields):
    """Return a query that every photo matches, unless *fields* say otherwise."""
    defaults = {"min_score": -1, "limit": 1000}
    return Query(vector=as_array(values or vector()), **defaults | fields)


@asynccontextmanager
async def index_in_memory(database):
    with ThreadPoolExecutor(1) as thread:
        live = LiveIndex(VectorIndex(mean_vector(), 100_000), MongoVectors(database), thread)
        async with run_in_background(live.follow()):
            yield live


def index_in_postgres(database, url, installation="this one"):
    async def storage_id():
        return installation

    return open_pgvector_index(
        url,
        mean=mean_vector(),
        vectors=MongoVectors(database),
        progress=MongoSearchProgress(database),
        installation=storage_id,
    )


async def until_finds(index, photo_ids):
    """Wait until *index* is complete, and has exactly *photo_ids*."""

    async def finds():
        with suppress(SearchUnavailableError):
            if (await index.rank(query(limit=1))).incomplete:
                return False
            ranking = await index.rank(query(limit=10_000))
            return {each for _, each in ranking.hits} == set(photo_ids)
        return False

    await until(finds)


async def problem_of(index):
    """Return what ``/readyz`` would report for an index in PostgreSQL."""
    try:
        await index.check()
    except SearchUnavailableError as error:
        return error.message
    return "ok"


async def until_reports(index, text):
    """Return the first problem of *index* that contains *text*."""

    async def reports():
        problem = await problem_of(index)
        return text in problem and problem

    return await until(reports)
