"""Add a report or an appeal to a photo, for a request or for a job."""

from photo_pipeline.domain.photo import Photo, Report
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.rules.reports import (
    MAX_HOLDS_EVER,
    MAX_LISTED,
    MAX_LISTED_EVER,
    hash_reference,
    listed_count,
    listed_report,
    open_reports,
)
from photo_pipeline.domain.rules.review_changes import photo_reported
from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.status import ReportKind
from photo_pipeline.errors import NotAppealableError
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Applied, update_even_in_trash


async def add_report(
    photos: MongoPhotos, photo_id: str, report: Report, *, reason: str | None, actor: Actor
) -> Applied:
    """Add *report*, unless the photo already has a report with the same reference.

    The result is ``applied`` if the report was listed, and so has an event to publish. Otherwise it
    was a repetition, or it was only counted.

    Raises UnknownPhotoError, PhotoDeletedError or NotAppealableError.
    """
    is_outdated = False  # the photo has changed before the report could be counted

    async def decide(photo: Photo) -> list[Change]:
        nonlocal is_outdated
        if await _is_repeated(photo.existing(), report, photos):
            return []
        require_appealable(photo, report)
        if not _is_listed(photo, report):
            is_outdated = not await photos.counted_reports.add(photo, report)
            return []
        kept_reason = reason if listed_count(photo) < MAX_LISTED_EVER else None
        at = decision_time(photo)
        return [photo_reported(photo, report, reason=kept_reason, actor=actor, at=at)]

    result = await update_even_in_trash(photos, photo_id, decide)
    while is_outdated:
        is_outdated = False
        result = await update_even_in_trash(photos, photo_id, decide)
    return result if result.applied else Applied(await photos.get(photo_id), applied=False)


def _is_listed(photo: Photo, report: Report) -> bool:
    """Return whether *report* gets a timeline entry."""
    if report.hold and not open_reports(photo).ask_to_hold:  # only an entry can keep a hold
        return listed_count(photo) < MAX_HOLDS_EVER
    has_room = photo.report_count < MAX_LISTED or report.kind not in photo.report_kinds
    return has_room and listed_count(photo) < MAX_LISTED_EVER


async def _is_repeated(photo: Photo, report: Report, photos: MongoPhotos) -> bool:
    if report.reference is None:
        return False
    if listed_report(photo, report.reference):
        return True
    if not photo.counted_references:
        return False
    if hash_reference(report.reference) in photo.counted_references:
        return True
    return await photos.counted_reports.has_reference(photo.id, report.reference)


def require_appealable(photo: Photo, report: Report) -> None:
    verdict = photo.moderation and photo.moderation.verdict
    if report.kind is ReportKind.APPEAL and verdict not in (Verdict.REJECTED, Verdict.BLOCKED):
        raise NotAppealableError(f"photo {photo.id} is neither rejected nor blocked")


def ineffective_fields(photo: Photo, report: Report) -> dict[str, str]:
    """Return the fields of *report* that had no effect, and why.

    *photo* is the result of adding it. An exact repetition of a listed report has nothing to name.
    """
    earlier = listed_report(photo, report.reference) if report.reference else None
    repeated = "the photo already has a report with this reference; send another reference"
    ignored = {}
    is_held_as_asked = open_reports(photo).ask_to_hold or (earlier is not None and earlier.hold)
    if report.hold and not is_held_as_asked:
        is_full = listed_count(photo) >= MAX_HOLDS_EVER
        full = f"the photo has had {MAX_HOLDS_EVER} listed reports; reject it or make it private"
        ignored["hold"] = full if is_full else repeated
    if earlier:
        has_other_kind = earlier.kind is not report.kind
    else:  # it was only counted, and the kind of a closed report is not known
        has_other_kind = report.kind is ReportKind.APPEAL and report.kind not in photo.report_kinds
    if has_other_kind:
        ignored["kind"] = repeated
    return ignored
