"""Make the snapshot of the database and the photos."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, cast

from photo_pipeline.errors import BackupError
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.settings import Settings
from photo_pipeline.storage.backends import local_folder, open_blobs
from photo_pipeline.storage.identity.generation import Generation
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.installation.backups import data_bytes
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.text.plurals import counted
from photo_pipeline.tools.backup.bucket_copy import BucketCopy, LostOriginal
from photo_pipeline.tools.backup.database_dump import dump_database
from photo_pipeline.tools.backup.folder import (
    DUMP,
    NOT_BACKED_UP,
    NOT_RESTORED,
    create_takedowns_folder,
    only_command,
    require_space,
    working_folder,
)
from photo_pipeline.tools.backup.programs import format_size, show
from photo_pipeline.tools.backup.repository import BackupSummary, Repository

if TYPE_CHECKING:  # it needs the extra s3
    from photo_pipeline.storage.s3.blobs import S3Blobs


@dataclass(frozen=True, slots=True)
class NewSnapshot:
    """What restic has stored, and the originals that the bucket has lost."""

    summary: BackupSummary
    lost: Sequence[LostOriginal]


@dataclass(frozen=True, slots=True, kw_only=True)
class SnapshotSource:
    """A site's data. *copy* is the folder for the copy of its bucket, if the backup keeps one."""

    settings: Settings
    database: Database
    storage_id: str
    copy: Path | None
    mongodump: Path

    @property
    def has_photos(self) -> bool:
        return bool(self.copy or local_folder(self.settings.store.storage_url))

    async def back_up(self, repository: Repository, generation: Generation) -> NewSnapshot:
        """Make a snapshot. The caller has locked the working folder."""
        with self._folder() as folder:
            show("dumping the database")
            require_space(folder, await data_bytes(self.database), "the dump of the database")
            (folder / DUMP).touch(mode=0o600)
            await dump_database(self.mongodump, self.settings.store.mongo_url, folder / DUMP)

            lost = await self._update_copy(self.copy) if self.copy else ()

            show("copying the dump and the photos" if self.has_photos else "copying the dump")
            if self.has_photos:
                create_takedowns_folder(folder)
            summary = await repository.back_up(
                folder,
                excluded=(*NOT_BACKED_UP, NOT_RESTORED),
                database=self.database.name,
                storage_id=self.storage_id,
                has_photos=self.has_photos,
                generation=generation,
            )
            (folder / DUMP).unlink()
        return NewSnapshot(summary, lost)

    @contextmanager
    def _folder(self) -> Iterator[Path]:
        """Yield the folder that restic reads."""
        if self.copy is None:
            yield working_folder(self.settings.store.storage_url)
            return
        self.copy.mkdir(mode=0o700, exist_ok=True)
        with only_command(self.copy):  # a backup with another TMPDIR does not see the first lock
            yield self.copy

    async def _update_copy(self, folder: Path) -> Sequence[LostOriginal]:
        show(f"updating the bucket's copy in {folder}")
        url = self.settings.store.storage_url
        copy = BucketCopy(
            bucket=cast("S3Blobs", open_blobs(url)),
            folder=folder,
            photos=MongoPhotos(self.database),
            storage_id=self.storage_id,
            reserve_bytes=self.settings.http.storage_reserve_bytes,
        )
        result = await copy.update()
        await verified_storage_id(url, self.database)  # a restore may have begun
        fetched = counted(result.fetched_files, "file")
        show(f"  fetched {fetched}, {format_size(result.fetched_bytes)}")
        for photo_id, key, has_copy in result.lost_originals:
            kept = "this snapshot has it" if has_copy else "this snapshot lacks it too"
            show(f"{photo_id}: the bucket has lost {key}; {kept}")
        if result.other_lost_files and not result.lost_originals:
            show(
                f"warning: the bucket has lost files other than originals "
                f"({result.other_lost_files:,}); run photo-pipeline recover --missing-files"
            )
        return result.lost_originals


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
