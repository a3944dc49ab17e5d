"""Preserve a photo's original as evidence, or end its preservation."""

from datetime import datetime, timedelta
from typing import Annotated

import structlog
from pydantic import BeforeValidator

from photo_pipeline.api.services import Services
from photo_pipeline.domain.photo import Photo, Preservation, utc_now
from photo_pipeline.domain.rules.removal.recovery_records import decision_time, recovery_records_of
from photo_pipeline.errors import PhotoDeletedError
from photo_pipeline.runtime.text.user_input import parse_times
from photo_pipeline.storage.operations.recovery_records import try_to_record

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
    return await _record(photo.id, preservation, services)


async def extend_preservation(
    photo: Photo, until: datetime, by: str | None, services: Services
) -> None:
    """Keep the files of *photo* at least up to the time *until*, if it still has them."""
    preservation = Preservation(until=until, by=by, at=decision_time(photo))
    if await services.all_stores.photos.retention.preserve(
        photo.id, preservation, only_extend=True
    ):
        await _record(photo.id, preservation, services)


async def _record(photo_id: str, preservation: Preservation, services: Services) -> Photo:
    until = preservation.until and preservation.until.isoformat()
    log.info("photo.preserved", photo_id=photo_id, until=until, by=preservation.by)
    photo = await services.all_stores.photos.get(photo_id)
    await try_to_record(recovery_records_of(photo), services.blobs)
    return photo
