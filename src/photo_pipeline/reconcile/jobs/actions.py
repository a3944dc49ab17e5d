"""The actions that jobs apply to each photo, and the action ``reprocess``.

An action takes a photo one step further. It must be safe to repeat, because the process may die
before it has counted the photo.
"""

from collections.abc import Awaitable, Callable
from typing import Final

import structlog

from photo_pipeline.domain.messages.bodies import outcome_of_run, run_ahead_of_job, run_of_job
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.restrictions import Stricter, added_restrictions
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.rules.runs.job import ActivePhoto, PhotoResult, Result, StoredJob
from photo_pipeline.domain.rules.runs.reprocessing import (
    PlannedPreset,
    is_same_preset,
    made_by_job,
    plan_of_job,
    rerun,
    rerun_in_trash,
)
from photo_pipeline.domain.values.moderation import only_lacks_check
from photo_pipeline.domain.values.status import TERMINAL, EventType, PhotoStatus
from photo_pipeline.errors import PermanentError, UnknownStageError
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold
from photo_pipeline.storage.operations.job_plans import JobPlans
from photo_pipeline.storage.photos import find_photo, update_even_in_trash

log = structlog.get_logger()

SKIPPED: Final = PhotoResult(Result.SKIPPED)
PRESERVED: Final = PhotoResult(Result.SKIPPED, preserved=True)
DONE: Final = PhotoResult(Result.DONE)

Action = Callable[
    [StoredJob, ActivePhoto, tuple[int, PhotoStatus] | None], Awaitable[PhotoResult | None]
]
"""Take a photo of a job one step further; return its result, or None if it needs more steps.

The last argument is the photo's current run and status, or None if the photo no longer exists. An
action may raise a RetryableError, and is then called again."""

type FindGateProblem = Callable[[Preset], Awaitable[str | None]]
"""Return why the workers cannot run a check that the gate of a preset needs, or None."""


class Reprocess:
    """Rerun each photo once its current run has ended, and wait for the outcome."""

    def __init__(
        self,
        jobs: MongoJobs,
        photos: MongoPhotos,
        blocklist: MongoBlocklist,
        outbox: Outbox,
        find_gate_problem: FindGateProblem,
    ) -> None:
        self._photos = photos
        self._blocklist = blocklist
        self._outbox = outbox
        self._find_gate_problem = find_gate_problem
        self._plans = JobPlans(jobs)

    async def __call__(
        self, job: StoredJob, active: ActivePhoto, state: tuple[int, PhotoStatus] | None
    ) -> PhotoResult | None:
        if state is None:
            return SKIPPED
        _, status = state
        if status not in TERMINAL:
            return None
        photo = await find_photo(self._photos, active.id)
        if photo is None:
            return SKIPPED
        # Somebody else may have started a run first, so only a run that names this job counts.
        own_run = run_of_job(photo, job.id, after=active.run)
        if own_run is None:
            return await self._start(job, photo)
        if own_run == photo.run and photo.status not in TERMINAL:
            return None
        return _end_of_run(photo, own_run)

    async def _start(self, job: StoredJob, photo: Photo) -> PhotoResult | None:
        if photo.status is PhotoStatus.DELETED:
            is_still_deleted = await self._rerun_in_trash(job, photo)
            return SKIPPED if is_still_deleted else None
        if photo.status not in TERMINAL:  # another run has just started
            return None
        job_plan = await self._plans.of(job)
        photo_plan = plan_of_job(photo, job_plan, job.created_at)
        early_run = run_ahead_of_job(photo, job.id)
        if photo_plan is None:
            return _end_of_run(photo, early_run) if early_run else SKIPPED
        # If that run had to keep the checks of the photo's own preset, the job starts another.
        if early_run and is_same_preset(photo.preset, photo_plan.preset):
            return _end_of_run(photo, early_run)
        return await self._rerun(job, photo, photo_plan)

    async def _rerun(
        self, job: StoredJob, photo: Photo, photo_plan: PlannedPreset
    ) -> PhotoResult | None:
        photo_log = log.bind(photo_id=photo.id, job=job.id, trace_id=photo.trace.trace_id)
        if problem := photo_plan.problem or await self._why_not_rerun(photo, photo_plan.preset):
            photo_log.warning("job.photo_unchanged", error=problem)
            return PhotoResult(Result.FAILED, problem)
        try:
            change = rerun(
                photo,
                preset=photo_plan.preset,
                pipeline=photo_plan.pipeline,
                from_stage=job.from_stage,
                blocklist_label=await label_to_hold(photo, self._blocklist),
                at=utc_now(),
            )
        except UnknownStageError:  # photos with this preset do not go through the stage
            return SKIPPED
        except PermanentError as error:
            return PhotoResult(Result.FAILED, error.message)
        (change,) = made_by_job(job, photo, [change])
        result = await self._photos.apply(photo.id, photo.run, change)
        if result.applied:
            photo_log.info("photo.requeued", run=result.photo.run)
            await self._outbox.publish(result.photo)
        return None

    async def _why_not_rerun(self, photo: Photo, preset: Preset) -> str | None:
        """Return why a check of *preset* cannot run, if that would hold a passed photo."""
        if not photo.has_passed:
            return None
        can_wait_for_model = Stricter.CHECKS | Stricter.RENDITIONS | Stricter.CONTENT
        if added_restrictions(preset, photo.preset, ignore=can_wait_for_model):
            return None
        return await self._find_gate_problem(preset)

    async def _rerun_in_trash(self, job: StoredJob, tombstone: Photo) -> bool:
        """Give a restorable photo the job's preset; return whether it is still deleted."""
        job_plan = await self._plans.of(job)

        async def decide(photo: Photo) -> list[Change]:
            if photo.status is PhotoStatus.DELETED or photo.trash is None:
                return []
            planned = plan_of_job(photo, job_plan, job.created_at)
            if planned is None:
                return []
            label = await label_to_hold(photo, self._blocklist)
            changes = rerun_in_trash(photo, planned, label, at=decision_time(photo))
            return made_by_job(job, photo, changes)

        result = await update_even_in_trash(self._photos, tombstone.id, decide)
        if result.applied:
            await self._outbox.publish(result.photo)
        return result.photo.status is PhotoStatus.DELETED


def _end_of_run(photo: Photo, run: int) -> PhotoResult:
    """Return how *run* has ended, even if the photo has since been deleted or rerun."""
    outcome = outcome_of_run(photo, run)
    if outcome is None:
        return SKIPPED
    if outcome.type is not EventType.PHOTO_DONE:
        return PhotoResult(Result.FAILED, photo.error.message if photo.error else None)
    if photo.moderation and only_lacks_check(photo.moderation):
        return PhotoResult(Result.FAILED, photo.moderation.reason)
    return DONE
