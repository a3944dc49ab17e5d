"""Make the snapshot of the database and the photos."""

import asyncio
import shutil
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, cast

from photo_pipeline.backup.bucket_copy import BucketCopy, CopyResult
from photo_pipeline.backup.copy_folder import CopySetting
from photo_pipeline.backup.database_dump import dump_database
from photo_pipeline.backup.folder import (
    DUMP,
    NOT_BACKED_UP,
    NOT_RESTORED,
    create_recovery_records_folder,
    only_command,
    require_space,
    working_folder,
)
from photo_pipeline.backup.programs import format_size, show
from photo_pipeline.backup.repository import BackupSummary, Repository
from photo_pipeline.errors import BackupError, StorageFullError
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.runtime.text.plurals import counted
from photo_pipeline.storage.backends import local_folder, open_blobs
from photo_pipeline.storage.identity.generation import Generation
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.local.os_errors import os_errors
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.installation.backups import data_bytes
from photo_pipeline.storage.mongo.photos import MongoPhotos

if TYPE_CHECKING:  # it needs the extra s3
    from photo_pipeline.storage.s3.blobs import S3Blobs


@dataclass(frozen=True, slots=True, kw_only=True)
class NewSnapshot:
    """What restic has stored, and what it lacks."""

    summary: BackupSummary
    has_photos: bool
    unreadable: set[str]  # the keys of files and folders
    copy: Path | None = None  # the bucket's copy, if restic has read one
    copy_problem: str | None = None  # why the snapshot lacks the bucket's photos, against the plan


@dataclass(frozen=True, slots=True, kw_only=True)
class SnapshotSource:
    """A site's data."""

    settings: Settings
    database: Database
    storage_id: str
    copy_setting: CopySetting
    mongodump: Path

    async def back_up(self, repository: Repository, generation: Generation) -> NewSnapshot:
        """Make a snapshot. The caller has locked the working folder.

        The dump is made there, so that it can be saved even if the bucket's copy has no room.
        """
        url = self.settings.store.storage_url
        folder = working_folder(url)
        show("dumping the database")
        require_space(folder, await data_bytes(self.database), "the dump of the database")
        (folder / DUMP).touch(mode=0o600)
        await dump_database(self.mongodump, self.settings.store.mongo_url, folder / DUMP)

        copy_problem = self.copy_setting.problem
        if copy := self.copy_setting.copy_of(self.storage_id):
            try:
                with os_errors(f"the bucket's copy in {copy}"):
                    return await self._store_copy(copy, folder / DUMP, repository, generation)
            except StorageFullError as error:
                copy_problem = error.message
        has_photos = local_folder(url) is not None
        snapshot = await self._store(folder, repository, generation, has_photos=has_photos)
        return replace(snapshot, copy_problem=copy_problem)

    async def _store_copy(
        self, copy: Path, dump: Path, repository: Repository, generation: Generation
    ) -> NewSnapshot:
        """Make a snapshot of the bucket's *copy*, and move the *dump* there for it."""
        await asyncio.to_thread(copy.mkdir, mode=0o700, exist_ok=True)
        with only_command(copy):  # a backup with another TMPDIR does not see the first lock
            result = await self._update_copy(copy, dump)
            await asyncio.to_thread(shutil.move, dump, copy / DUMP)
            snapshot = await self._store(copy, repository, generation, has_photos=True)
        return replace(snapshot, copy=copy, unreadable=snapshot.unreadable | result.unreadable)

    async def _update_copy(self, folder: Path, dump: Path) -> CopyResult:
        show(f"updating the bucket's copy in {folder}")
        url = self.settings.store.storage_url
        copy = BucketCopy(
            bucket=cast("S3Blobs", open_blobs(url)),
            folder=folder,
            photos=MongoPhotos(self.database),
            storage_id=self.storage_id,
            reserve_bytes=self.settings.http.storage_reserve_bytes,
        )
        result = await copy.update(dump)
        await verified_storage_id(url, self.database)  # a restore may have begun
        fetched = counted(result.fetched_files, "file")
        show(f"  fetched {fetched}, {format_size(result.fetched_bytes)}")
        if result.lost_renditions:
            show(
                f"warning: the bucket has lost files other than originals "
                f"({len(result.lost_renditions):,}); run photo-pipeline recover --missing-files"
            )
        return result

    async def _store(
        self, folder: Path, repository: Repository, generation: Generation, *, has_photos: bool
    ) -> NewSnapshot:
        show("copying the dump and the photos" if has_photos else "copying the dump")
        if has_photos:
            create_recovery_records_folder(folder)
        summary = await repository.back_up(
            folder,
            excluded=(*NOT_BACKED_UP, NOT_RESTORED),
            database=self.database.name,
            storage_id=self.storage_id,
            has_photos=has_photos,
            generation=generation,
        )
        (folder / DUMP).unlink()
        unreadable = {path.relative_to(folder).as_posix() for path in summary.unreadable}
        if DUMP in unreadable:
            raise BackupError(f"the backup is incomplete: restic cannot read {folder / DUMP}")
        return NewSnapshot(summary=summary, has_photos=has_photos, unreadable=unreadable)


async def verified_storage_id(url: str, database: Database) -> str:
    """Return the storage's id; raise an error unless database and storage make a whole site."""
    identity = storage_identity(url, PHOTOS, database)
    if problem := await identity.find_mismatch(may_claim=False):
        raise problem.error(str(problem))
    record = await identity.records.find()
    if record is None:
        raise BackupError(
            f"there is nothing to back up, because no role has used the database {database.name}; "
            "check PHOTO_MONGO_URL"
        )
    return record.id
