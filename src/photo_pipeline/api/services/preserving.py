"""Preserve a photo's original as evidence, or end its preservation."""

from datetime import datetime

import structlog

from photo_pipeline.api.services import Services
from photo_pipeline.domain.photo import Photo, Preservation
from photo_pipeline.domain.removal.takedowns import decision_time, takedowns_of
from photo_pipeline.errors import PhotoDeletedError
from photo_pipeline.takedowns import try_to_record

log = structlog.get_logger()


async def preserve(photo: Photo, until: datetime | None, by: str, services: Services) -> Photo:
    """Keep the files of *photo* up to the time *until*; None ends the preservation.

    Raises PhotoDeletedError if the files are already gone.
    """
    if until == photo.preserve_until:
        return photo
    photos = services.all_stores.photos
    preservation = Preservation(until=until, by=by, at=decision_time(photo))
    if not await photos.retention.preserve(photo.id, preservation):
        raise PhotoDeletedError(f"photo {photo.id} was deleted, and its files are gone")
    log.info("photo.preserved", photo_id=photo.id, until=until and until.isoformat(), by=by)
    photo = await photos.get(photo.id)
    if until and photo.trash:
        # A moderator cannot reject a photo in the trash. So keep its owner from restoring it,
        # which would publish it again.
        await photos.retention.withdraw_from_owner(photo)
    await try_to_record(takedowns_of(photo), services.blobs)
    return photo
