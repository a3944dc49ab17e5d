"""The copy of a bucket follows deletions but not losses, and lost files return from snapshots."""

import shutil
import stat
from collections.abc import AsyncIterator, Iterable
from dataclasses import dataclass, field, replace
from datetime import timedelta
from pathlib import Path
from random import Random
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest
from pytest_aiohttp import AiohttpServer

from photo_pipeline.domain.photo import Photo, Trash, utc_now
from photo_pipeline.errors import BackupError, RecoveryNeededError, SettingsError
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.settings import Settings, read_settings
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import SHARDS, Blobs, photo_prefixes, shard_of
from photo_pipeline.storage.identity.generation import FIRST, Generation, Generations
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.inventory import recorded_files
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import mark_deleted
from photo_pipeline.storage.upload_records import (
    read_upload_record,
    upload_record_key,
    write_upload_record,
)
from photo_pipeline.tools.backup import bucket_copy, copy_folder, restore, run, snapshot
from photo_pipeline.tools.backup.folder import DUMP, NOT_BACKED_UP
from photo_pipeline.tools.backup.missing_files import restore_missing_files
from photo_pipeline.tools.backup.repository import BackupSnapshot, BackupSummary, Repository
from photo_pipeline.tools.check.backups import check_backup
from photo_pipeline.tools.check.finding import Severity
from photo_pipeline.workflows.file_removal import remove_deleted
from support.mock_bucket import BUCKET, MockBucket
from support.servers.shared_database import separate_database
from support.stored_photos import finished_photo, small_photo

ALL_PARTS = bucket_copy.PARTS
RECORD = "takedowns/bans/0a.1700000000000.banned.json"


def files_in(folder: Path) -> dict[str, bytes]:
    paths = filter(Path.is_file, folder.rglob("*"))
    files = {str(path.relative_to(folder)): path.read_bytes() for path in paths}
    return {key: data for key, data in files.items() if not key.startswith(NOT_BACKED_UP)}


@dataclass
class MemoryRepository:
    """Replaces restic, which quick tests cannot expect."""

    environment: dict[str, str]
    content: dict[BackupSnapshot, dict[str, bytes]] = field(default_factory=dict)
    downloaded: list[str] = field(default_factory=list)
    forget: AsyncMock = field(default_factory=AsyncMock)
    lock_timeout_s: float = 0
    check = unlock = AsyncMock()
    folder = None
    name = location_hash = "repository"

    def add(self, files: dict[str, bytes], *tags: str, days: float = 0) -> BackupSnapshot:
        name = str(len(self.content))
        at = utc_now() + timedelta(days=days)
        added = BackupSnapshot(id=name, short_id=name, time=at, tags=tags)
        self.content[added] = files
        return added

    async def snapshots(self) -> list[BackupSnapshot]:
        return sorted(self.content, key=lambda each: each.time)

    async def back_up(self, folder: Path, *, storage_id, generation, has_photos, **_):
        tags = [f"storage={storage_id}", f"generation={generation}"]
        added = self.add(files_in(folder), *tags, *([] if has_photos else ["photos=none"]))
        return BackupSummary(added.id, 0, 0, 0, ())

    async def files(self, snapshot: BackupSnapshot) -> AsyncIterator[tuple[str, int]]:
        for key, data in sorted(self.content[snapshot].items()):
            yield key, len(data)

    async def restore_files(self, snapshot, target: Path, paths: Iterable[str]) -> None:
        for key in self.content[snapshot].keys() & set(paths):
            (target / key).parent.mkdir(parents=True, exist_ok=True)
            (target / key).write_bytes(self.content[snapshot][key])
            self.downloaded.append(key)


@dataclass
class Site:
    settings: Settings
    database: Database
    bucket: MockBucket
    repository: MemoryRepository
    storage_id: str
    copy: Path
    heartbeat: AsyncMock
    parts: list[str]

    @property
    def photos(self) -> MongoPhotos:
        return MongoPhotos(self.database)

    @property
    def blobs(self) -> Blobs:
        return open_blobs(self.settings.store.storage_url)

    @property
    def newest(self) -> dict[str, bytes]:
        """The files of the newest snapshot, without the dump."""
        *_, files = self.repository.content.values()
        return {key: data for key, data in files.items() if key != DUMP}

    async def upload(self) -> Photo:
        data = small_photo(Random(len(self.bucket.content)))  # noqa: S311
        photo = await finished_photo(self.photos, self.blobs, data)
        await write_upload_record(photo, self.blobs)
        shard = shard_of(photo.id)
        used = {*self.parts, *(part for part in ALL_PARTS if part.endswith(f"/{shard}"))}
        self.parts[:] = [part for part in ALL_PARTS if part in used]
        return photo

    async def delete(self, photo: Photo, trash: Trash | None = None) -> None:
        await mark_deleted(self.photos, photo.id, trash)
        await remove_deleted(await self.photos.get(photo.id), self.photos, self.blobs)

    async def back_up(self, **options: bool) -> int:
        self.heartbeat.reset_mock()
        self.repository.forget.reset_mock()
        return await run.back_up(self.settings, keep_s=3600, heartbeat_url=Mock(), **options)

    async def warning(self) -> str | None:
        finding = await check_backup(self.settings)
        return f"{finding.text}; {finding.remedy}" if finding.verdict is Severity.WARNING else None


@pytest.fixture
async def site(
    tmp_path: Path, aiohttp_server: AiohttpServer, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[Site]:
    """Yield a site without photos. To save time, its backups list only the shards in use."""
    bucket = MockBucket()
    url = f"s3://{BUCKET}?endpoint=http://127.0.0.1:{(await aiohttp_server(bucket.app)).port}"
    for name in ("copies", "temporary"):
        (tmp_path / name).mkdir()
    repository = MemoryRepository({"BACKUP_PHOTOS": str(tmp_path / "copies")})
    parts = [part for part in ALL_PARTS if part.rpartition("/")[-1] not in SHARDS]
    monkeypatch.setenv("PHOTO_S3_ACCESS_KEY_ID", "photos")
    monkeypatch.setenv("PHOTO_S3_SECRET_ACCESS_KEY", "only-for-photos")
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "temporary"))
    monkeypatch.setattr(Repository, "from_environment", lambda: repository)
    monkeypatch.setattr(bucket_copy, "PARTS", parts)
    monkeypatch.setattr(snapshot, "dump_database", AsyncMock())
    monkeypatch.setattr(run, "find_mongo_tool", AsyncMock())
    monkeypatch.setattr(run, "send_heartbeat", heartbeat := AsyncMock())
    with separate_database() as mongo_url:
        variables = {"PHOTO_MONGO_URL": mongo_url, "PHOTO_STORAGE_URL": url}
        settings = read_settings(variables | {"PHOTO_STORAGE_RESERVE_BYTES": "1000000"})
        async with open_database(mongo_url) as database:
            await storage_identity(url, PHOTOS, database).refresh()
            storage_id = (await MongoStorageRecords(database).find()).id
            copy = tmp_path / "copies" / storage_id
            yield Site(settings, database, bucket, repository, storage_id, copy, heartbeat, parts)


def keys_of(photo: Photo) -> set[str]:
    return {*recorded_files(photo), upload_record_key(photo.id)}


async def test_snapshot_has_the_bucket_and_only_new_files_are_fetched(site: Site) -> None:
    first = await site.upload()
    site.bucket.put(RECORD, b"{}")
    expected = site.bucket.content
    _, renditions = photo_prefixes(first.id)
    for key in ("tmp/tus-1", "generations/a.txt", f"{renditions}/size-0a/100.jpg"):
        site.bucket.put(key, b"left out")

    assert await site.back_up() == 0
    assert site.newest == files_in(site.copy) == expected
    assert stat.S_IMODE(site.copy.stat().st_mode) == 0o700
    assert await site.warning() is None

    second = await site.upload()
    site.bucket.put(upload_record_key(first.id), b"another owner")
    site.bucket.fetched.clear()
    assert await site.back_up() == 0
    assert set(site.bucket.fetched) & site.newest.keys() == {
        *keys_of(second),
        upload_record_key(first.id),
    }
    site.heartbeat.assert_awaited_once()


async def test_copy_keeps_what_is_lost_but_not_what_is_erased(site: Site, capsys) -> None:
    lost, erased = await site.upload(), await site.upload()
    site.bucket.put(RECORD, b"{}")
    await site.back_up()
    site.bucket.remove(RECORD, *keys_of(lost))
    await site.delete(erased)
    (site.copy / "tmp/part").write_bytes(b"of a killed backup")

    assert await site.back_up() == 1

    assert site.newest.keys() == {RECORD, *keys_of(lost), *site.bucket.content}
    assert erased.id not in str(list(site.copy.rglob("*")))
    assert not (site.copy / "tmp/part").exists()
    assert lost.original in capsys.readouterr().err
    assert "recover --missing-files" in await site.warning()
    site.heartbeat.assert_not_awaited()
    site.repository.forget.assert_awaited_once()


async def test_lost_rendition_is_only_a_warning(site: Site, capsys) -> None:
    photo = await site.upload()
    await site.back_up()
    site.bucket.remove(next(photo.renditions).key)

    assert await site.back_up() == 0

    assert keys_of(photo) <= site.newest.keys()
    assert "recover --missing-files" in capsys.readouterr().err


@pytest.mark.parametrize("trash", [None, Trash(until=utc_now() + timedelta(days=7))])
async def test_original_without_a_copy_fails_until_its_photo_is_deleted(site, capsys, trash):
    photo = await site.upload()
    site.bucket.remove(photo.original)

    assert await site.back_up() == 1
    assert f"{photo.original}; this snapshot lacks it too" in capsys.readouterr().err
    site.repository.forget.assert_not_awaited()
    assert await restore_missing_files(site.settings) == 1

    await site.delete(photo, trash)
    assert await site.back_up() == 0
    assert await site.warning() is None


async def test_file_that_replaces_a_listed_one_is_fetched(site: Site) -> None:
    photo = await site.upload()
    folder, _ = photo_prefixes(photo.id)
    site.bucket.put(f"{folder}/first/a.jpg", b"first")

    def replace_file(key: str) -> None:
        if key == f"{folder}/first/a.jpg":
            site.bucket.remove(key)
            site.bucket.put(f"{folder}/second/a.jpg", b"second")

    site.bucket.before_read = replace_file
    assert await site.back_up() == 0
    assert site.newest == site.bucket.content


async def test_photo_that_is_deleted_during_the_comparison_is_not_lost(site, monkeypatch) -> None:
    photo = await site.upload()
    site.bucket.remove(photo.original)

    async def outdated_pages(_) -> AsyncIterator[list[Photo]]:
        await site.delete(photo)
        yield [photo]

    monkeypatch.setattr(bucket_copy, "all_photos", outdated_pages)
    assert await site.back_up() == 0


async def test_full_disk_keeps_its_reserve_and_no_erased_photo(site: Site, monkeypatch) -> None:
    photos = [await site.upload() for _ in range(3)]
    await site.back_up()
    erased = max(photos, key=lambda photo: shard_of(photo.id))
    await site.delete(erased)
    late = await site.upload()

    with monkeypatch.context() as patch:
        patch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=1_000_001))
        with pytest.raises(BackupError, match=r"no space left.*PHOTO_STORAGE_RESERVE_BYTES"):
            await site.back_up()

    assert not (keys_of(erased) | keys_of(late) | {DUMP}) & files_in(site.copy).keys()
    assert len(site.repository.content) == 1
    assert await site.back_up() == 0
    assert site.newest == site.bucket.content


async def test_restore_that_begins_during_the_copy_prevents_the_snapshot(site: Site) -> None:
    photo = await site.upload()

    def begin_restore(key: str) -> None:
        if key == photo.original:
            site.bucket.put("restoring.txt", b"of another server")

    site.bucket.before_read = begin_restore
    for command in (site.back_up, lambda: restore_missing_files(site.settings)):
        with pytest.raises(RecoveryNeededError):
            await command()
    assert not site.repository.content


async def test_operator_can_end_each_warning(site: Site) -> None:
    await site.back_up()
    site.repository.environment.clear()

    await site.back_up()
    for text in ("BACKUP_PHOTOS=/", "BACKUP_PHOTOS=elsewhere", f"copy in {site.copy}"):
        assert text in await site.warning()

    site.repository.environment["BACKUP_PHOTOS"] = "elsewhere"
    await site.back_up()
    assert "BACKUP_PHOTOS" not in await site.warning()
    assert not site.newest

    shutil.rmtree(site.copy)
    await site.back_up()
    assert await site.warning() is None


@pytest.mark.parametrize(
    ("value", "message"),
    [
        ("yes", "not the absolute path"),
        (".", "not the absolute path"),
        ("{}/missing", "not the absolute path"),
        ("{}/photos/inside", "overlaps the volume photos"),
        ("{}/link", "overlaps the volume photos"),
        ("{}", "overlaps the volume photos"),
        ("{}/archive", "overlaps the archive"),
        ("{}/temporary", "overlaps the backup's temporary folder"),
    ],
)
async def test_unsuitable_folder_is_refused(site, tmp_path, monkeypatch, value, message) -> None:
    for name in ("photos/inside", "archive"):
        (tmp_path / name).mkdir(parents=True)
    (tmp_path / "link").symlink_to("photos")
    monkeypatch.setattr(copy_folder, "PHOTOS_VOLUME", tmp_path / "photos")
    archive = site.settings.archive.model_copy(update={"archive_url": f"file://{tmp_path}/archive"})
    site.settings = replace(site.settings, archive=archive)
    site.repository.environment["BACKUP_PHOTOS"] = value.format(tmp_path)

    with pytest.raises(SettingsError, match=message):
        await site.back_up()

    without_bucket = read_settings({"PHOTO_STORAGE_URL": (tmp_path / "photos").as_uri()})
    assert copy_folder.CopySetting.read(without_bucket, site.repository).folder is None


async def test_empty_bucket_gets_only_what_the_database_needs(site: Site) -> None:
    kept, trashed, erased = [await site.upload() for _ in range(3)]
    site.bucket.put(RECORD, b"{}")
    await site.back_up()
    await site.delete(trashed, Trash(until=utc_now() + timedelta(days=7)))
    await site.delete(erased)
    await site.database["photos"].update_one({"_id": kept.id}, {"$set": {"owner": "bob"}})
    documents = await site.database["photos"].find().to_list(None)
    site.bucket.remove(*site.bucket.content)

    assert await restore_missing_files(site.settings, dry_run=True) == 0
    assert not site.bucket.content
    assert await restore_missing_files(site.settings) == 0

    assert set(site.repository.downloaded) == {RECORD, *keys_of(kept), *keys_of(trashed)}
    assert site.bucket.content[kept.original] == site.newest[kept.original]
    assert (await read_upload_record(kept.id, site.blobs)).owner == "bob"
    assert any(key.startswith("takedowns/") and erased.id in key for key in site.bucket.content)
    assert await site.database["photos"].find().to_list(None) == documents
    assert await site.back_up() == 0


async def test_photo_that_is_erased_while_it_returns_leaves_no_file(site, monkeypatch) -> None:
    photo = await site.upload()
    await site.back_up()
    site.bucket.remove(photo.original)
    put = type(site.blobs)._put

    async def erase_first(blobs, key: str, *arguments, **options) -> None:
        if key == photo.original:
            await site.delete(photo)
        await put(blobs, key, *arguments, **options)

    monkeypatch.setattr(type(site.blobs), "_put", erase_first)
    await restore_missing_files(site.settings)

    assert not keys_of(photo) & site.bucket.content.keys()


async def test_overwritten_original_returns_from_an_older_snapshot(site: Site) -> None:
    photo = await site.upload()
    original = site.bucket.content[photo.original]
    await site.back_up()
    site.bucket.put(photo.original, b"overwritten")
    assert await site.back_up() == 1

    assert await restore_missing_files(site.settings) == 0

    assert site.bucket.content[photo.original] == original


async def test_records_of_another_server_do_not_return(site: Site) -> None:
    await site.back_up()
    site.repository.add({RECORD: b"{}"}, f"storage={site.storage_id}", "generation=1-a")

    await restore_missing_files(site.settings)

    assert RECORD not in site.bucket.content


async def test_restore_downloads_only_what_the_bucket_lacks(site, tmp_path, monkeypatch) -> None:
    photo, _ = await site.upload(), await site.upload()
    await site.back_up()
    site.bucket.remove(photo.original)
    monkeypatch.setattr(restore, "restore_dump", AsyncMock())
    (made,) = site.repository.content

    await restore._restore_lacking_files(site.repository, made, tmp_path, site.blobs)

    assert site.repository.downloaded == [photo.original]
    assert site.bucket.content == site.newest


@pytest.mark.parametrize(("own", "makes_snapshot"), [(FIRST, True), (Generation(1, "b"), False)])
async def test_superseded_server_makes_no_snapshot_that_is_latest(site, own, makes_snapshot):
    photo = await site.upload()
    await Generations(site.blobs, site.database).begin(own)
    await site.back_up()
    later = site.repository.add({}, f"storage={site.storage_id}", "generation=1-a")

    with pytest.raises(BackupError, match="backup --take-over"):
        await site.back_up()

    assert (photo.original in site.newest) is makes_snapshot
    assert restore.choose_snapshot(await site.repository.snapshots(), "latest") == later
    assert "backup --take-over" in await site.warning()
    site.heartbeat.assert_not_awaited()
    site.repository.forget.assert_not_awaited()

    assert await site.back_up(take_over=True) == 0
    assert (await Generations(site.blobs, site.database).current()).number == 2
    assert await site.warning() is None


async def test_later_server_warns_of_the_earlier_one_until_it_takes_over(site: Site) -> None:
    await Generations(site.blobs, site.database).begin(Generation(1, "a"))
    site.repository.add({}, f"storage={site.storage_id}", "generation=1-a", days=-3)
    earlier = site.repository.add({}, f"storage={site.storage_id}", "generation=0-0", days=-1)

    assert await site.back_up() == 0
    assert str(earlier) in await site.warning()

    await site.back_up(take_over=True)
    assert await site.warning() is None
    await site.back_up()
    assert await site.warning() is None
