"""What only the index in PostgreSQL does: share, resume, repair and maintain itself."""

import asyncio
import random
from contextlib import closing, suppress
from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import SearchUnavailableError
from photo_pipeline.search import pgvector_index
from photo_pipeline.storage.mongo.installation.search_progress import MongoSearchProgress
from photo_pipeline.storage.mongo.vectors import MongoVectors
from photo_pipeline.storage.postgres.maintenance import maintain
from photo_pipeline.storage.postgres.reader import MAX_GRAPH_HITS
from photo_pipeline.storage.postgres.writer import LockedTables, VectorWriter
from support.search_indexes import (
    index_in_postgres,
    problem_of,
    query,
    random_vectors,
    store_all,
    until_finds,
    until_reports,
)
from support.servers.postgres import PASSWORD, execute, fetch_value
from support.vectors import vector
from support.waiting import until

VERSIONS_OF_ROWS = "SELECT array_agg(xmin::text ORDER BY id) FROM photo_vectors"
END_OTHER_CONNECTIONS = """
    SELECT pg_terminate_backend(pid) FROM pg_stat_activity
    WHERE datname = current_database() AND pid <> pg_backend_pid()
"""
IS_GRAPH = "indexrelid = to_regclass('photo_vectors_graph')"
HAS_GRAPH = f"SELECT indisvalid FROM pg_index WHERE {IS_GRAPH}"


@pytest.fixture
async def url(postgres):
    return await postgres.new_database()


@pytest.fixture
def store(database):
    return MongoVectors(database)


async def fill(database, url, vectors):
    await store_all(database, vectors)
    async with index_in_postgres(database, url) as index:
        await until_finds(index, vectors)
        await until(lambda: fetch_value(url, HAS_GRAPH))


async def test_interrupted_filling_shows_its_progress_and_continues(database, url, monkeypatch):
    vectors = random_vectors(1500)
    await store_all(database, vectors)

    async def hang(*_):
        await asyncio.Event().wait()

    with monkeypatch.context() as patch:
        patch.setattr(LockedTables, "move_bookmark", hang)  # follows the first batch
        async with index_in_postgres(database, url) as index:
            await until_reports(index, "filling: 1,000 of about 1,500 vectors")
            assert (await index.rank(query(limit=5))).incomplete
    async with index_in_postgres(database, url) as index:
        await until_finds(index, vectors)
        assert index.size == 1500


async def test_replicas_of_the_role_write_each_vector_once(database, url, store):
    async with index_in_postgres(database, url) as one, index_in_postgres(database, url) as other:
        await store_all(database, random_vectors(50))
        await until_finds(one, random_vectors(50))
        written = await fetch_value(url, VERSIONS_OF_ROWS)
        await store.put("new", 1, vector(), recipe=None)
        for index in (one, other):
            await until_finds(index, [*random_vectors(50), "new"])
        assert (await fetch_value(url, VERSIONS_OF_ROWS))[:-1] == written


@pytest.mark.parametrize("cause", ["recover", "a long pause"])
async def test_index_is_compared_with_mongodb_when_it_may_have_missed_changes(database, url, cause):
    await fill(database, url, {"kept": vector(), "lost": vector(0.5)})
    (version_of_kept, _) = await fetch_value(url, VERSIONS_OF_ROWS)
    old = {"_id": "old", "at": utc_now() - timedelta(days=30)}
    lost = await database["vectors"].find_one_and_delete({"_id": "lost"})
    await database["vectors"].insert_one(lost | old)
    if cause == "recover":
        await MongoSearchProgress(database).begin_generation()
    else:
        await execute(url, "UPDATE photo_vectors_state SET polled_at = now() - interval '7 days'")
    async with index_in_postgres(database, url) as index:
        await until_finds(index, ["kept", "old"])
        assert index.size == 2
    assert (await fetch_value(url, VERSIONS_OF_ROWS))[0] == version_of_kept


async def test_index_matches_mongodb_after_random_changes_and_restarts(database, url, store):
    chance = random.Random(1)  # noqa: S311
    cosines = {}
    for run in range(1, 7):
        async with index_in_postgres(database, url) as index:
            await until_reports(index, "ok")
            for _ in range(15):
                photo_id = str(chance.randrange(12))
                if chance.random() < 0.3:
                    await store.remove(photo_id, run)
                    cosines.pop(photo_id, None)
                else:
                    cosines[photo_id] = chance.random()
                    await store.put(photo_id, run, vector(cosines[photo_id]), recipe=None)
                if chance.random() < 0.3:
                    index._follower.poller._requested.set()  # the next changes race with a poll
            if chance.random() < 0.3:
                await execute(url, END_OTHER_CONNECTIONS)

    async def has_every_change():
        with suppress(SearchUnavailableError):
            scores = {photo_id: score for score, photo_id in (await index.rank(query())).hits}
            return scores == pytest.approx(cosines, abs=0.002) and index.size == len(cosines)
        return False

    async with index_in_postgres(database, url) as index:
        await until(has_every_change)


async def test_dropped_table_is_filled_again(database, url):
    await store_all(database, {"a": vector()})
    async with index_in_postgres(database, url) as index:
        await until(lambda: fetch_value(url, HAS_GRAPH))
        await execute(url, "DROP TABLE photo_vectors; DROP EXTENSION vector")
        await until_finds(index, ["a"])


async def test_index_of_another_installation_is_neither_used_nor_emptied(database, url):
    await fill(database, url, {"a": vector()})
    await database["vectors"].delete_many({})
    await MongoSearchProgress(database).forget()
    async with index_in_postgres(database, url, "another one") as index:
        await until(lambda: index._follower.problem)
        with pytest.raises(SearchUnavailableError, match="another installation"):
            await index.rank(query())
        assert await fetch_value(url, "SELECT count(*) FROM photo_vectors") == 1
        await execute(url, "DROP TABLE photo_vectors_state")  # as the message says
        await until_finds(index, [])


async def test_index_that_is_behind_says_so(database, url, monkeypatch):
    await fill(database, url, {"a": vector()})

    async def lock_is_held():
        async with writer.lock() as tables:
            if tables is None:  # the last index has yet to disconnect
                return False
            await execute(url, "UPDATE photo_vectors_state SET indexed_until = '2020-01-02 03:04Z'")
            async with index_in_postgres(database, url) as index:
                assert (await index.rank(query())).incomplete
                assert "lacks the changes since 2020-01-02 03:04:00" in await problem_of(index)
                assert index.indexed_until.year == 2020
            return True

    with closing(VectorWriter(url)) as writer:
        await until(lock_is_held)


async def test_walk_through_the_graph_that_ends_early_is_incomplete(database, url, monkeypatch):
    vectors = random_vectors(MAX_GRAPH_HITS + 500)
    await store_all(database, vectors)
    monkeypatch.setattr(pgvector_index, "MAX_EXACT", 10)
    async with index_in_postgres(database, url) as index:
        await until_reports(index, "ok")
        first = await index.rank(query(limit=MAX_GRAPH_HITS - 100))
        last = await index.rank(query(after=first.hits[-1]))
        assert (first.incomplete, last.incomplete) == (False, True)
        assert len(first.hits) + len(last.hits) <= MAX_GRAPH_HITS


async def test_maintenance_replaces_a_broken_graph_and_clears_removed_vectors(database, url, store):
    vectors = random_vectors(200)
    await fill(database, url, vectors)
    await execute(url, f"UPDATE pg_index SET indisvalid = false WHERE {IS_GRAPH}")

    async def is_maintained(condition):
        await maintain(url)
        return await fetch_value(url, condition)

    await until(lambda: is_maintained(HAS_GRAPH))
    sent = await fetch_value(
        url, "SELECT halfvec_send(vector) FROM photo_vectors WHERE id = '00007'"
    )
    stored = bytes(byte for at in range(4, 68, 2) for byte in (sent[at + 1], sent[at]))

    async def graph_has_vector():
        await execute(url, "CHECKPOINT")
        graph = "SELECT pg_read_binary_file(pg_relation_filepath('photo_vectors_graph'))"
        return stored in await fetch_value(url, graph)

    await store.remove("00007", 2)
    async with index_in_postgres(database, url) as index:
        await until_finds(index, vectors.keys() - {"00007"})
    assert await graph_has_vector()
    await execute(url, "UPDATE photo_vectors_state SET vacuumed_at = now() - interval '25 hours'")
    is_vacuumed = "SELECT vacuumed_at > now() - interval '1 hour' FROM photo_vectors_state"
    await until(lambda: is_maintained(is_vacuumed))
    assert not await graph_has_vector()


@pytest.mark.parametrize(
    ("correct", "wrong", "problem"),
    [
        (PASSWORD, "wrong", "refuses the user or the password"),
        ("/t", "/x", "lacks the database"),
        (PASSWORD, "a@b:c", "PHOTO_SEARCH_URL is invalid"),
    ],
)
async def test_wrong_url_is_explained(database, url, correct, wrong, problem):
    async with index_in_postgres(database, url.replace(correct, wrong)) as index:
        with pytest.raises(SearchUnavailableError, match=problem):
            await index.rank(query())
    assert not await MongoSearchProgress(database).lacks_changes_before(utc_now())


async def test_frozen_server_is_reported_and_used_again(database, url, postgres, store):
    async with index_in_postgres(database, url) as index:
        await until_finds(index, [])
        postgres.suspend()
        try:
            await until_reports(index, "does not respond in time")
            await store.put("a", 1, vector(), recipe=None)
        finally:
            postgres.resume()
        await until_finds(index, ["a"])


async def test_extension_may_be_in_a_schema_whose_name_needs_quotes(database, url):
    name = await fetch_value(url, "SELECT current_database()")
    await execute(url, 'CREATE SCHEMA "My-Ext"; CREATE EXTENSION vector SCHEMA "My-Ext"')
    await execute(url, f'ALTER DATABASE {name} SET search_path = public, "My-Ext"')
    await store_all(database, {"a": vector()})
    async with index_in_postgres(database, url) as index:
        await until_finds(index, ["a"])
