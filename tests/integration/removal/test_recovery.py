"""``photo-pipeline recover`` and ``verify`` with the name of another database."""

from collections.abc import AsyncIterator
from datetime import timedelta
from random import Random

import pytest

from photo_pipeline.backup.recovery.run import recover
from photo_pipeline.backup.verify.run import verify
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.errors import WrongStorageError
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.runtime.settings import Settings, read_settings
from photo_pipeline.storage import inventory
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.identity import comparison, id_files
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.mongo.access.credentials import MongoShares
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.servers.processes import Space
from support.stored_photos import finished_photo, small_photo


@pytest.fixture(autouse=True)
async def stored(
    settings: Settings, database: Database, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[None]:
    """Store a photo in the right database, old enough to count as unknown to another one."""
    monkeypatch.setattr(inventory, "MIN_AGE", -timedelta(minutes=1))
    url = settings.store.storage_url
    await storage_identity(url, PHOTOS, database).refresh()
    await finished_photo(MongoPhotos(database), open_blobs(url), small_photo(Random(1)))  # noqa: S311


@pytest.fixture
async def mistyped(space: Space, database: Database) -> AsyncIterator[Settings]:
    """Return settings with another database, which does not exist yet."""
    name = f"{database.name}-x"
    url = space.environment["PHOTO_MONGO_URL"].replace(database.name, name)
    yield read_settings({**space.environment, "PHOTO_MONGO_URL": url})
    await database.client.drop_database(name)


async def test_photos_of_another_database_are_not_taken_over(
    mistyped: Settings, database: Database, capsys: pytest.CaptureFixture[str]
) -> None:
    await verify(mistyped, photo_id=None, jobs=1, as_json=False, quick=True)
    stderr = capsys.readouterr().err
    assert f"another database: {database.name}, recorded by" in stderr
    assert "recover" not in stderr
    with pytest.raises(WrongStorageError, match=database.name) as refusal:
        await recover(mistyped, preset="default")
    assert f"names {database.name}-x" in refusal.value.message
    async with open_database(mistyped.store.mongo_url) as other:
        assert await other.list_collection_names() == []
    assert await recover(mistyped, preset="default", yes=True) == 0  # the other one may be lost
    assert "status documents created: 1" in capsys.readouterr().out


async def test_verify_names_an_empty_database(
    mistyped: Settings,
    database: Database,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(inventory, "MIN_AGE", timedelta(hours=1))  # the photo is new
    assert await verify(mistyped, photo_id=None, jobs=1, as_json=False, quick=True) == 2
    message = f"{database.name}-x is empty, but the storage has photos: check PHOTO_MONGO_URL"
    assert message in capsys.readouterr().err


async def test_right_database_needs_no_confirmation(
    settings: Settings, database: Database, capsys: pytest.CaptureFixture[str]
) -> None:
    await database["photos"].delete_many({})  # as after a restore of an older backup
    assert await recover(settings, preset="default") == 0
    assert "status documents created: 1" in capsys.readouterr().out


async def test_recovery_closes_all_shares_and_says_so(
    settings: Settings, database: Database, capsys: pytest.CaptureFixture[str]
) -> None:
    shares = MongoShares(database)
    now = utc_now()
    fields = {"owner": "ada", "folder": "Smith", "view": "guest", "issuer": None, "created_at": now}
    await shares.add(Share(id="1" * 32, expires_at=now + timedelta(days=1), **fields))
    await shares.add(Share(id="2" * 32, expires_at=now, **fields))
    assert await recover(settings, preset=None, dry_run=True) == 0
    assert "shares to close: 1" in capsys.readouterr().out
    assert await recover(settings, preset=None) == 0
    assert "shares closed; create again those that you still need: 1" in capsys.readouterr().out
    assert await database["shares"].count_documents({}) == 0


async def test_a_storage_of_an_earlier_release_learns_the_name_of_its_database(
    settings: Settings, database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    url = settings.store.storage_url
    blobs = open_blobs(url)
    (name,) = await blobs.names("storage-ids")
    await blobs.write(f"storage-ids/{name}", id_files._TEXT)
    monkeypatch.setattr(comparison, "RENEW", timedelta(0))
    await storage_identity(url, PHOTOS, database).refresh()
    (known,) = await id_files.other_databases(blobs, None)
    assert known.startswith(f"{database.name}, recorded by")
