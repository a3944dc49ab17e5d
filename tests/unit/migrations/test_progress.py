"""A migration goes through its collection once, and records its progress in the database."""

import asyncio
from collections.abc import Sequence
from copy import replace

import pytest

from photo_pipeline.migrations import scan
from photo_pipeline.migrations.registry import MIGRATIONS, migration_tasks, unfinished_migrations
from photo_pipeline.migrations.scan import MigrationScan
from photo_pipeline.storage.mongo.client import Database, Document
from photo_pipeline.storage.mongo.migration_guard import OldDocuments
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.pipeline import make_photo
from support.servers.shared_database import empty_database

pytestmark = pytest.mark.mongodb

OLD_JOBS = MigrationScan(
    old=OldDocuments(name="old jobs", collection="jobs", query={"old": True}), fields=[]
)


class Recorder:
    """A migration that changes nothing, and fails at the document *fatal_id*."""

    def __init__(self, fatal_id: int | None = None) -> None:
        self.ids: list[int] = []
        self.fatal_id = fatal_id

    async def __call__(self, _: Database, documents: Sequence[Document]) -> int:
        for document in documents:
            if document["_id"] == self.fatal_id:
                raise ConnectionError
            self.ids.append(document["_id"])
        return len(documents)


@pytest.fixture
async def database(monkeypatch: pytest.MonkeyPatch) -> Database:
    monkeypatch.setattr(scan, "PAGE_SIZE", 2)
    monkeypatch.setattr(scan, "PAUSE_S", 0)
    database = empty_database()
    await database["jobs"].insert_many({"_id": n, "old": n != 2} for n in range(6))
    return database


async def migrated_ids(database: Database, stop: asyncio.Event | None = None) -> list[int]:
    recorder = Recorder()
    await OLD_JOBS.run(database, recorder, stop or asyncio.Event())
    return recorder.ids


async def test_finished_migration_reads_nothing(database: Database) -> None:
    assert await migrated_ids(database) == [0, 1, 3, 4, 5]
    assert await migrated_ids(database) == []


async def test_killed_migration_repeats_only_its_last_page(database: Database) -> None:
    with pytest.raises(ConnectionError):
        await OLD_JOBS.run(database, Recorder(fatal_id=5), asyncio.Event())
    assert not await OLD_JOBS.has_ended(database)
    assert await migrated_ids(database) == [4, 5]
    assert await OLD_JOBS.has_ended(database)


async def test_stopped_migration_resumes(database: Database) -> None:
    stop = asyncio.Event()
    stop.set()
    assert await migrated_ids(database, stop) == [0, 1]
    assert await migrated_ids(database) == [3, 4, 5]


async def test_backup_that_is_restored_meanwhile_brings_its_own_progress(
    database: Database,
) -> None:
    recorder = Recorder()

    async def restore_once(database: Database, documents: Sequence[Document]) -> int:
        if recorder.ids == [0, 1]:
            await database["installation"].delete_many({})
        return await recorder(database, documents)

    await OLD_JOBS.run(database, restore_once, asyncio.Event())

    assert recorder.ids == [0, 1, 3, 0, 1, 3, 4, 5]


async def test_each_migration_has_its_own_progress(database: Database) -> None:
    await migrated_ids(database)
    other = replace(OLD_JOBS, old=replace(OLD_JOBS.old, name="other"))
    assert not await other.has_ended(database)
    assert len({each.old.name for each in MIGRATIONS}) == len(MIGRATIONS)


async def test_migrations_are_unfinished_until_their_role_has_run_them() -> None:
    database = empty_database()
    assert await unfinished_migrations(database) == []
    await MongoPhotos(database).insert(make_photo())
    await database["photos"].update_many({}, {"$unset": {"found_by": ""}})
    assert {"tombstones", "search keys"} < set(await unfinished_migrations(database))

    for task in migration_tasks(database):
        await task.do(asyncio.Event())

    of_the_api = ["clean renditions in jobs", "clean renditions"]
    assert await unfinished_migrations(database) == of_the_api
