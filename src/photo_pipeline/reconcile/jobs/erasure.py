"""The action ``erase``: delete a photo, and leave nothing of it but its id.

``reconcile`` erases the photo storage and the database. Only the ``archive`` role knows the URL of
the archive, so the job sets a flag in the tombstone and waits for that role to erase its copies.

A tombstone is the status document of a deleted photo. A preserved photo must keep its files, so its
erasure is deferred until the preservation ends.
"""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Final

import structlog

from photo_pipeline.domain.photo import Erasure, ErasureScope, Photo
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordKind,
    removal_of,
)
from photo_pipeline.domain.rules.runs.job import ActivePhoto, PhotoResult, Result, StoredJob
from photo_pipeline.domain.values.owners import owner_hash
from photo_pipeline.pipeline.broker.publisher import Publisher
from photo_pipeline.pipeline.outbox import Outbox, RemoveDeadMessages, erase_dead_letters
from photo_pipeline.reconcile.jobs.actions import DONE, PRESERVED, SKIPPED
from photo_pipeline.runtime.lifecycle import wait_for_stop
from photo_pipeline.storage.blobs import Blobs, archived_folder
from photo_pipeline.storage.operations.file_removal import (
    empty_trash,
    may_remove_files,
    remove_deleted,
)
from photo_pipeline.storage.operations.recovery_records import write_recovery_records
from photo_pipeline.storage.photos import find_photo, mark_deleted
from photo_pipeline.storage.stores import Stores

log = structlog.get_logger()

ARCHIVE_BATCH: Final = 20
ARCHIVE_STEP_S: Final = 0.3  # The pause after a batch, in which a job can flag its next photos.

NO_ARCHIVE_ROLE: Final = (
    "the archive may still have copies; they are erased when the role archive runs again"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Erase:
    """Erase each photo of a job."""

    stores: Stores
    blobs: Blobs
    publisher: Publisher
    remove_dead_messages: RemoveDeadMessages
    had_archive: Callable[[], Awaitable[bool]]  # whether an archive was ever used
    has_archive: Callable[[], Awaitable[bool]]  # whether the ``archive`` role is running

    @property
    def _outbox(self) -> Outbox:
        return Outbox(self.stores.photos, self.blobs, self.publisher, self.stores.dead_letters)

    async def __call__(self, job: StoredJob, active: ActivePhoto, _: object) -> PhotoResult | None:
        """Erase the photo, or return the result once the archive has erased it too."""
        photo = await find_photo(self.stores.photos, active.id)
        if photo is None:
            return SKIPPED
        if _was_transferred(photo, job):
            # The photo has changed hands. Record that its former owner's erasure has spared it.
            spared = RecoveryRecord(
                subject=photo.id, kind=RecoveryRecordKind.SPARED, at=job.created_at
            )
            await write_recovery_records([spared], self.blobs)
            return SKIPPED
        if job.by_owner and photo.fully_erased:
            return DONE
        erasure = photo.erasure
        # Repeat the erasure of an older job. Also extend an owner's partial erasure to a full one.
        if erasure is None or erasure.job < job.id or erasure.by_owner != job.by_owner:
            tombstone = (await mark_deleted(self.stores.photos, photo.id, actor=job.actor)).photo
            if await self._defer(tombstone, job):
                return PRESERVED
            await self._erase(tombstone, job)
            return None  # the runner calls again, and that step finishes the erasure
        return await self._finish(photo, erasure)

    async def _finish(self, photo: Photo, erasure: Erasure) -> PhotoResult | None:
        error = erasure.error
        if erasure.in_archive:
            if await self.has_archive():
                return None  # wait for the ``archive`` role to erase its copies
            error = error or NO_ARCHIVE_ROLE
        stores = self.stores
        await write_recovery_records([removal_of(photo)], self.blobs)
        await erase_dead_letters(
            photo, stores.dead_letters, stores.erasures, self.remove_dead_messages
        )
        # After a failure the tombstone keeps its owner, so that a later job finds the photo.
        await stores.erasures.finish(photo, complete=error is None)
        return PhotoResult(Result.FAILED, error) if error else DONE

    async def _defer(self, tombstone: Photo, job: StoredJob) -> bool:
        """Leave the erasure of a preserved photo to a later job; return whether it is preserved."""
        stores = self.stores
        scope = ErasureScope.OWNER_DATA if job.by_owner else ErasureScope.ALL
        if not tombstone.trash:
            return False
        is_deferred = await stores.photos.retention.defer_erasure(tombstone, scope)
        if not is_deferred:
            return False
        photo = await stores.photos.get(tombstone.id)
        await write_recovery_records([removal_of(photo)], self.blobs)
        if photo.owed_since:
            await self._outbox.publish(photo)
        log.info("erasure.deferred", photo_id=photo.id, job=job.id)
        return True

    async def _erase(self, photo: Photo, job: StoredJob) -> None:
        stores = self.stores
        if photo.trash:
            await empty_trash(photo, stores.photos, self.blobs)
            photo = await stores.photos.get(photo.id)
            if not may_remove_files(photo):
                return  # it was restored or preserved meanwhile, so the next step looks again
        if photo.owed_since:
            # The deletion is unfinished. Finishing it also publishes ``photo.deleted``, which must
            # happen before the erasure removes the photo's owner.
            why_kept = await self._outbox.publish(photo)
        else:
            why_kept = await remove_deleted(photo, stores.photos, self.blobs)
        erasure = Erasure(
            job=job.id,
            of_owner=job.owner_hash is not None,
            batch=photo.erasure.batch if photo.erasure else photo.batch,
            by_owner=job.by_owner,
            in_archive=await self.had_archive(),
            error=why_kept and f"the photo storage keeps versions: {why_kept}",
        )
        await stores.erasures.erase_photo(photo, erasure)
        log.info("photo.records_erased", photo_id=photo.id, job=job.id)


def _was_transferred(photo: Photo, job: StoredJob) -> bool:
    """Return whether *job* erases an owner to whom *photo* no longer belongs."""
    if job.owner_hash is None or photo.fully_erased:
        return False
    return photo.owner is None or owner_hash(photo.owner) != job.owner_hash


async def erase_from_archive(archive: Blobs, stores: Stores, stop: asyncio.Event) -> int:
    """Delete the archive's copies of all erased photos. May raise a RetryableError."""

    async def erase(photo: Photo) -> None:
        why_kept = await archive.delete_under(archived_folder(photo))
        error = why_kept and f"the archive keeps versions: {why_kept}"
        await stores.erasures.record_archive(photo, error)
        log.info("archive.erased", photo_id=photo.id)

    while not stop.is_set():
        photo_ids = await stores.erasures.pending_in_archive(ARCHIVE_BATCH)
        if not photo_ids:
            break
        photos = await stores.photos.get_all(photo_ids)
        await asyncio.gather(*map(erase, photos))
        await wait_for_stop(stop, ARCHIVE_STEP_S)
    return 0
