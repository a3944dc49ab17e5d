"""The action ``reject_copies``, which follows a moderator's rejection of a photo.

Photos with the same file are rejected too. Photos that only look similar are reported for review.
"""

from dataclasses import dataclass, replace
from functools import partial

import structlog

from photo_pipeline.domain.photo import Photo, Report
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.rules.removal.trash import as_if_restored
from photo_pipeline.domain.rules.review_changes import photo_judged
from photo_pipeline.domain.rules.runs.job import ActivePhoto, PhotoResult, Rejection, StoredJob
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.search.terms import MAX_DUPLICATE_DISTANCE, hamming
from photo_pipeline.domain.values.status import VERDICT_EVENTS, PhotoStatus
from photo_pipeline.errors import PhotoDeletedError, UnknownPhotoError
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.reconcile.jobs.actions import DONE, SKIPPED
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.operations.reporting import add_report
from photo_pipeline.storage.photos import Applied, update_even_in_trash

log = structlog.get_logger()


@dataclass(frozen=True, slots=True)
class RejectCopies:
    """Extend a job's rejection to each of its photos. Repeating a step changes nothing."""

    photos: MongoPhotos
    outbox: Outbox

    async def __call__(self, job: StoredJob, active: ActivePhoto, _: object) -> PhotoResult:
        if job.rejection is None:  # the job was stopped
            return SKIPPED
        try:
            result = await self._reject_or_report(job, job.rejection, active.id)
        except UnknownPhotoError, PhotoDeletedError:
            return SKIPPED
        if result.applied:
            log.info("copy.handled", photo_id=active.id, job=job.id)
            await self.outbox.publish(result.photo)
        # After a crash, an earlier attempt may have made the change.
        changed_by_job = any(entry.job == job.id for entry in result.photo.timeline)
        return DONE if changed_by_job else SKIPPED

    async def _reject_or_report(self, job: StoredJob, rejection: Rejection, id_: str) -> Applied:
        result = await update_even_in_trash(
            self.photos, id_, partial(_rejection_changes, job, rejection)
        )
        photo = as_if_restored(result.photo)
        if photo.sha256 == rejection.sha256:
            return result
        if not _is_undecided(photo, job) or not _is_similar(photo, rejection):
            return result
        report = Report(reference=f"similar:{rejection.photo_id}")
        reason = f"similar to the rejected photo {rejection.photo_id}"
        return await add_report(self.photos, id_, report, reason=reason, actor=job.actor)


async def _rejection_changes(job: StoredJob, rejection: Rejection, photo: Photo) -> list[Change]:
    if photo.sha256 != rejection.sha256 or not _is_undecided(photo, job):
        return []
    at = decision_time(photo)
    verdict = verdicts.on_decision(
        photo.moderation,
        approve=False,
        by=rejection.by,
        reason=rejection.reason,
        statement=rejection.statement,
        at=at,
    )
    moderator = replace(job.actor, name=rejection.by)
    return [photo_judged(photo, verdict, at=at).made_by(moderator)]


def _is_undecided(photo: Photo, job: StoredJob) -> bool:
    """Return whether *photo* is neither deleted nor rejected, and has no decision after *job*."""
    is_rejected = photo.moderation is not None and photo.moderation.verdict is Verdict.REJECTED
    if is_rejected or photo.status is PhotoStatus.DELETED:
        return False
    decisions = (entry for entry in photo.timeline if entry.type in VERDICT_EVENTS)
    return all(entry.at < job.created_at for entry in decisions)


def _is_similar(photo: Photo, rejection: Rejection) -> bool:
    """Return whether *photo* is still similar: its picture may have changed since the job began."""
    own_hash = photo.found and photo.found.hash
    if not own_hash or not rejection.hash:
        return True  # a photo that is being edited has no hash, but a moderator should see it
    return hamming(own_hash, rejection.hash) <= MAX_DUPLICATE_DISTANCE
