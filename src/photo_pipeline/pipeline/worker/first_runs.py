"""Keep a photo from being published with a preset that a running job is about to restrict.

A job waits for the outcome of a photo, and for spare capacity, which an import leaves it only after
hours. So the worker asks for such jobs. Every first run passes here, wherever the photo has waited:
in a queue, as a background upload, for its owner's turn, or in the trash.
"""

from copy import replace

import structlog

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.runs.job import StoredJob
from photo_pipeline.domain.rules.runs.reprocessing import (
    is_in_first_run,
    made_by_job,
    plan_of_first_run,
    rerun_at_once,
)
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold
from photo_pipeline.storage.operations.job_plans import JobPlans
from photo_pipeline.storage.photos import update_photo

log = structlog.get_logger()


class FirstRuns:
    """Gives a photo that has never been done the preset of a stricter job that lists it."""

    def __init__(
        self, jobs: MongoJobs, blocklist: MongoBlocklist, outbox: Outbox, worker: str
    ) -> None:
        self._jobs = jobs
        self._plans = JobPlans(jobs)
        self._blocklist = blocklist
        self._outbox = outbox
        self._worker = worker

    async def replace_if_restricted(self, photo: Photo) -> bool:
        """Replace the run of *photo* if a job restricts it; return whether it was replaced."""
        if not await self._decide(photo):  # this spares most photos a second read
            return False
        result = await update_photo(self._outbox.photos, photo.id, self._decide)
        if result.applied:
            job_id = result.photo.timeline[-1].job
            log.info("photo.requeued", photo_id=photo.id, run=result.photo.run, job=job_id)
            await self._outbox.publish(result.photo)
        return result.photo.run != photo.run

    async def _decide(self, photo: Photo) -> list[Change]:
        if not is_in_first_run(photo):
            return []
        # The newest job goes first, so that the older ones can only add their restrictions.
        for job in await self._jobs.reprocessing(photo.id):
            if changes := await self._changes_of(job, photo):
                return changes
        return []

    async def _changes_of(self, job: StoredJob, photo: Photo) -> list[Change]:
        planned = plan_of_first_run(photo, job, await self._plans.of(job))
        if planned is None:
            return []
        change = rerun_at_once(
            photo,
            planned,
            from_stage=job.from_stage,
            blocklist_label=await label_to_hold(photo, self._blocklist),
            at=utc_now(),
        )
        entry = replace(change.entry, worker=self._worker)  # see ``run_ahead_of_job``
        return made_by_job(job, photo, [replace(change, entry=entry)])
