"""Remove the files that the trash or the archive no longer needs.

A preservation keeps a deleted photo in the trash, and defers its erasure. A former original is the
file that a photo had before its picture was replaced.
"""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

import structlog

from photo_pipeline.domain.photo import Photo, Removal, utc_now
from photo_pipeline.errors import BlobUnavailableError, StorageDownError, WrongStorageError
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.operations.emptying import end_time_in_trash
from photo_pipeline.storage.operations.file_removal import remove_former_originals
from photo_pipeline.storage.photos import find_readable
from photo_pipeline.storage.stores import Stores

log = structlog.get_logger()

INTERVAL_S: Final = 2.0  # an owner's trash may exceed its limit on the disk for this long


async def empty_expired(stores: Stores, blobs: Blobs, stop: asyncio.Event) -> int:
    """Empty the trash of the photos whose time has ended; return how many."""
    photos = stores.photos
    emptied = 0
    async for photo_id in photos.retention.expired(utc_now()):
        if stop.is_set():
            break
        photo = await find_readable(photos, photo_id)
        if photo is None:
            continue
        if photo.removal not in (Removal.RETAINED, Removal.EMPTYING):
            continue  # it was restored meanwhile, and perhaps deleted again
        with _skip_if_undeletable(photo, files="trash"):
            await end_time_in_trash(photo, stores, blobs)
            emptied += 1
    return emptied


async def remove_archived(photos: MongoPhotos, blobs: Blobs, stop: asyncio.Event) -> int:
    """Remove the former originals that the archive has copied; return the number of photos."""
    cleaned = 0
    async for photo_id in photos.retention.with_former_originals(awaits_archive=False):
        if stop.is_set():
            break
        photo = await find_readable(photos, photo_id)
        if photo is None:
            continue
        with _skip_if_undeletable(photo, files="former_originals"):
            await remove_former_originals(photo, photos, blobs)
            cleaned += 1
    return cleaned


@contextmanager
def _skip_if_undeletable(photo: Photo, *, files: str) -> Iterator[None]:
    """Log and suppress a failure to delete the *files* of *photo*, unless all storage fails."""
    try:
        yield
    except StorageDownError, WrongStorageError:
        raise
    except BlobUnavailableError as error:  # one undeletable file must not block the others
        log.warning("reconcile.not_erased", photo_id=photo.id, files=files, error=error.message)
