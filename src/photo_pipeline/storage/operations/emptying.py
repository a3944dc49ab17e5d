"""End the time of a photo in the trash, for a job or because that time is up."""

from photo_pipeline.domain.photo import ErasureScope, Photo, utc_now
from photo_pipeline.domain.rules.removal.recovery_records import emptying_of
from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.operations.erasing import erase_one_photo
from photo_pipeline.storage.operations.file_removal import empty_trash
from photo_pipeline.storage.stores import Stores


async def end_time_in_trash(tombstone: Photo, stores: Stores, blobs: Blobs) -> str | None:
    """Make a restore impossible, and remove the files unless they are preserved.

    Nothing happens if the photo has changed since it was read. Return the reason if the storage
    keeps old versions. May raise a RetryableError.
    """
    if not await stores.photos.retention.begin_emptying(tombstone):
        return None
    await _resume_erasure(tombstone, stores)
    # A backup of the database has the date of the deletion, so it must learn of an earlier end.
    until = tombstone.restorable_until
    has_expired = until is not None and until <= utc_now()
    record = None if has_expired else emptying_of(tombstone)
    return await empty_trash(tombstone, stores.photos, blobs, record)


async def _resume_erasure(tombstone: Photo, stores: Stores) -> None:
    """Start the erasure that has waited for the end of a preservation, if there is one."""
    # Once emptying has begun, the photo cannot be preserved again, and no erasure can be deferred.
    # So reading the photo after that point cannot miss a deferred erasure.
    current = await stores.photos.get(tombstone.id)
    trash = current.trash
    if trash and trash.erasure:
        actor = Actor(by_owner=trash.erasure is ErasureScope.OWNER_DATA)
        await erase_one_photo(tombstone.id, stores, actor)
