"""A site with real stores, whose backups go to a repository in memory."""

from collections.abc import AsyncIterator, Iterable
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path
from random import Random
from unittest.mock import AsyncMock, Mock
from uuid import uuid4

import pytest
from pytest_aiohttp import AiohttpServer

from photo_pipeline.backup import bucket_copy, copy_folder, run, snapshot
from photo_pipeline.backup.findings import check_backup
from photo_pipeline.backup.folder import DUMP, NOT_BACKED_UP
from photo_pipeline.backup.repository import BackupSnapshot, BackupSummary, Repository
from photo_pipeline.domain.photo import Photo, Trash, utc_now
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.runtime.finding import Severity
from photo_pipeline.runtime.settings import Settings, read_settings
from photo_pipeline.storage.backends import local_folder, open_blobs
from photo_pipeline.storage.blobs import SHARDS, Blobs, shard_of
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.inventory import recorded_files
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.operations.file_removal import remove_deleted
from photo_pipeline.storage.photos import mark_deleted
from photo_pipeline.storage.upload_records import (
    upload_record_key,
    write_upload_record,
)
from support.mock_bucket import BUCKET, MockBucket
from support.servers.shared_database import separate_database
from support.stored_photos import finished_photo, small_photo

PHOTO_PARTS = bucket_copy.PHOTO_PARTS
RECORD_PARTS = bucket_copy.RECORD_PARTS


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
    unreadable: list[str] = field(default_factory=list)  # keys that restic cannot read
    check = unlock = AsyncMock()
    folder = None
    name = location_hash = "repository"

    def add(self, files: dict[str, bytes], *tags: str, days: float = 0) -> BackupSnapshot:
        name = uuid4().hex
        at = utc_now() + timedelta(days=days)
        added = BackupSnapshot(id=name, short_id=name, time=at, tags=tags)
        self.content[added] = files
        return added

    async def snapshots(self) -> list[BackupSnapshot]:
        return sorted(self.content, key=lambda each: each.time)

    async def back_up(self, folder: Path, *, storage_id, generation, has_photos, **_):
        tags = [f"storage={storage_id}", f"generation={generation}"]
        files = {key: data for key, data in files_in(folder).items() if key not in self.unreadable}
        added = self.add(files, *tags, *([] if has_photos else ["photos=none"]))
        return BackupSummary(added.id, 0, 0, 0, (), [folder / key for key in self.unreadable])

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
    bucket: MockBucket  # unused if the photos are in a folder
    repository: MemoryRepository
    storage_id: str
    copy: Path
    heartbeat: AsyncMock
    patch: pytest.MonkeyPatch
    shards: list[str] = field(default_factory=list)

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

    @property
    def folder(self) -> Path | None:
        return local_folder(self.settings.store.storage_url)

    @property
    def kept(self) -> list[dict[str, bytes]]:
        """The files of the snapshots that the latest backup has spared from expiring."""
        *_, kept_ids = self.repository.forget.await_args.args
        return [files for each, files in self.repository.content.items() if each.id in kept_ids]

    def list_used_shards(self) -> None:
        """Save time: let the bucket's copy list only the shards that have photos."""
        unused = set(SHARDS) - set(self.shards)
        for name, parts in (("PHOTO_PARTS", PHOTO_PARTS), ("RECORD_PARTS", RECORD_PARTS)):
            used = [part for part in parts if part.rpartition("/")[-1] not in unused]
            self.patch.setattr(bucket_copy, name, used)

    async def upload(self) -> Photo:
        data = small_photo(Random(len(self.shards)))  # noqa: S311
        photo = await finished_photo(self.photos, self.blobs, data)
        await write_upload_record(photo, self.blobs)
        self.shards.append(shard_of(photo.id))
        self.list_used_shards()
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


@pytest.fixture(name="site")
async def backed_up_site(
    tmp_path: Path,
    aiohttp_server: AiohttpServer,
    monkeypatch: pytest.MonkeyPatch,
    request: pytest.FixtureRequest,
) -> AsyncIterator[Site]:
    """Yield a site without photos. Its storage is a bucket, unless the parameter is "folder"."""
    bucket = MockBucket()
    if getattr(request, "param", None) == "folder":
        url = (tmp_path / "storage").as_uri()
    else:
        url = f"s3://{BUCKET}?endpoint=http://127.0.0.1:{(await aiohttp_server(bucket.app)).port}"
    (tmp_path / "temporary").mkdir()
    repository = MemoryRepository({})
    monkeypatch.setattr(copy_folder, "BUCKET_COPY_VOLUME", tmp_path / "volumes/bucket-copy")
    monkeypatch.setattr(copy_folder, "cache_folder", lambda: tmp_path / "cache")
    monkeypatch.setenv("PHOTO_S3_ACCESS_KEY_ID", "photos")
    monkeypatch.setenv("PHOTO_S3_SECRET_ACCESS_KEY", "only-for-photos")
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "temporary"))
    monkeypatch.setattr(Repository, "from_environment", lambda: repository)
    monkeypatch.setattr(snapshot, "dump_database", AsyncMock())
    monkeypatch.setattr(run, "find_mongo_tool", AsyncMock())
    monkeypatch.setattr(run, "send_heartbeat", heartbeat := AsyncMock())
    with separate_database() as mongo_url:
        variables = {"PHOTO_MONGO_URL": mongo_url, "PHOTO_STORAGE_URL": url}
        settings = read_settings(variables | {"PHOTO_STORAGE_RESERVE_BYTES": "1000000"})
        async with open_database(mongo_url) as database:
            await storage_identity(url, PHOTOS, database).refresh()
            storage_id = (await MongoStorageRecords(database).find()).id
            copy = tmp_path / "cache/bucket-copy" / storage_id
            site = Site(
                settings, database, bucket, repository, storage_id, copy, heartbeat, monkeypatch
            )
            site.list_used_shards()
            yield site


def keys_of(photo: Photo) -> set[str]:
    return {*recorded_files(photo), upload_record_key(photo.id)}
