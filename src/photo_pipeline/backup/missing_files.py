"""Put back the files that the photo storage has lost: ``photo-pipeline recover --missing-files``.

The database is not replaced, and decides which files return. So the roles may keep running.
"""

import socket
from collections.abc import AsyncIterable, AsyncIterator, Collection, Iterable, Sequence
from contextlib import aclosing
from dataclasses import dataclass
from itertools import batched
from pathlib import Path
from typing import Final

from photo_pipeline.backup.folder import only_command, working_folder
from photo_pipeline.backup.lost_originals import LostOriginal, OriginalsCheck
from photo_pipeline.backup.needed_files import needed_among
from photo_pipeline.backup.programs import show
from photo_pipeline.backup.recovery.files import ReplacedFiles, copy_blob, replace_files, start_run
from photo_pipeline.backup.repository import BackupSnapshot, Repository, with_photos
from photo_pipeline.backup.snapshot_files import (
    SnapshotFile,
    download,
    keys_in,
    lacking_files,
)
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.removal.recovery_records import RecoveryRecord, recovery_records_of
from photo_pipeline.domain.rules.removal.trash import undeleted
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import BackupError, MissingBlobError
from photo_pipeline.reconcile.recovery_records import BOOKMARK
from photo_pipeline.roles.resources import mongo_stores
from photo_pipeline.roles.storages import open_verified, storage_identity
from photo_pipeline.runtime.lifecycle import finish_all
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.storage.backends import local_folder, open_blobs
from photo_pipeline.storage.blobs import RECOVERY_RECORDS, Blobs
from photo_pipeline.storage.identity.generation import Generation, Generations
from photo_pipeline.storage.identity.id_files import id_file_content, key_of
from photo_pipeline.storage.identity.purpose import ARCHIVE, PHOTOS
from photo_pipeline.storage.inventory import PAGE, all_photos, recorded_files
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.original_checks import read_check_record
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.operations.recovery_records import write_recovery_records
from photo_pipeline.storage.stores import Stores
from photo_pipeline.storage.upload_records import update_upload_record, upload_record_key

CONCURRENT_COPIES: Final = 8


async def restore_missing_files(settings: Settings, *, dry_run: bool = False) -> int:
    """Copy the missing files from the snapshots, print the result, and return the exit status."""
    url = settings.store.storage_url
    repository = Repository.from_environment()
    blobs = open_blobs(url)
    async with open_database(settings.store.mongo_url) as database:
        storage_id = await _storage_id(url, database)
        snapshots = with_photos(await repository.snapshots(), storage_id)
        if not snapshots:
            raise BackupError(
                "no snapshot has this site's photos, so nothing was changed; to use your own copy, "
                "see docs/operations/restore.md#restore-with-other-tools"
            )
        stores = mongo_stores(database)
        show("looking for missing and damaged originals")
        lost = await _lost_originals(url, database, repository)
        if dry_run:
            print("\n".join([*map(str, lost), "nothing was changed"]))  # noqa: T201  # the result
            return 0
        folder = working_folder(url)
        folder.mkdir(parents=True, exist_ok=True)
        with only_command(folder):
            files = {each.file.key: SnapshotFile(each.file.key, each.file.bytes) for each in lost}
            refill = Refill(repository, folder, stores.photos, blobs, files)
            await refill.run(snapshots, await Generations(blobs, database).current())
            if await blobs.size(key_of(storage_id)) is None:
                content = id_file_content(database.name, socket.gethostname())
                await blobs.write(key_of(storage_id), content)
            show("writing the recovery records that no snapshot has")
            await _write_later_records(stores, blobs)
            await MongoBookmark(database, BOOKMARK).reset()  # reconcile adds the owners' erasures
            show("looking for files that are still missing")
            replaced = await _replace_rest(settings, database, blobs, refill.lost)
            retried = await _retry_failed(stores.photos, {photo.id for photo in replaced.lost})
    return _report(refill.copied, replaced, retried)


async def _storage_id(url: str, database: Database) -> str:
    """Return the storage's id; raise an error unless the database is up to date.

    The storage may be empty, because it may replace a lost one.
    """
    identity = storage_identity(url, PHOTOS, database)
    record = await identity.records.find()
    if record is None:
        raise BackupError(
            f"no role has used the database {database.name}; check PHOTO_MONGO_URL, or restore "
            "the database too, with photo-pipeline recover --from-backup latest"
        )
    checks = (identity.find_unfinished_restore, identity.find_move, identity.find_restore)
    for find_problem in checks:
        if problem := await find_problem():
            raise problem.error(str(problem))
    return record.id


async def _lost_originals(
    url: str, database: Database, repository: Repository
) -> list[LostOriginal]:
    """Read all originals of a folder, because a failing disk changes bytes without a trace.

    In a bucket, read only what has changed since the latest backup.
    """
    record = await read_check_record(database, repository.location_hash)
    trusted = () if local_folder(url) else record.intact
    return await OriginalsCheck(url=url, database=database, trusted=trusted).run()


@dataclass(slots=True)
class Refill:
    """Copies files into *blobs*, and removes each original that has returned from *lost*."""

    repository: Repository
    folder: Path
    photos: MongoPhotos
    blobs: Blobs
    lost: dict[str, SnapshotFile]
    copied: int = 0

    async def run(self, snapshots: Sequence[BackupSnapshot], generation: Generation) -> None:
        """Take what the newest snapshot has, and then look for the lost originals in all."""
        own = [each for each in snapshots if each.generation == generation]
        newest = (own or snapshots)[0]
        show("looking for other missing files")
        lacking = lacking_files(self.repository, newest, self.blobs)
        # Another server's recovery records have takedowns that nobody has made on this site.
        await self._copy(newest, self._wanted(lacking, with_records=bool(own)))
        for snapshot in snapshots:
            await self._copy(snapshot, _each_of(sorted(self.lost.values())))

    async def _wanted(
        self, files: AsyncIterable[SnapshotFile], *, with_records: bool
    ) -> AsyncIterator[SnapshotFile]:
        page: dict[str, SnapshotFile] = {}
        async for file in files:
            if not file.key.startswith(RECOVERY_RECORDS):
                page[file.key] = file
            elif with_records:
                yield file
            if len(page) == PAGE:
                for key in await needed_among(page, self.photos):
                    yield page[key]
                page = {}
        for key in await needed_among(page, self.photos):
            yield page[key]

    async def _copy(self, snapshot: BackupSnapshot, files: AsyncIterable[SnapshotFile]) -> None:
        async with aclosing(download(self.repository, snapshot, files, self.folder)) as batches:
            async for staging in batches:
                keys = keys_in(staging)
                for some_keys in batched(keys, CONCURRENT_COPIES):
                    await finish_all(self._put_back(FileBlobs(staging), key) for key in some_keys)

    async def _put_back(self, source: Blobs, key: str) -> None:
        if key.startswith(RECOVERY_RECORDS):
            await copy_blob(source, key, self.blobs, key, sha256=None)
            self.copied += 1
            return
        photo = await self._photo_that_needs(key)
        if photo is None or not await copy_blob(source, key, self.blobs, key, _sha256(photo, key)):
            return
        self.lost.pop(key, None)
        if not await self._photo_that_needs(key):  # its erasure may have missed the new file
            await self.blobs.delete(key)
            return
        if key == upload_record_key(photo.id):  # it may lack a transfer
            await update_upload_record(photo.id, self.photos, self.blobs)
        self.copied += 1

    async def _photo_that_needs(self, key: str) -> Photo | None:
        needed = await needed_among([key], self.photos)
        return needed.get(key)


async def _each_of(files: Iterable[SnapshotFile]) -> AsyncIterator[SnapshotFile]:
    for file in files:
        yield file


def _sha256(photo: Photo, key: str) -> str | None:
    recorded = recorded_files(undeleted(photo)).get(key)
    return recorded.sha256 if recorded else None


async def _write_later_records(stores: Stores, blobs: Blobs) -> None:
    """Write the later records, or ``recover`` could repeat a takedown that was undone since."""
    async for page in all_photos(stores.photos):
        entries = await stores.blocklist.entries([photo.id for photo in page])
        records: list[RecoveryRecord] = []
        for photo in page:
            records += recovery_records_of(photo, entries.get(photo.id))
        await write_recovery_records(records, blobs)


async def _replace_rest(
    settings: Settings, database: Database, blobs: Blobs, lost_keys: Collection[str]
) -> ReplacedFiles:
    archive_url = settings.archive.archive_url
    archive = await open_verified(archive_url, ARCHIVE, database) if archive_url else None
    return await replace_files(MongoPhotos(database), blobs, archive, lost_keys)


async def _retry_failed(photos: MongoPhotos, lost_ids: Collection[str]) -> int:
    """Start a run for each photo that has failed only for a missing file; return how many."""
    runs = 0
    async for page in all_photos(photos, (PhotoStatus.FAILED,)):
        for photo in page:
            has_missed_file = photo.error and photo.error.code == MissingBlobError.code
            if not has_missed_file or photo.id in lost_ids:
                continue
            if await start_run(photo, photos):
                runs += 1
    return runs


def _report(copied: int, replaced: ReplacedFiles, retried: int) -> int:
    """Print the result, and return the exit status."""
    lost = [photo for photo in replaced.lost if photo.status is not PhotoStatus.DELETED]
    for photo in lost:
        show(
            f"{photo.id}: no backup has {photo.original}; copy it there, or delete the photo "
            f"and run photo-pipeline empty-trash --id {photo.id}"
        )
    results = {
        "files copied from the backup": copied,
        "originals copied from the archive": replaced.originals,
        "photos to reprocess because renditions were missing": replaced.runs,
        "photos to reprocess because they have failed without their files": retried,
        "photos whose original is lost": len(lost),
        "deleted photos whose original is lost": len(replaced.lost) - len(lost),
    }
    lines = [f"{what}: {count}" for what, count in results.items() if count]
    print("\n".join(lines or ["no file is missing"]))  # noqa: T201  # the result
    return 1 if lost else 0
