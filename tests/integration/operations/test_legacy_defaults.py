"""The database records the defaults with which an installation began."""

import asyncio
from pathlib import Path

import pytest

from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.storage.defaults import Defaults, reading_defaults
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.mongo.access.credentials import MongoSessions
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.first_defaults import (
    began_strict,
    would_begin_strict,
)
from photo_pipeline.storage.mongo.installation.inspection import inspect_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.pipeline import make_photo


async def test_new_installation_is_strict_from_its_first_start(
    database: Database, tmp_path: Path
) -> None:
    await inspect_database(database)  # `photo-pipeline check`, before the first start
    assert await would_begin_strict(database)
    assert await database.list_collection_names() == []

    async def start(number: int) -> bool:
        """Start a process, whose parts reach MongoDB in any order."""
        parts = [
            began_strict(database),
            MongoPhotos(database).ensure_indexes(),
            storage_identity(tmp_path.as_uri(), PHOTOS, database).refresh(),
        ]
        await asyncio.gather(*(parts[(number + n) % 3] for n in range(3)))
        return await began_strict(database)

    assert await asyncio.gather(*map(start, range(9))) == [True] * 9
    await MongoPhotos(database).insert(make_photo())
    assert await began_strict(database)
    assert await would_begin_strict(database)


@pytest.mark.parametrize("existing", ["photo", "session", "storage record", "indexes"])
async def test_installation_of_an_earlier_release_keeps_legacy_defaults(
    database: Database, existing: str
) -> None:
    match existing:
        case "photo":
            await MongoPhotos(database).insert(make_photo())
        case "session":
            await MongoSessions(database).begin("s", "key")
        case "storage record":
            await database["installation"].insert_one({"_id": "photo storage", "storage": "1"})
        case "indexes":  # of a service that was never used
            await database["photos"].create_index("status")
    assert not await would_begin_strict(database)
    assert await asyncio.gather(*(began_strict(database) for _ in range(5))) == [False] * 5


async def test_defaults_are_decided_once_mongodb_is_available(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("photo_pipeline.storage.mongo.client.TIMEOUT_MS", 100)
    async with (
        open_database("mongodb://127.0.0.1:1/none") as unavailable,
        reading_defaults(unavailable, chosen=None) as unknown,
        reading_defaults(unavailable, chosen=False) as chosen,
        reading_defaults(database, chosen=None) as known,
    ):
        assert await unknown.known(0.3) is None
        assert await chosen.known() is False
        assert await known.known() is True


async def test_decision_wakes_waiting_tasks() -> None:
    defaults = Defaults()
    waiting = asyncio.create_task(defaults.known())
    await asyncio.sleep(0)
    defaults.decide(strict=False)
    assert await waiting is False
