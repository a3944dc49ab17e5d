"""A restore supersedes the database that it came from, until that one takes over again."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from pathlib import Path
from random import Random
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.backup import restore, take_over
from photo_pipeline.backup.folder import DUMP
from photo_pipeline.backup.recovery.run import recover
from photo_pipeline.backup.repository import (
    BackupSnapshot,
    Repository,
    latest_snapshot,
    rival_snapshot,
    superseding_snapshot,
)
from photo_pipeline.domain.photo import Removal, Trash, utc_now
from photo_pipeline.errors import BackupError, RecoveryNeededError, SiteMovedError
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.runtime.finding import Severity
from photo_pipeline.runtime.settings import Settings, read_settings
from photo_pipeline.site.check.storages import check_storage
from photo_pipeline.storage.blobs import photo_prefixes
from photo_pipeline.storage.identity import comparison
from photo_pipeline.storage.identity.comparison import MOVED, StorageIdentity
from photo_pipeline.storage.identity.confirmed_blobs import ConfirmedBlobs
from photo_pipeline.storage.identity.generation import FIRST, FOLDER, Generation, Generations
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.operations.file_removal import empty_trash
from photo_pipeline.storage.photos import mark_deleted
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.servers.shared_database import separate_database
from support.stored_photos import finished_photo, small_photo

Dump = dict[str, list[dict]]


class InterruptionError(Exception):
    """The command was killed here."""


@dataclass(frozen=True)
class Server:
    """A database with its photo storage."""

    settings: Settings
    database: Database
    folder: Path

    @property
    def generations(self) -> Generations:
        return Generations(FileBlobs(self.folder), self.database)

    def identity(self) -> StorageIdentity:
        return storage_identity(self.folder.as_uri(), PHOTOS, self.database)

    async def start_role(self) -> ConfirmedBlobs:
        """Return the storage of a role that has compared it once, and is then paused."""
        identity = self.identity()
        await identity.refresh()
        return ConfirmedBlobs(identity.blobs, identity)

    async def has_moved(self) -> bool:
        mismatch = await self.identity().find_mismatch()
        assert mismatch in (None, MOVED)
        return mismatch is MOVED

    async def dump(self) -> Dump:
        return {
            name: await self.database[name].find().to_list(None)
            for name in ("installation", "photos")
        }

    async def load(self, dump: Dump) -> None:
        for name, documents in dump.items():
            await self.database.drop_collection(name)
            if documents:
                await self.database[name].insert_many(documents)

    async def restore(self, dump: Dump, **steps: AsyncMock) -> None:
        """Run the command, with *dump* and the *steps* instead of restic and mongorestore."""

        async def restore_files(*_: object) -> None:
            (self.folder / DUMP).touch()

        async def load_database(*_: object) -> None:
            await self.load(dump)

        storage_id = next(each["storage"] for each in dump["installation"] if "storage" in each)
        snapshot = BackupSnapshot(
            id="1", short_id="1", time=utc_now(), tags=(f"storage={storage_id}",)
        )
        repository = AsyncMock(snapshots=AsyncMock(return_value=[snapshot]), location_hash="hash")
        replaced = {
            "find_mongo_tool": AsyncMock(),
            "require_no_running_site": AsyncMock(),
            "_restore_files": restore_files,
            "load_database": load_database,
            "verify": AsyncMock(return_value=0),
        }
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Repository, "from_environment", lambda: repository)
            for name, step in (replaced | steps).items():
                patch.setattr(restore, name, step)
            repair = AsyncMock(return_value=0)
            await restore.restore(self.settings, "latest", repair, preset=None, yes=True)

    async def take_over(self, repair: AsyncMock | None = None, **options: bool) -> int:
        repair = repair or AsyncMock(return_value=0)
        return await take_over.take_over(self.settings, repair, preset=None, **options)


@asynccontextmanager
async def open_server(folder: Path) -> AsyncIterator[Server]:
    with separate_database() as url:
        settings = read_settings({"PHOTO_MONGO_URL": url, "PHOTO_STORAGE_URL": folder.as_uri()})
        async with open_database(url) as database:
            yield Server(settings, database, folder)


@pytest.fixture
async def old(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Server]:
    monkeypatch.setattr(take_over, "NOTICE_S", 0)
    async with open_server(tmp_path / "photos") as server:
        await server.start_role()
        yield server


@pytest.fixture
async def new(old: Server) -> AsyncIterator[Server]:
    async with open_server(old.folder) as server:
        yield server


async def upload(blobs: ConfirmedBlobs, key: str) -> None:
    async with blobs.upload() as file:
        await file.write(b"photo")
        await file.commit(key)


async def test_paused_role_commits_no_upload_and_removes_no_original(old, new) -> None:
    photos = MongoPhotos(old.database)
    photo = await finished_photo(photos, FileBlobs(old.folder), small_photo(Random(1)))  # noqa: S311
    await mark_deleted(photos, photo.id, Trash(until=utc_now() - timedelta(seconds=1)))
    tombstone = await photos.get(photo.id)
    originals, _ = photo_prefixes(photo.id)
    writes = [
        lambda blobs: upload(blobs, f"{originals}/other.jpg"),
        lambda blobs: blobs.delete(photo.original),
        lambda blobs: blobs.delete_under(originals),
        partial(empty_trash, tombstone, photos),
    ]
    roles = [await old.start_role() for _ in writes]

    await new.restore(await old.dump())

    for write, role in zip(writes, roles, strict=True):
        with pytest.raises(SiteMovedError):
            await write(role)
    assert await FileBlobs(old.folder).keys_under(originals) == [photo.original]
    assert (await photos.get(photo.id)).removal is Removal.RETAINED  # a return can restore it
    await upload(await new.start_role(), f"{originals}/other.jpg")


async def test_role_that_was_paused_for_long_looks_before_anything_else(old, new, monkeypatch):
    serving, deleting = await old.start_role(), await old.start_role()
    await new.restore(await old.dump())
    monkeypatch.setattr(comparison, "STALE_S", 0)

    assert await serving.needs_recovery()
    assert serving.has_moved()
    with pytest.raises(SiteMovedError):
        await deleting.delete("renditions/00/any.jpg")


async def test_paused_role_removes_no_original_during_a_restore(old, new) -> None:
    role = await old.start_role()
    with pytest.raises(InterruptionError):
        await new.restore(await old.dump(), load_database=AsyncMock(side_effect=InterruptionError))

    with pytest.raises(RecoveryNeededError):
        await role.delete("originals/00/any.jpg")


@pytest.mark.mongodb
async def test_api_says_that_the_site_has_moved(site: FakeSite) -> None:
    object.__setattr__(site.services, "needs_recovery", AsyncMock(return_value=True))
    object.__setattr__(site.services, "has_moved", lambda: True)

    problem = await site.operator.json("/photos", "POST", 503)

    assert "The site has moved" in problem["detail"]


async def test_commands_on_the_old_server_name_the_remedy(old, new) -> None:
    await new.restore(await old.dump())

    finding = await check_storage(old.settings)

    assert finding.verdict is Severity.FAILED
    assert "recover --take-over" in finding.remedy
    with pytest.raises(SiteMovedError, match="recover --take-over"):
        await recover(old.settings, preset=None, yes=True)


async def test_restore_that_fails_to_fetch_its_files_supersedes_nothing(old, new) -> None:
    failure = AsyncMock(side_effect=BackupError("unreachable"))
    with pytest.raises(BackupError):
        await new.restore(await old.dump(), _restore_files=failure)

    assert not await old.has_moved()


@pytest.mark.parametrize("step", ["write_to_database", "write_to_storage"])
async def test_repetition_completes_an_interrupted_restore(old, new, monkeypatch, step) -> None:
    dump = await old.dump()
    with monkeypatch.context() as patch, pytest.raises(InterruptionError):  # noqa: PT012
        patch.setattr(Generations, step, AsyncMock(side_effect=InterruptionError))
        await new.restore(dump)

    await new.restore(dump)

    assert (await old.has_moved(), await new.has_moved()) == (True, False)


async def test_second_restore_of_a_snapshot_supersedes_the_first(old, new, tmp_path) -> None:
    dump = await old.dump()
    await new.restore(dump)
    staging = tmp_path / "staging"  # of a snapshot with an earlier generation's file
    (staging / FOLDER).mkdir(parents=True)
    for file in (old.folder / FOLDER).iterdir():
        (staging / FOLDER / file.name).write_text(f"Generation {FIRST}")
    await restore._put_in_place(staging, old.folder, None)
    assert await old.has_moved()

    await old.restore(dump)

    assert (await old.has_moved(), await new.has_moved()) == (False, True)


async def test_restore_into_another_storage_stops_no_role(old, tmp_path) -> None:
    async with open_server(tmp_path / "other") as other:
        await other.restore(await old.dump())

    assert not await old.has_moved()


async def test_other_installation_in_the_storage_is_not_superseded(old, new) -> None:
    async with open_server(old.folder) as neighbour:
        await neighbour.start_role()
        await new.restore(await old.dump())

        assert not await neighbour.has_moved()


@pytest.mark.parametrize("has_generation", [True, False])
async def test_dump_that_an_earlier_release_has_loaded_joins_its_storage(old, new, has_generation):
    if not has_generation:
        await old.database["installation"].delete_one({"_id": "generation"})
    dump = await old.dump()
    await new.restore(dump)

    await new.load(dump)

    assert not await new.has_moved()
    await old.restore(dump)
    assert await new.has_moved()


async def test_older_copy_of_the_storage_stops_no_role(old, new) -> None:
    await new.restore(await old.dump())
    (file,) = (old.folder / FOLDER).iterdir()
    earlier = file.read_bytes()
    await new.restore(await new.dump())

    file.write_bytes(earlier)

    assert not await new.has_moved()


async def test_return_needs_consent_and_supersedes_the_other_server(old, new) -> None:
    await new.restore(await old.dump())
    with pytest.raises(BackupError, match=r"(?s)will be lost.*add --yes"):
        await old.take_over(yes=False)
    await old.take_over(yes=True, dry_run=True)
    assert (await old.has_moved(), await new.has_moved()) == (True, False)

    assert await old.take_over(yes=True) == 0

    assert (await old.has_moved(), await new.has_moved()) == (False, True)


async def test_both_servers_wait_until_an_interrupted_return_is_repeated(old, new) -> None:
    await new.restore(await old.dump())
    with pytest.raises(InterruptionError):
        await old.take_over(AsyncMock(side_effect=InterruptionError), yes=True)
    assert (await old.has_moved(), await new.has_moved()) == (True, True)

    await old.take_over(repair := AsyncMock(return_value=0), yes=True)

    repair.assert_awaited_once()
    assert (await old.has_moved(), await new.has_moved()) == (False, True)


def snapshots_of(*generations: str | None) -> list[BackupSnapshot]:
    """Return a snapshot for each generation, the oldest first; their ids count from 0."""
    return [
        BackupSnapshot(
            id=str(number),
            short_id=str(number),
            time=utc_now(),
            tags=(f"generation={name}",) if name else (),
        )
        for number, name in enumerate(generations)
    ]


@pytest.mark.parametrize(
    ("generations", "latest"),
    [
        (("0-0", "0-0"), "1"),
        (("0-0", "1-a", "1-a", "0-0"), "2"),  # the old server's clock is ahead
        (("9-a", "10-b"), "1"),
        (("1-a", None), "1"),  # after a rollback
        (("1-a", None, "0-0"), "2"),
    ],
)
def test_latest_snapshot_is_never_from_a_superseded_server(generations, latest: str) -> None:
    assert latest_snapshot(snapshots_of(*generations)).id == latest


@pytest.mark.parametrize(
    ("generations", "is_refused"),
    [
        ((), False),
        ((None,), False),
        (("0-0",), False),
        (("1-a",), False),
        (("1-b",), True),  # another restore of the same snapshot has made its backup first
        (("2-b",), True),
        (("2-b", "1-a"), True),
        (("2-b", None), False),
    ],
)
def test_backup_fails_only_after_a_later_restore(generations, is_refused) -> None:
    later = superseding_snapshot(snapshots_of(*generations), Generation(1, "a"))
    assert bool(later) is is_refused


@pytest.mark.parametrize(
    ("generations", "rival"),
    [
        ((), None),
        (("0-0", "0-0", "1-a", "1-a", "1-a"), None),
        (("0-0", "1-a", "0-0", "1-a"), None),  # the old server's last night
        (("0-0", "1-a", "0-0", "0-0", "1-a"), "3"),
        (("1-a", "0-0", "0-0", "2-b", "2-b"), None),
        (("1-a", "0-0", None), None),  # after a rollback
    ],
)
def test_earlier_server_is_a_rival_after_a_day(generations, rival: str | None) -> None:
    snapshots = [
        each.model_copy(update={"time": each.time + number * timedelta(hours=23)})
        for number, each in enumerate(snapshots_of(*generations))
    ]
    found = rival_snapshot(snapshots)
    assert (found and found.id) == rival
