"""A restore refuses a storage or a database that running roles use, before its first write."""

import asyncio
import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from photo_pipeline.backup import restore, running_site
from photo_pipeline.backup.folder import DUMP
from photo_pipeline.backup.repository import BackupSnapshot, Repository
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import BackupError, BlobUnavailableError, RecoveryNeededError
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.storage.identity import comparison, heartbeat, id_files
from photo_pipeline.storage.identity.comparison import StorageIdentity
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.identity.recovery_record_count import RecoveryRecordCount
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.pipeline import make_photo
from support.servers.shared_database import separate_database


class InterruptionError(Exception):
    """The restore has dropped the collections, and was about to load the dump."""


@dataclass(frozen=True)
class Site:
    """A database with its photo storage."""

    mongo_url: str
    database: Database
    folder: Path

    def role(self) -> StorageIdentity:
        return storage_identity(self.folder.as_uri(), PHOTOS, self.database)

    async def upload(self) -> None:
        photo = make_photo()
        await FileBlobs(self.folder).write(photo.original, bytes(photo.bytes))
        await MongoPhotos(self.database).insert(photo)

    async def take_down(self) -> None:
        await RecoveryRecordCount(FileBlobs(self.folder), self.database).increment()

    async def send_heartbeat(self) -> None:
        await self.role().heartbeat.send_if_due(id_file_was_seen=True)

    async def age(self, record: str, field: str) -> None:
        earlier = {field: utc_now() - timedelta(minutes=5)}
        await self.database["installation"].update_one({"_id": record}, {"$set": earlier})

    async def restore(self, *, yes: bool = False) -> None:
        urls = {"PHOTO_MONGO_URL": self.mongo_url, "PHOTO_STORAGE_URL": self.folder.as_uri()}
        await restore.restore(read_settings(urls), "latest", AsyncMock(), preset=None, yes=yes)

    def files(self) -> dict[Path, bytes]:
        """Return all files but the markers, which have the heartbeat."""
        files = filter(Path.is_file, self.folder.rglob("*"))
        return {path: path.read_bytes() for path in files if path.parent.name != "storage-ids"}


@asynccontextmanager
async def open_site(folder: Path) -> AsyncIterator[Site]:
    with separate_database() as url:
        async with open_database(url) as database:
            yield Site(url, database, folder)


@pytest.fixture(autouse=True)
def without_programs(monkeypatch: pytest.MonkeyPatch) -> None:
    async def restore_dump(_: Repository, __: BackupSnapshot, folder: Path, *___: object) -> None:
        (folder / DUMP).touch()

    snapshot = BackupSnapshot(id="1", short_id="1", time=utc_now())
    repository = AsyncMock(snapshots=AsyncMock(return_value=[snapshot]))
    monkeypatch.setattr(Repository, "from_environment", lambda: repository)
    monkeypatch.setattr(restore, "find_mongo_tool", AsyncMock())
    monkeypatch.setattr(restore, "_restore_files", restore_dump)
    monkeypatch.setattr(restore, "load_database", AsyncMock(side_effect=InterruptionError))
    monkeypatch.setattr(comparison, "CHECK_INTERVAL_S", 0.01)
    monkeypatch.setattr(running_site, "POLL_INTERVAL_S", 0.01)


@pytest.fixture
async def live(tmp_path: Path) -> AsyncIterator[Site]:
    """Yield a site with a photo, whose roles have stopped a while ago."""
    async with open_site(tmp_path / "photos") as site:
        await site.role().refresh()
        await site.upload()
        await site.send_heartbeat()
        await site.age("photo storage", "used_at")
        yield site


@pytest.fixture
async def second(live: Site) -> AsyncIterator[Site]:
    """Yield another server, with an empty database and the storage of the live site."""
    async with open_site(live.folder) as site:
        yield site


@pytest.fixture
def short_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(running_site, "WATCH_S", 0)


@pytest.fixture
def frequent_heartbeats(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(heartbeat, "INTERVAL", timedelta(0))


@pytest.mark.usefixtures("frequent_heartbeats")
@pytest.mark.parametrize("skew_days", [0, 2, -2])
async def test_storage_of_a_running_site_is_refused(live, second, monkeypatch, skew_days) -> None:
    monkeypatch.setattr(running_site, "utc_now", lambda: utc_now() + timedelta(days=skew_days))
    files = live.files()

    async with run_in_background(live.role().watch()):
        with pytest.raises(BackupError, match=f"running site uses .*database {live.database.name}"):
            await second.restore(yes=True)

    assert live.files() == files
    assert await second.database.list_collection_names() == []


@pytest.mark.usefixtures("frequent_heartbeats")
async def test_copy_of_the_database_does_not_pass_for_the_running_site(live, second) -> None:
    await live.age("storage heartbeat", "at")
    await second.database["installation"].insert_many(
        await live.database["installation"].find().to_list(None)
    )

    async with run_in_background(live.role().watch()):
        with pytest.raises(BackupError, match="running site"):
            await second.restore(yes=True)


@pytest.mark.usefixtures("short_wait")
async def test_lost_site_is_restored_after_an_explained_wait(second: Site, capsys) -> None:
    with pytest.raises(InterruptionError):
        await second.restore()
    assert "whether a running site still uses file://" in capsys.readouterr().err


@pytest.mark.usefixtures("frequent_heartbeats")
async def test_own_folder_and_own_stopped_site_cost_no_wait(live, second, tmp_path, capsys) -> None:
    with pytest.raises(InterruptionError):
        await Site(second.mongo_url, second.database, tmp_path / "empty").restore()
    with pytest.raises(InterruptionError):
        await live.restore(yes=True)
    assert "waiting" not in capsys.readouterr().err


async def test_own_interrupted_restore_needs_neither_yes_nor_a_wait(live: Site, capsys) -> None:
    with pytest.raises(InterruptionError):
        await live.restore(yes=True)
    await live.upload()  # as if a part of the dump were loaded

    with pytest.raises(InterruptionError):
        await live.restore()

    assert "waiting" not in capsys.readouterr().err
    assert await live.role().find_mismatch() is comparison.UNFINISHED_RESTORE


@pytest.mark.usefixtures("frequent_heartbeats")
@pytest.mark.parametrize("marker", ["with database", "without"])
async def test_marker_of_another_database_replaces_no_check(live, second, monkeypatch, marker):
    if marker == "with database":
        with monkeypatch.context() as patch, pytest.raises(InterruptionError):  # noqa: PT012
            patch.setattr(running_site, "WATCH_S", 0)
            await second.restore()
    else:
        (live.folder / "restoring.txt").write_text("recover --from-backup has not ended")

    with pytest.raises(BackupError, match="add --yes"):
        await live.restore()
    role = live.role()
    async with run_in_background(role.watch()):
        with pytest.raises(BackupError, match="stop all its roles"):
            await live.restore(yes=True)
    with pytest.raises(RecoveryNeededError, match=r"delete restoring\.txt"):
        await role.raise_if_unconfirmed()


async def test_many_roles_send_one_heartbeat_in_a_minute(live: Site, monkeypatch) -> None:
    await live.age("storage heartbeat", "at")
    monkeypatch.setattr(FileBlobs, "rewrite", rewrite := AsyncMock())

    for _ in range(2):
        await asyncio.gather(*(live.send_heartbeat() for _ in range(10)))

    assert rewrite.await_count == 1


async def test_role_that_cannot_write_leaves_the_heartbeat_to_the_others(live: Site) -> None:
    await live.age("storage heartbeat", "at")
    before = await id_files.read_id_files(FileBlobs(live.folder))
    read_only = live.role().heartbeat
    read_only.blobs = Mock(rewrite=AsyncMock(side_effect=BlobUnavailableError("read-only")))
    with pytest.raises(BlobUnavailableError):
        await read_only.send_if_due(id_file_was_seen=True)
    await read_only.send_if_due(id_file_was_seen=True)

    await live.send_heartbeat()

    assert await id_files.read_id_files(FileBlobs(live.folder)) != before


async def test_heartbeat_creates_no_marker_in_an_unmounted_folder(live: Site) -> None:
    await live.age("storage heartbeat", "at")
    shutil.rmtree(live.folder)

    with pytest.raises(BlobUnavailableError):
        await live.send_heartbeat()

    assert not live.folder.exists()
