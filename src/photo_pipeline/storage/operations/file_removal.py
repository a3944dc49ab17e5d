"""Remove the originals of accepted photos, current or former. No other module does.

A deletion or a replacement only stops serving a file. The file is removed afterwards, once neither
the trash nor the archive needs it, and no moderator preserves it.
"""

import structlog

from photo_pipeline.domain.photo import WITH_FILES, Photo, Removal
from photo_pipeline.domain.rules.removal.recovery_records import RecoveryRecord
from photo_pipeline.domain.rules.removal.trash import undeleted
from photo_pipeline.errors import StorageFullError
from photo_pipeline.storage.blobs import Blobs, photo_prefixes
from photo_pipeline.storage.identity.confirmed_blobs import require_not_taken_over
from photo_pipeline.storage.inventory import recorded_files
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.recovery_record_files import write_recovery_record
from photo_pipeline.storage.upload_records import upload_record_key

log = structlog.get_logger()


def needed_keys(photo: Photo) -> set[str]:
    """Return the keys of the files that must stay. Other files of *photo* are leftovers."""
    if photo.removal not in WITH_FILES:
        return set()
    photo = undeleted(photo)
    keys = {*recorded_files(photo), *(each.original for each in photo.former_originals)}
    keys.add(upload_record_key(photo.id))
    if photo.trash and photo.candidate:  # a restore resumes the replacement
        keys.add(photo.candidate.original)
    return keys


def may_remove_files(photo: Photo) -> bool:
    """Return whether *photo* is deleted for good."""
    return photo.removal is Removal.GONE


async def remove_deleted(photo: Photo, photos: MongoPhotos, blobs: Blobs) -> str | None:
    """Remove the files and the vector of *photo*, if it is deleted and not in the trash.

    Return the reason if the storage keeps old versions. May raise a RetryableError.
    """
    if not may_remove_files(photo):
        return None
    return await _remove_all(photo, photos, blobs)


async def empty_trash(
    tombstone: Photo, photos: MongoPhotos, blobs: Blobs, record: RecoveryRecord | None = None
) -> str | None:
    """Remove the texts and files of a photo in the trash, unless it is restored or preserved.

    The *record* is written after the files are gone, because the disk may be full. If there is
    still no room for it, the photo stays EMPTYING, so that ``reconcile`` tries again.

    Return the reason if the storage keeps old versions. May raise a RetryableError.
    """
    # Another server may have restored the photo, and a return to this one cannot undo the mark.
    await require_not_taken_over(blobs)
    # Mark the photo first, so that nobody can restore it once its files are being removed.
    if not await photos.retention.begin_emptying(tombstone):
        return None
    why_kept = await _remove_all(tombstone, photos, blobs)
    if record:
        try:
            await write_recovery_record(record, blobs)
        except StorageFullError as error:
            log.warning("takedown.not_recorded", error=str(error))
            return why_kept
    await photos.retention.end_emptying(tombstone)
    log.info("trash.emptied", photo_id=tombstone.id)
    return why_kept


async def remove_former_originals(photo: Photo, photos: MongoPhotos, blobs: Blobs) -> None:
    """Remove the replaced originals of *photo* that do not wait for the archive."""
    for former in photo.former_originals:
        if not former.awaits_archive:
            await blobs.delete(former.original)
            await photos.retention.forget_former_original(photo.id, former.original)


async def _remove_all(tombstone: Photo, photos: MongoPhotos, blobs: Blobs) -> str | None:
    await photos.vectors.remove(tombstone.id, tombstone.run)
    reasons = [await blobs.delete_under(prefix) for prefix in photo_prefixes(tombstone.id)]
    return next(filter(None, reasons), None)
