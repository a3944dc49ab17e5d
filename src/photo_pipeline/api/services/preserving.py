"""Preserve a photo's original as evidence, or end its preservation."""

from datetime import datetime, timedelta
from typing import Annotated

import structlog
from pydantic import BeforeValidator

from photo_pipeline.api.services import Services
from photo_pipeline.domain.photo import Photo, Preservation, utc_now
from photo_pipeline.domain.removal.takedowns import decision_time, takedowns_of
from photo_pipeline.errors import PhotoDeletedError
from photo_pipeline.takedowns import try_to_record
from photo_pipeline.text.user_input import parse_times

log = structlog.get_logger()


def _parse_future(text: object) -> datetime:
    """Return the time that *text* names, or the end of its day."""
    begin, end = parse_times(str(text))
    is_whole_day = end - begin == timedelta(days=1)
    until = end if is_whole_day else begin
    if until <= utc_now():
        raise ValueError("must be in the future; null ends a preservation")
    milliseconds = until.microsecond // 1000  # MongoDB stores times only to the millisecond
    return until.replace(microsecond=milliseconds * 1000)


PreserveUntil = Annotated[datetime, BeforeValidator(_parse_future)]


async def preserve(
    photo: Photo, until: datetime | None, by: str | None, services: Services
) -> Photo:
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
    await try_to_record(takedowns_of(photo), services.blobs)
    return photo
