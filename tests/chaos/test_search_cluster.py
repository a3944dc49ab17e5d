"""Searches continue when a primary of PostgreSQL is killed, with replicas and with shards."""

import asyncio
import re
from functools import partial

import pytest

from photo_pipeline.search import pgvector_index
from photo_pipeline.search.vector_math import as_array
from photo_pipeline.storage.mongo.vectors import MongoVectors
from support.paths import ROOT
from support.search_indexes import (
    index_in_postgres,
    query,
    random_vectors,
    store_all,
    until_finds,
    until_reports,
)
from support.servers.postgres import execute, fetch_value, postgres_servers
from support.vectors import vector
from support.waiting import until

VECTORS = random_vectors(600)
WALKS_THROUGH_THE_GRAPH = """
    SELECT idx_scan FROM pg_stat_user_indexes WHERE indexrelname = 'photo_vectors_vector_idx'
"""
MANUAL = (ROOT / "docs/operations/pgvector.md").read_text()
SET_UP, ON_EACH_SHARD, ON_THE_FRONT, ADD_SHARD = re.findall(r"```sql\n(.*?)```", MANUAL, re.DOTALL)


@pytest.fixture
async def starter(monkeypatch):
    monkeypatch.setattr(pgvector_index, "MAX_EXACT", 10)  # so that searches use the graph
    async with postgres_servers() as starter:
        yield starter


async def start_as_in_the_manual(starter):
    """Start a server with the database "photos", whose owner is no superuser."""
    server = await starter.start()
    anywhere, _, in_the_database = SET_UP.partition("\\connect photos")
    for statement in anywhere.strip().splitlines():
        await execute(server.url(), statement)
    await execute(server.url("photos"), in_the_database)
    return server


def url_of(*servers):
    hosts = ",".join(f"127.0.0.1:{server.port}" for server in servers)
    return f"postgresql://photos:secret@{hosts}/photos"


async def until_replicated(primary, replica):
    position = await fetch_value(primary.url(), "SELECT pg_current_wal_lsn()::text")
    has_replayed = f"SELECT pg_last_wal_replay_lsn() >= '{position}'"
    await until(lambda: fetch_value(replica.url(), has_replayed))


async def assert_finds_the_best(index):
    for photo_id in list(VECTORS)[:5]:
        wanted = as_array(VECTORS[photo_id])
        best = sorted(VECTORS, key=lambda each: -as_array(VECTORS[each]) @ wanted)[:50]
        ranking = await index.rank(query(VECTORS[photo_id], limit=50))
        assert len({each for _, each in ranking.hits} & set(best)) >= 48
    selected = await index.rank(query(among=list(VECTORS)[:20]))
    assert len(selected.hits) == 20


async def fail_over(index, database, primary, replica):
    """Kill *primary*, search without it, and promote *replica*."""
    await until_reports(index, "ok")
    await assert_finds_the_best(index)
    await until_replicated(primary, replica)
    await primary.kill()
    await assert_finds_the_best(index)

    store = MongoVectors(database)
    removed = list(VECTORS)[-10:]
    for photo_id in removed:
        await store.remove(photo_id, 2)
    await store.put("new", 1, vector(), recipe=None)
    await until_reports(index, "not updated")
    await replica.run("pg_ctl", "promote")
    await until_finds(index, {*VECTORS, "new"} - {*removed})


@pytest.mark.long
async def test_searches_continue_on_a_replica(starter, database):
    primary = await start_as_in_the_manual(starter)
    replica = await starter.start(replica_of=primary)
    await store_all(database, VECTORS)
    async with index_in_postgres(database, url_of(primary, replica)) as index:
        await fail_over(index, database, primary, replica)


@pytest.mark.long
async def test_searches_continue_on_two_shards_with_replicas(starter, database):
    front, *primaries = await asyncio.gather(*(start_as_in_the_manual(starter) for _ in range(3)))
    await execute(front.url("photos"), ON_THE_FRONT)
    replicas = []
    for number, primary in enumerate(primaries):
        await execute(primary.url("photos"), ON_EACH_SHARD)
        replica = await starter.start(replica_of=primary)
        replicas.append(replica)
        replacements = {
            "primary,replica": "127.0.0.1,127.0.0.1",
            "5432,5432": f"{primary.port},{replica.port}",
            "_0": f"_{number}",
            "REMAINDER 0": f"REMAINDER {number}",
        }
        statements = ADD_SHARD
        for example, value in replacements.items():
            statements = statements.replace(example, value)
        await execute(front.url("photos"), statements)
    await store_all(database, VECTORS)
    async with index_in_postgres(database, url_of(front)) as index:
        await until_finds(index, VECTORS)
        await assert_finds_the_best(index)
        for primary in primaries:
            assert await fetch_value(url_of(primary), "SELECT count(*) FROM photo_vectors") > 200
            await until(partial(fetch_value, url_of(primary), WALKS_THROUGH_THE_GRAPH))
        await fail_over(index, database, primaries[0], replicas[0])
