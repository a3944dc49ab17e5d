"""A move to a bucket loses no photo, and deletes nothing in a bucket that it does not own."""

import asyncio
import shutil
import sys
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from random import Random
from unittest.mock import AsyncMock, Mock
from uuid import uuid4

import pytest
from pytest_aiohttp import AiohttpServer

from photo_pipeline.backup.folder import only_command
from photo_pipeline.backup.repository import BackupSnapshot
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import MoveError
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.site.check import storages
from photo_pipeline.site.check.run import checks
from photo_pipeline.site.move_photos import rclone, steps
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.backups import record_backup
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.mock_bucket import BUCKET, MockBucket
from support.servers.shared_database import separate_database
from support.stored_photos import finished_photo, small_photo
from support.waiting import until_next_millisecond

pytestmark = pytest.mark.slow_variants


@dataclass(frozen=True)
class Site:
    volume: Path
    database: Database
    bucket: MockBucket
    url: str
    patch: pytest.MonkeyPatch

    async def run(self, *names: str) -> None:
        for name in names:
            await steps.STEPS[name](steps.Move.from_environment(self.volume, self.url))

    def use(self, storage_url: str) -> None:
        self.patch.setenv("PHOTO_STORAGE_URL", storage_url)

    async def upload(self) -> None:
        data = small_photo(Random(1))  # noqa: S311
        await finished_photo(MongoPhotos(self.database), FileBlobs(self.volume), data)

    async def send_heartbeat(self) -> None:
        identity = storage_identity(self.volume.as_uri(), PHOTOS, self.database)
        await identity.heartbeat.send_if_due(id_file_was_seen=True)

    async def back_up(self) -> BackupSnapshot:
        """Record a successful backup, and return its snapshot."""
        await until_next_millisecond()
        await record_backup(self.database, utc_now(), "repository")
        return BackupSnapshot(id="1", short_id="1", time=utc_now())

    def files(self, folder: str = "") -> dict[str, bytes]:
        top = self.volume / folder
        paths = filter(Path.is_file, top.glob("*/**/*"))
        return {str(path.relative_to(top)): path.read_bytes() for path in paths}


@pytest.fixture
async def site(
    tmp_path: Path, aiohttp_server: AiohttpServer, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[Site]:
    """Yield a site without photos, and an empty bucket."""
    bucket = MockBucket()
    url = f"s3://{BUCKET}?endpoint=http://127.0.0.1:{(await aiohttp_server(bucket.app)).port}"
    monkeypatch.setenv("PHOTO_S3_ACCESS_KEY_ID", "photos")
    monkeypatch.setenv("PHOTO_S3_SECRET_ACCESS_KEY", "only-for-photos")
    with separate_database() as mongo_url:
        monkeypatch.setenv("PHOTO_MONGO_URL", mongo_url)
        async with open_database(mongo_url) as database:
            site = Site(tmp_path / "my photos", database, bucket, url, monkeypatch)
            site.use(site.volume.as_uri())
            await storage_identity(site.volume.as_uri(), PHOTOS, database).refresh()
            yield site


@pytest.fixture
def synchronize(monkeypatch: pytest.MonkeyPatch) -> AsyncMock:
    """Replace rclone, which quick tests cannot expect, and the check of what it has copied."""
    monkeypatch.setattr(rclone, "list_top", AsyncMock(return_value=["tmp/"]))
    monkeypatch.setattr(rclone, "synchronize", mock := AsyncMock())
    monkeypatch.setattr(steps, "verify", AsyncMock(return_value=0))
    return mock


async def assert_refused(site: Site, synchronize: AsyncMock, message: str) -> None:
    synchronize.reset_mock()
    for step in ("copy", "finish"):
        with pytest.raises(MoveError, match=message):
            await site.run(step)
    synchronize.assert_not_called()


async def test_foreign_bucket_is_refused(site: Site, synchronize: AsyncMock) -> None:
    rclone.list_top.return_value = ["snapshots/"]
    await assert_refused(site, synchronize, "is not empty")


async def test_move_to_one_bucket_does_not_claim_another(
    site: Site, synchronize: AsyncMock
) -> None:
    await steps.copy(steps.Move.from_environment(site.volume, site.url.replace("?", "/other?")))
    rclone.list_top.return_value = ["snapshots/"]
    await assert_refused(site, synchronize, "is not empty")


@pytest.mark.parametrize("step", ["copy", "finish"])
async def test_volume_from_a_backup_during_the_move_cannot_overwrite_the_used_bucket(
    site: Site, synchronize: AsyncMock, step: str
) -> None:
    await site.run(step)
    (marker,) = site.files()
    site.bucket.put(marker, b"the heartbeat of a site that uses the bucket")
    await assert_refused(site, synchronize, "a site may have used it")


async def test_volume_without_marker_is_refused(site: Site, synchronize: AsyncMock) -> None:
    await site.run("copy")
    shutil.rmtree(site.volume / "storage-ids")
    await assert_refused(site, synchronize, "lacks storage-ids")


async def test_half_restored_volume_is_refused(site: Site, synchronize: AsyncMock) -> None:
    (site.volume / "restoring.txt").touch()
    await assert_refused(site, synchronize, "restore")


async def test_running_backup_is_not_disturbed(site: Site, synchronize: AsyncMock) -> None:
    with only_command(site.volume):
        await assert_refused(site, synchronize, "a backup")


async def test_moved_volume_is_refused(site: Site, synchronize: AsyncMock) -> None:
    await site.run("finish")
    site.use(site.url)
    await assert_refused(site, synchronize, "is not the volume")
    await site.run("retire")
    site.use(site.volume.as_uri())
    await assert_refused(site, synchronize, "already moved")


@pytest.mark.usefixtures("synchronize")
@pytest.mark.parametrize("problem", ["only copied", "failed check", "used since", "still in use"])
async def test_volume_is_not_retired_while_the_bucket_may_lack_photos(
    site: Site, problem: str
) -> None:
    await site.run("finish")
    if problem == "only copied":
        await site.run("copy")
    elif problem == "failed check":
        steps.verify.return_value = 1
        with pytest.raises(MoveError, match="does not match the database"):
            await site.run("finish")
    elif problem == "used since":
        await site.send_heartbeat()
    if problem != "still in use":
        site.use(site.url)

    with pytest.raises(MoveError, match="PHOTO_STORAGE_URL"):
        await site.run("retire")
    assert not (site.volume / "moved").exists()


@pytest.mark.usefixtures("synchronize")
async def test_interrupted_retirement_is_completed(site: Site) -> None:
    await FileBlobs(site.volume).write("takedowns/count/1", b"text")
    files = site.files()
    await site.run("finish")
    site.use(site.url)
    (site.volume / "moved").mkdir()
    (site.volume / "storage-ids").rename(site.volume / "moved/storage-ids")

    await site.run("retire", "retire", "clear")

    assert site.files("moved") == files
    assert {path.name for path in site.volume.iterdir()} == {"moved", "backup.lock"}


@pytest.mark.usefixtures("synchronize")
@pytest.mark.parametrize("problem", [None, "earlier", "incomplete", "expired", "bucket"])
async def test_old_files_are_deleted_only_with_a_snapshot_and_a_whole_bucket(
    site: Site, problem: str | None
) -> None:
    await site.upload()
    files = site.files()
    snapshots = [await site.back_up()]
    await site.run("finish")
    if problem == "incomplete":  # the backup has failed, but restic has stored what it could read
        snapshots.append(BackupSnapshot(id="2", short_id="2", time=utc_now()))
    elif problem == "expired":
        await site.back_up()
    elif problem != "earlier":
        snapshots.append(await site.back_up())
    repository = Mock(snapshots=AsyncMock(return_value=snapshots))
    site.patch.setattr(steps.Repository, "from_environment", lambda: repository)
    site.use(site.url)
    await site.run("retire", "retire")

    if problem == "bucket":
        steps.verify.return_value = 1
        with pytest.raises(MoveError, match="the old files stay"):
            await site.run("clear")
    else:
        await site.run("clear", "retire", "clear")

    assert site.files("moved") == (files if problem else {})
    assert (site.volume / "moved").is_dir()
    site.patch.setattr(storages, "PHOTOS_VOLUME", site.volume)
    assert ("old files" in dict(checks(["api"], read_settings()))) is bool(problem)


async def test_volume_without_a_move_is_not_retired(site: Site) -> None:
    site.use(site.url)
    before = set(site.volume.iterdir())
    await site.run("retire")
    assert set(site.volume.iterdir()) == before


@pytest.mark.slow
async def test_busy_site_moves_without_a_request_for_each_copied_file(site: Site) -> None:
    blobs = FileBlobs(site.volume)
    await site.upload()
    renditions = [f"renditions/00/a/first/{number}.jpg" for number in range(40)]
    await blobs.write_all(dict.fromkeys([*renditions, "originals/00/a/upload.json"], b"old"))

    def reprocess() -> None:
        """Let each attempt of rclone lose files that it has listed."""
        (folder,) = (site.volume / "renditions/00/a").iterdir()
        folder.rename(folder.with_name(uuid4().hex))

    site.bucket.before_write = reprocess
    await site.run("copy")
    site.bucket.before_write = lambda: None

    await site.run("finish")
    await site.send_heartbeat()  # the command was killed, and the site ran again
    await site.upload()
    await site.run("copy")
    await blobs.write_all({"originals/00/a/upload.json": b"new", "tmp/tus-1": b"part"})
    site.bucket.requests.clear()
    await site.run("finish")

    assert site.bucket.content == site.files()
    assert site.bucket.requests["PUT"] == 3  # these two files, and the marker
    assert site.bucket.requests["REFUSED"] == 0
    assert site.bucket.requests["HEAD"] <= 10  # the check of two photos with four files each


@pytest.mark.slow
async def test_command_reports_a_refusal_in_one_line(site: Site) -> None:
    site.bucket.put("snapshots/1", b"a backup")
    step = ("move", "copy", site.url, "--volume", site.volume)
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-m", "photo_pipeline.cli.site_steps", *step, stderr=asyncio.subprocess.PIPE
    )
    _, errors = await process.communicate()

    assert process.returncode == 1
    (line,) = errors.decode().splitlines()
    assert line.startswith("photo-pipeline: the bucket photos is not empty")
    assert site.bucket.content == {"snapshots/1": b"a backup"}
