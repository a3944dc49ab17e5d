"""Keep the unfinished jobs of a backup from publishing or destroying photos.

Since the backup, the operator may have stopped such a job, and no record says so.
"""

from typing import Final

from photo_pipeline.backup.recovery.skipping import SkippedDeletions
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.runs.job import JobAction, JobState, StoredJob
from photo_pipeline.storage.mongo.jobs import MongoJobs

NEED_CONSENT: Final = (
    JobAction.UNHIDE,
    JobAction.RESTORE,
    JobAction.REPROCESS,  # its preset may be less strict than a photo's
    JobAction.DELETE,
    JobAction.EMPTY_TRASH,
)
"""An erasure continues, because ``recover`` repeats erasures anyway."""


async def jobs_to_halt(jobs: MongoJobs) -> list[StoredJob]:
    """Return the jobs that need consent. A stopped job may still have active photos."""
    candidates = [*await jobs.unfinished(NEED_CONSENT), *await jobs.to_do()]
    by_id = {job.id: job for job in candidates if job.action in NEED_CONSENT}
    return [by_id[job_id] for job_id in sorted(by_id)]


async def halt_jobs(jobs: MongoJobs, skipped: SkippedDeletions) -> list[str]:
    """Pause the jobs that need consent, and stop the *skipped* ones; return a line for each."""
    lines = []
    for listed in await jobs_to_halt(jobs):
        job = _halted(listed, skipped)
        while not await jobs.save(job):  # a role has started too early
            job = _halted(await jobs.get(job.id), skipped)
        lines.append(_describe(job))
    return lines


def _halted(job: StoredJob, skipped: SkippedDeletions) -> StoredJob:
    if job.finished_at is None:
        job = job.change_state(halted_state(job, skipped), utc_now())
    return job.changed(from_backup=True)


def halted_state(job: StoredJob, skipped: SkippedDeletions) -> JobState:
    """Return the state that ``recover`` gives *job*."""
    if job.finished_at is not None:
        return job.state
    period = skipped.period
    is_skipped = job.id in skipped.job_ids or (period and job.created_at < period.end)
    return JobState.STOPPED if job.action is JobAction.DELETE and is_skipped else JobState.PAUSED


def _describe(job: StoredJob) -> str:
    line = f"job {job.id} ({job.action}): {job.state}, with {job.left} of {job.total} photos left"
    if job.state is not JobState.PAUSED:
        return line
    return f"{line}; decide with photo-pipeline jobs resume {job.id}, or jobs stop {job.id}"
