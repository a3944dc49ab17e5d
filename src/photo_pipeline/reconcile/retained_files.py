"""Remove the files that the trash or the archive no longer needs.

A preservation keeps a deleted photo in the trash, and defers its erasure. A former original is the
file that a photo had before its picture was replaced.
"""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

import structlog

from photo_pipeline.domain.actor import Actor
from photo_pipeline.domain.photo import ErasureScope, Photo, Removal, utc_now
from photo_pipeline.erasing import erase_one_photo
from photo_pipeline.errors import BlobUnavailableError, StorageDownError, WrongStorageError
from photo_pipeline.file_removal import empty_trash, remove_former_originals
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.photos import Photos, find_readable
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
            if photo.preservation:
                await _resume_erasure(photo, stores)
            await empty_trash(photo, photos, blobs)
            emptied += 1
    return emptied


async def _resume_erasure(tombstone: Photo, stores: Stores) -> None:
    """Start the erasure that has waited for the end of a preservation, if there is one."""
    # Once emptying has begun, the photo cannot be preserved again, and no erasure can be deferred.
    # So reading the photo after that point cannot miss a deferred erasure.
    if not await stores.photos.retention.begin_emptying(tombstone):
        return
    current = await stores.photos.get(tombstone.id)
    trash = current.trash
    if trash and trash.erasure:
        actor = Actor(by_owner=trash.erasure is ErasureScope.OWNER_DATA)
        await erase_one_photo(tombstone.id, stores, actor)


async def remove_archived(photos: Photos, blobs: Blobs, stop: asyncio.Event) -> int:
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
    except (StorageDownError, WrongStorageError):
        raise
    except BlobUnavailableError as error:  # one undeletable file must not block the others
        log.warning("reconcile.not_erased", photo_id=photo.id, files=files, error=error.message)
