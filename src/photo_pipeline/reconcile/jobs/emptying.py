"""The action ``empty_trash``: end the time in the trash, and remove the files at once."""

import asyncio
from dataclasses import dataclass, field

import structlog

from photo_pipeline.domain.photo import Photo, Removal
from photo_pipeline.domain.rules.removal.recovery_records import emptying_of
from photo_pipeline.domain.rules.runs.job import (
    ActivePhoto,
    JobAction,
    PhotoResult,
    Result,
    StoredJob,
)
from photo_pipeline.domain.values.claims import JobRef
from photo_pipeline.errors import (
    BlobUnavailableError,
    StorageDownError,
    StorageFullError,
    WrongStorageError,
)
from photo_pipeline.reconcile.jobs.actions import DONE, PRESERVED, SKIPPED
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.operations.emptying import end_time_in_trash
from photo_pipeline.storage.operations.file_removal import remove_deleted
from photo_pipeline.storage.photos import find_photo
from photo_pipeline.storage.recovery_record_files import write_recovery_record
from photo_pipeline.storage.stores import Stores

log = structlog.get_logger()


@dataclass(frozen=True, slots=True)
class EmptyTrash:
    """Empty each photo of a job. The files are gone before the photo counts as done."""

    stores: Stores
    blobs: Blobs
    _restore_lists: dict[JobRef, frozenset[str]] = field(default_factory=dict)
    _reading_lists: asyncio.Lock = field(default_factory=asyncio.Lock)

    async def __call__(self, job: StoredJob, active: ActivePhoto, _: object) -> PhotoResult | None:
        # Read the jobs before the photo, because a restore may end in between.
        restores = await self._earlier_restores(job, active.id)
        photo = await find_photo(self.stores.photos, active.id)
        if photo is None or photo.removal is Removal.NONE:
            return SKIPPED
        if photo.deletion.at > job.created_at:
            return SKIPPED  # it was restored and deleted again, with a new time in the trash
        if restores and photo.removal is Removal.RESTORABLE:
            return PhotoResult(Result.SKIPPED, kept_by=restores)
        try:
            return await self._empty(photo)
        except StorageDownError, WrongStorageError:
            raise
        except BlobUnavailableError as error:  # one undeletable file must not block the others
            return PhotoResult(Result.FAILED, error.message)

    async def _earlier_restores(self, job: StoredJob, photo_id: str) -> tuple[str, ...]:
        """Return the ids of the earlier jobs that were to restore a photo, and may not have.

        The runner waits for a running restore. But a paused one may never be resumed, and whoever
        has created *job* did not know of the failures that a restore has had since.
        """
        jobs = self.stores.jobs
        restores = await jobs.unfinished([JobAction.RESTORE])
        restores += await jobs.failed_since(JobAction.RESTORE, job.created_at)
        async with self._reading_lists:  # the photos of a batch need the same lists
            lists = self._restore_lists
            for ended in lists.keys() - {each.ref for each in restores}:
                del lists[ended]
            earlier = [each for each in restores if each.id < job.id]
            for restore in earlier:
                if restore.ref not in lists:
                    lists[restore.ref] = frozenset(await jobs.photo_ids(restore))
            job_ids = {each.id for each in earlier if photo_id in lists[each.ref]}
        return tuple(map(str, sorted(job_ids)))

    async def _empty(self, tombstone: Photo) -> PhotoResult | None:
        photos = self.stores.photos
        why_kept = await end_time_in_trash(tombstone, self.stores, self.blobs)
        photo = await photos.get(tombstone.id)
        if photo.revision != tombstone.revision:
            return None  # it was restored or judged meanwhile, so the next step looks again
        if photo.removal is Removal.RETAINED:
            if photo.preserve_until is None:
                return None  # its preservation has just ended
            await self._record_emptying(photo)
            return PRESERVED
        if tombstone.removal is Removal.GONE:  # an erasure or ``reconcile`` was faster
            why_kept = await remove_deleted(photo, photos, self.blobs)
        if why_kept:
            return PhotoResult(Result.FAILED, f"the photo storage keeps versions: {why_kept}")
        return DONE

    async def _record_emptying(self, preserved: Photo) -> None:
        """Write the record without a time limit, because ``reconcile`` never writes it later."""
        try:
            await write_recovery_record(emptying_of(preserved), self.blobs)
        except StorageFullError as error:
            log.warning("takedown.not_recorded", error=str(error))
