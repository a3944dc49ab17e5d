"""Take a photo out of the trash, for a request or for a job."""

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.rules.removal.trash import photo_restored, require_restorable, undeleted
from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import PhotoDeletedError
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.inventory import incomplete_files
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold


async def restoring_changes(
    photo: Photo, *, blobs: Blobs, blocklist: MongoBlocklist, actor: Actor
) -> list[Change]:
    """Return the changes that restore *photo*; none if it is not deleted.

    Raises PhotoDeletedError if it cannot be restored.
    """
    if photo.status is not PhotoStatus.DELETED:
        return []
    require_restorable(photo, by_owner=actor.by_owner)
    restored = undeleted(photo)
    incomplete = await incomplete_files(restored, blobs)
    # A stored photo may have lost its original although it is in the trash.
    if incomplete.pop(photo.original, photo.bytes) is None:
        raise PhotoDeletedError(f"photo {photo.id} was deleted, and its original is gone")
    label = await label_to_hold(restored, blocklist)
    restoration, *run_changes = photo_restored(
        photo, label, at=decision_time(photo), lacks_renditions=bool(incomplete)
    )
    return [restoration.made_by(actor), *run_changes]
