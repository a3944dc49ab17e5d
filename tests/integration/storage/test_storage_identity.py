"""The photo storage is compared with the record in a real database, on real files."""

import asyncio
import errno
import os
import random
import shutil
from contextlib import suppress
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.errors import (
    MissingBlobError,
    StorageFullError,
    StoreUnavailableError,
    WrongStorageError,
)
from photo_pipeline.roles.storages import storage_identity, use_storage
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.storage.blobs import archived_original_key
from photo_pipeline.storage.identity import comparison
from photo_pipeline.storage.identity.comparison import StorageIdentity
from photo_pipeline.storage.identity.confirmed_blobs import ConfirmedBlobs
from photo_pipeline.storage.identity.purpose import ARCHIVE, PHOTOS
from photo_pipeline.storage.inventory import is_shared
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.mongo import client as mongo_client
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.servers.s3 import S3Server
from support.stored_photos import finished_photo, small_photo


def _role(database: Database, folder: Path) -> StorageIdentity:
    """Return what a role that starts with *folder* compares."""
    return storage_identity(folder.as_uri(), PHOTOS, database)


async def _photo(database: Database, folder: Path) -> Photo:
    data = small_photo(random.Random(1))  # noqa: S311
    return await finished_photo(MongoPhotos(database), FileBlobs(folder), data)


async def _unused(database: Database) -> None:
    """Make the record look as if no role had run for a while."""
    old = utc_now() - comparison.UNUSED - timedelta(seconds=1)
    await database["installation"].update_one(
        {"storage": {"$exists": True}}, {"$set": {"used_at": old}}
    )


async def _used_by_bucket(database: Database) -> None:
    fields = {"url": "s3://photos", "used_at": utc_now()}
    await database["installation"].update_one({"storage": {"$exists": True}}, {"$set": fields})


def _ids(folder: Path) -> list[Path]:
    return list((folder / "storage-ids").glob("*"))


async def test_roles_that_start_at_once_agree_on_one_folder(
    database: Database, tmp_path: Path
) -> None:
    await asyncio.gather(*(_role(database, tmp_path).refresh() for _ in range(10)))
    assert len(_ids(tmp_path)) == 1
    await _role(database, tmp_path).refresh()


@pytest.mark.parametrize("was_stored", [False, True])
async def test_a_claim_during_an_election_leaves_one_id_file(
    database: Database, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, was_stored: bool
) -> None:
    early = _role(database, tmp_path)
    put = early.records.put

    async def interrupted(record, *, instead_of):
        if was_stored:
            await put(record, instead_of=instead_of)
        raise StoreUnavailableError("not primary")

    with monkeypatch.context() as patch:
        patch.setattr(early.records, "put", interrupted)
        with pytest.raises(StoreUnavailableError):
            await early.refresh()
    await _role(database, tmp_path).refresh()
    await early.refresh()

    assert [file.stem for file in _ids(tmp_path)] == [(await early.records.find()).id]


async def test_only_one_of_two_concurrent_folders_is_accepted(
    database: Database, tmp_path: Path
) -> None:
    folders = [tmp_path / "a", tmp_path / "b"]
    roles = [_role(database, folder) for folder in folders for _ in range(5)]
    results = await asyncio.gather(*(role.refresh() for role in roles), return_exceptions=True)
    wrong = [isinstance(result, WrongStorageError) for result in results]
    assert wrong in ([False] * 5 + [True] * 5, [True] * 5 + [False] * 5)
    right, other = folders if wrong[-1] else reversed(folders)
    assert (len(_ids(right)), len(_ids(other))) == (1, 0)
    with pytest.raises(WrongStorageError) as caught:
        await roles[wrong.index(True)].raise_if_unconfirmed()
    assert right.as_uri() in caught.value.message
    assert other.as_uri() in caught.value.message
    assert "PHOTO_STORAGE_URL" in caught.value.message


async def test_without_photos_another_folder_takes_over_once_no_role_runs(
    database: Database, tmp_path: Path
) -> None:
    first, second = _role(database, tmp_path / "first"), _role(database, tmp_path / "second")
    await first.refresh()
    with pytest.raises(WrongStorageError):
        await second.refresh()
    await _unused(database)
    await second.refresh()
    with pytest.raises(WrongStorageError):
        await first.refresh()


async def test_a_running_role_keeps_its_storage_in_use(database: Database, tmp_path: Path) -> None:
    role = _role(database, tmp_path / "first")
    await role.refresh()
    await _unused(database)
    await role.refresh()
    with pytest.raises(WrongStorageError):
        await _role(database, tmp_path / "second").refresh()


async def test_an_older_installation_is_recorded_only_with_its_photos(
    database: Database, tmp_path: Path
) -> None:
    photos, empty = tmp_path / "photos", tmp_path / "empty"
    await _photo(database, photos)
    wrong = _role(database, empty)
    with pytest.raises(WrongStorageError):
        await wrong.refresh()
    assert not _ids(empty)
    assert await database["installation"].find_one() is None
    await _role(database, photos).refresh()
    with pytest.raises(WrongStorageError, match="none of the latest photos"):
        await wrong.raise_if_unconfirmed()


async def test_emptied_bucket_is_to_be_refilled(database: Database, tmp_path: Path) -> None:
    folder = tmp_path / "bucket"
    await _photo(database, folder)
    identity = _role(database, folder)
    identity.url = "s3://photos"
    await identity.refresh()
    shutil.rmtree(folder)
    folder.mkdir()

    mismatch = await identity.find_mismatch()

    assert mismatch.reason.endswith("has none of the latest photos")
    assert mismatch.remedy.startswith("run `photo-pipeline recover --missing-files`")


@pytest.mark.parametrize("with_id", [True, False])
async def test_copy_of_the_folder_is_accepted(
    database: Database, tmp_path: Path, *, with_id: bool
) -> None:
    await _photo(database, tmp_path / "old")
    await _role(database, tmp_path / "old").refresh()
    ignored = None if with_id else shutil.ignore_patterns("storage-ids")
    shutil.copytree(tmp_path / "old", tmp_path / "new", ignore=ignored)
    await _role(database, tmp_path / "new").refresh()
    assert [path.name for path in _ids(tmp_path / "new")] == [
        path.name for path in _ids(tmp_path / "old")
    ]


async def test_a_fresh_database_accepts_an_existing_storage(
    database: Database, tmp_path: Path
) -> None:
    await _photo(database, tmp_path)
    await _role(database, tmp_path).refresh()
    await database.client.drop_database(database.name)
    await _role(database, tmp_path).refresh()


async def test_another_installation_in_the_same_folder_is_noticed(
    database: Database, tmp_path: Path
) -> None:
    other = database.client[f"{database.name}-other"]
    for each, shared in ((database, False), (database, False), (other, True), (database, True)):
        await _role(each, tmp_path).refresh()
        assert await is_shared(FileBlobs(tmp_path)) is shared
    await database.client.drop_database(other)


async def test_the_right_volume_is_noticed_when_it_appears_and_disappears(
    database: Database, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder, elsewhere = tmp_path / "photos", tmp_path / "unmounted"
    photo = await _photo(database, folder)
    identity = _role(database, folder)
    blobs = ConfirmedBlobs(FileBlobs(folder), identity)
    assert len(await blobs.read(photo.original)) == photo.bytes
    folder.rename(elsewhere)
    with pytest.raises(WrongStorageError):
        await blobs.open(photo.original)
    for refused in (
        *(blobs.read(photo.original), blobs.size(photo.original), blobs.free_bytes()),
        *(blobs.write("originals/a", b"a"), blobs.write_all({}), blobs.delete("originals/a")),
        *(blobs.delete_under("originals/a"), blobs.drop_stale(utc_now()), blobs.check()),
        *(anext(blobs.stream(photo.original)), anext(blobs.aged("00", utc_now()))),
        blobs.upload().__aenter__(),
    ):
        with pytest.raises(WrongStorageError):
            await refused
    with suppress(FileNotFoundError):
        shutil.rmtree(folder)
    elsewhere.rename(folder)
    monkeypatch.setattr(comparison, "CHECK_INTERVAL_S", 0.05)
    watching = asyncio.create_task(identity.watch())
    while await _refuses(blobs):
        await asyncio.sleep(0.01)
    watching.cancel()
    await asyncio.gather(watching, return_exceptions=True)
    with pytest.raises(MissingBlobError):  # in the right storage, a missing file is missing
        await blobs.read(f"{photo.original}.other")


async def test_a_full_disk_is_unusable_until_there_is_room(
    database: Database, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    blobs = ConfirmedBlobs(FileBlobs(tmp_path), _role(database, tmp_path))
    await blobs.require_usable()

    def full(_: int) -> None:
        raise OSError(errno.ENOSPC, "full")

    with monkeypatch.context() as disk:
        disk.setattr(os, "fsync", full)
        disk.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=4096))
        await blobs.require_usable()  # costs nothing while all goes well
        with pytest.raises(StorageFullError):
            await blobs.write("originals/a", b"a")
        for _ in range(2):
            with pytest.raises(StorageFullError, match="no space left"):
                await blobs.require_usable()
    await blobs.require_usable()


async def _refuses(blobs: ConfirmedBlobs) -> bool:
    try:
        await blobs.check()
    except WrongStorageError:
        return True
    return False


async def test_an_empty_storage_can_be_accepted_on_purpose(
    settings: Settings, database: Database, tmp_path: Path
) -> None:
    await _photo(database, tmp_path / "lost")
    await _role(database, tmp_path / "lost").refresh()
    role = _role(database, tmp_path / "new")
    with pytest.raises(WrongStorageError):
        await role.refresh()
    new = {"storage_url": (tmp_path / "new").as_uri()}
    await use_storage(settings.store.model_copy(update=new))
    await role.refresh()


async def test_an_archive_of_an_earlier_release_is_adopted_and_a_new_url_begins_another(
    database: Database, tmp_path: Path
) -> None:
    photo = await _photo(database, tmp_path / "photos")

    async def compare(folder: Path) -> None:
        await storage_identity(folder.as_uri(), ARCHIVE, database).refresh()

    mounted, earlier = tmp_path / "archive", tmp_path / "earlier"
    await FileBlobs(earlier).write(archived_original_key(photo), bytes(photo.bytes))
    await compare(mounted)  # at the start after the update, the volume is not mounted yet
    shutil.rmtree(mounted)
    mounted.symlink_to(earlier)
    await compare(mounted)
    assert len(_ids(earlier)) == 1
    mounted.unlink()
    await _unused(database)
    with pytest.raises(WrongStorageError):
        await compare(mounted)
    assert not mounted.exists()
    await compare(tmp_path / "another")
    mounted.symlink_to(earlier)
    await compare(mounted)


async def test_no_storage_is_rejected_without_a_database(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mongo_client, "TIMEOUT_MS", 200)
    async with open_database("mongodb://127.0.0.1:1/none") as database:
        role = _role(database, tmp_path)
        for _ in range(2):
            with pytest.raises(StoreUnavailableError):
                await role.raise_if_wrong()
    assert not list(tmp_path.iterdir())


async def test_folders_in_s3_are_distinguished(
    database: Database, s3_credentials: S3Server
) -> None:
    first, second = s3_credentials.new_url(), s3_credentials.new_url()
    await storage_identity(first, PHOTOS, database).refresh()
    await storage_identity(first, PHOTOS, database).refresh()
    with pytest.raises(WrongStorageError):
        await storage_identity(second, PHOTOS, database).refresh()


@pytest.mark.parametrize("with_id", [True, False])
async def test_old_folder_is_refused_after_a_move_to_a_bucket(
    database: Database, tmp_path: Path, *, with_id: bool
) -> None:
    await _photo(database, tmp_path)
    await _role(database, tmp_path).refresh()
    if not with_id:
        shutil.rmtree(tmp_path / "storage-ids")
    await _used_by_bucket(database)
    worker = _role(database, tmp_path)

    with pytest.raises(WrongStorageError):  # not MissingBlobError, which would fail the photo
        await ConfirmedBlobs(worker.blobs, worker).read("originals/00/new")
    with pytest.raises(WrongStorageError, match="other roles use: s3://photos"):
        await worker.raise_if_unconfirmed()
    await _unused(database)  # the other roles have renewed the record, and then fallen silent
    with pytest.raises(WrongStorageError):
        await worker.refresh()


async def test_moved_storage_is_accepted_once_the_old_one_is_unused(
    database: Database, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    await _photo(database, tmp_path)
    await _role(database, tmp_path).refresh()
    await _used_by_bucket(database)
    role = _role(database, tmp_path)
    with pytest.raises(WrongStorageError):
        await role.refresh()

    monkeypatch.setattr(comparison, "utc_now", lambda: utc_now() + comparison.UNUSED)

    await role.refresh()
    assert (await role.records.find()).url == tmp_path.as_uri()
