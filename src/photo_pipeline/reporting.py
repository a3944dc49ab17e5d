"""Add a report or an appeal to a photo, for a request or for a job."""

from photo_pipeline.domain.actor import Actor
from photo_pipeline.domain.changes import photo_reported
from photo_pipeline.domain.moderation import Verdict
from photo_pipeline.domain.photo import Photo, Report
from photo_pipeline.domain.removal.takedowns import decision_time
from photo_pipeline.domain.reports import MAX_LISTED, has_reference
from photo_pipeline.domain.status import ReportKind
from photo_pipeline.errors import NotAppealableError
from photo_pipeline.storage.photos import Applied, Photos


async def add_report(
    photos: Photos, photo_id: str, report: Report, *, reason: str | None, actor: Actor
) -> Applied:
    """Add *report*, unless the photo already has a report with the same reference.

    A photo lists up to MAX_LISTED reports, and further reports are only counted. The result is
    ``applied`` if the report was listed, and so has an event to publish.

    Raises UnknownPhotoError, PhotoDeletedError or NotAppealableError.
    """
    while True:  # retry if the photo changes between the read and the write
        photo = (await photos.get(photo_id)).existing()
        if await _is_repeated(photo, report, photos):
            return Applied(photo, applied=False)
        _require_appealable(photo, report)
        change = photo_reported(photo, report, reason=reason, actor=actor, at=decision_time(photo))
        # Even a full list takes the first report of its kind, and the first report that hides the
        # photo (and therefore purges the caches).
        is_first = change.purge is not None or report.kind not in photo.report_kinds
        if is_first or photo.report_count < MAX_LISTED:
            result = await photos.apply(photo.id, photo.run, change)
            if result.applied:
                return result
        elif await photos.counted_reports.add(photo, report.reference):
            return Applied(await photos.get(photo_id), applied=False)


async def _is_repeated(photo: Photo, report: Report, photos: Photos) -> bool:
    if report.reference is None:
        return False
    if has_reference(photo, report.reference):
        return True
    if not photo.counted_references:
        return False
    return await photos.counted_reports.has_reference(photo.id, report.reference)


def _require_appealable(photo: Photo, report: Report) -> None:
    verdict = photo.moderation and photo.moderation.verdict
    if report.kind is ReportKind.APPEAL and verdict not in (Verdict.REJECTED, Verdict.BLOCKED):
        raise NotAppealableError(f"photo {photo.id} is neither rejected nor blocked")
