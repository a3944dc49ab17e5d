"""Run jobs: start the next photos while workers have capacity, and count those that have ended.

One process, the leader, runs the jobs. If it dies, another takes over. Because there may briefly be
two leaders, each step saves the job only if the stored job has not changed. The steps are:

1. make the next photos of the list active, unless the job waits for an earlier one
2. take the active photos a step further
3. count the photos that have ended

If the leader dies between steps, its successor finds the same active photos and repeats step 2.
"""

import asyncio
import random
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

import structlog

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.runs.job import (
    OPPOSITES,
    ActivePhoto,
    JobAction,
    JobState,
    PhotoResult,
    Result,
    StoredJob,
)
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import BrokerUnavailableError, RetryableError
from photo_pipeline.reconcile.jobs.actions import SKIPPED, Action
from photo_pipeline.reconcile.jobs.order import JobOrder
from photo_pipeline.reconcile.jobs.stage_queues import StageQueues
from photo_pipeline.reconcile.jobs.throttle import MAX_ACTIVE, STEP_S, Throttle
from photo_pipeline.runtime.lifecycle import only_first_error, wait_for_stop
from photo_pipeline.storage.mongo.installation.search_progress import MongoSearchProgress
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.mongo.photos import MongoPhotos

log = structlog.get_logger()

INTERVAL_S: Final = 1.0  # how long a new job waits
PAUSE_S: Final = 2.0  # after an error
LEASE_S: Final = 10.0  # how long jobs stall after the leader has died

DROP_LISTS_INTERVAL_S: Final = 3600.0

WORKER_ACTIONS: Final = frozenset({JobAction.REPROCESS})

BATCH_SIZE: Final = 20
"""Photos per step of a job that needs no worker, such as a deletion: under a second of work."""


def _max_starts(job: StoredJob, worker_slots: int) -> int:
    """Return how many photos *job* may start in one step, if it may use *worker_slots*."""
    if job.action in WORKER_ACTIONS:
        return worker_slots
    if job.action is JobAction.ERASE:
        # An erased photo stays active for several steps, and counts for the batch until it ends.
        return BATCH_SIZE - len(job.active)
    return BATCH_SIZE


def _wants_workers(job: StoredJob) -> bool:
    has_room = job.begun < job.total and len(job.active) < MAX_ACTIVE
    return job.action in WORKER_ACTIONS and job.is_running and has_room


def _still_waits(job: StoredJob, to_do: Sequence[StoredJob]) -> bool:
    return job.waits_for is not None and any(other.id == job.waits_for for other in to_do)


@dataclass(frozen=True, slots=True, kw_only=True)
class JobRunner:
    """Run the jobs that have these *actions*, while this process has the lease for *role*."""

    jobs: MongoJobs
    photos: MongoPhotos
    actions: Mapping[JobAction, Action]
    process: str
    role: str = "leader"
    queues: StageQueues | None = None  # for actions that need workers
    throttle: Throttle = field(default_factory=Throttle)
    # Counts the cache purges that an erasure still waits for.
    count_purges: Callable[[StoredJob], Awaitable[int]] | None = None
    search_progress: MongoSearchProgress | None = None  # an erasure waits for the search index
    _order: JobOrder = field(default_factory=JobOrder)

    async def run(self, stop: asyncio.Event) -> int:
        """Run the jobs concurrently until none is left. May raise a RetryableError."""
        if not await self.jobs.has_work():  # an idle process asks only this query
            return 0
        steps: dict[int, asyncio.Task[None]] = {}
        now = asyncio.get_running_loop().time
        renew_lease_at = now()
        with only_first_error():
            async with asyncio.TaskGroup() as group:
                while not stop.is_set():
                    # Starting a due job needs no lease.
                    await self.jobs.begin_due()
                    busy_job_ids = {job_id for job_id, step in steps.items() if not step.done()}
                    jobs = [job for job in await self.jobs.to_do() if job.action in self.actions]
                    self._order.keep_only(jobs)
                    if not jobs and not busy_job_ids:
                        break
                    if now() >= renew_lease_at:  # take the lease, or renew it at half time
                        if not await self.jobs.lead(self.process, LEASE_S, self.role):
                            break
                        renew_lease_at = now() + LEASE_S / 2
                    idle_jobs = [job for job in jobs if job.id not in busy_job_ids]
                    capacity = await self._capacity(jobs, idle_jobs)
                    for job in idle_jobs:
                        steps[job.id] = group.create_task(self._step(job, capacity, jobs))
                    await wait_for_stop(stop, STEP_S)
            if now() < renew_lease_at:  # end the lease, so that another process takes over at once
                await self.jobs.lead(self.process, 0, self.role)
        return 0

    async def _capacity(self, jobs: Sequence[StoredJob], idle_jobs: Sequence[StoredJob]) -> float:
        """Return how many photos each of *idle_jobs* may give the workers; may be a fraction.

        The throttle grants the work for the time between two calls. So it is asked only if a job
        can use the grant, and not while a slow step is still running.
        """
        takers = sum(map(_wants_workers, idle_jobs))
        if not takers or self.queues is None:
            return 0
        try:
            workload = await self.queues.workload()
        except BrokerUnavailableError:
            return 0
        worker_jobs = [job for job in jobs if job.action in WORKER_ACTIONS]
        active_ids = list({photo.id for job in worker_jobs for photo in job.active})
        stalled = await self.photos.count_at(workload.stalled_stages, active_ids)
        return self.throttle.may_start(len(active_ids) - stalled, workload.queued) / takers

    async def _step(self, job: StoredJob, capacity: float, to_do: Sequence[StoredJob]) -> None:
        # Round at random, so that jobs that share one slot take turns.
        worker_slots = int(capacity + random.random())  # noqa: S311
        now = asyncio.get_running_loop().time
        deadline = now() + STEP_S
        try:
            # Advance again at once if all photos were skipped, because their slots are still free.
            while True:
                all_were_skipped = await self.advance(job, _max_starts(job, worker_slots), to_do)
                if not all_were_skipped or now() >= deadline:
                    break
                job = await self.jobs.get(job.id)
            if job.waits_for_copies and not job.left:  # poll less often
                await asyncio.sleep(INTERVAL_S)
        except RetryableError as error:
            log.warning("job.interrupted", job=job.id, code=error.code, error=error.message)
            await asyncio.sleep(PAUSE_S)
        except Exception as error:
            log.exception("job.step_failed", job=job.id, error=str(error))
            await asyncio.sleep(PAUSE_S)

    async def advance(
        self, job: StoredJob, capacity: int, to_do: Sequence[StoredJob] | None = None
    ) -> bool:
        """Start at most *capacity* more photos of *job*, and count the photos that have ended.

        *to_do* has the jobs that need work, if the caller has just read them.
        Return whether all active photos were skipped. Raises a RetryableError during an outage.
        """
        saved_job = await self._begin(job, min(capacity, MAX_ACTIVE - len(job.active)), to_do)
        if saved_job is None:
            return False  # changed meanwhile: the next step reads it again
        job = saved_job
        states = await self.photos.runs([photo.id for photo in job.active]) if job.active else {}
        actions = (self._act(job, photo, states.get(photo.id)) for photo in job.active)
        results = await asyncio.gather(*actions)
        pairs = zip(job.active, results, strict=True)
        ended = {photo.id: result for photo, result in pairs if isinstance(result, PhotoResult)}
        await self._count(job, ended)
        for result in results:
            if isinstance(result, RetryableError):
                raise result
        return bool(results) and all(result == SKIPPED for result in results)

    async def _act(
        self, job: StoredJob, photo: ActivePhoto, state: tuple[int, PhotoStatus] | None
    ) -> PhotoResult | RetryableError | None:
        """Take a photo a step further; return any error, so that other photos are still counted."""
        try:
            return await self.actions[job.action](job, photo, state)
        except RetryableError as error:
            return error
        except Exception as error:  # an invalid document, for example
            log.exception("job.photo_failed", job=job.id, photo_id=photo.id, error=str(error))
            return PhotoResult(Result.FAILED, f"{type(error).__name__}: {error}")

    async def _count(self, job: StoredJob, ended: Mapping[str, PhotoResult]) -> None:
        """Save the results of the *ended* photos in *job*."""
        if job.action in WORKER_ACTIONS:
            self.throttle.add_ended(sum(end != SKIPPED for end in ended.values()))
        # After its last photo, an erasure still waits for the caches and the search index.
        purges_owed = 0
        search_owed_since = None
        if job.action is JobAction.ERASE and job.left == len(ended):
            if self.count_purges:
                purges_owed = await self.count_purges(job)
            search_owed_since = await self._search_owed_since(job, has_just_erased=bool(ended))
        while True:  # retry until no concurrent change of the job prevents the save
            at = utc_now()
            updated = (
                job.changed(purges_owed=purges_owed, search_owed_since=search_owed_since)
                .end(ended, at)
                .measure(at)
            )
            if updated == job or await self.jobs.save(updated):
                break
            job = await self.jobs.get(job.id)  # the job changed meanwhile, for example by a pause
        if updated.state is not job.state:
            log.info("job.ended", job=job.id, state=updated.state, reason=updated.reason)

    async def _search_owed_since(self, job: StoredJob, *, has_just_erased: bool) -> datetime | None:
        """Return when *job* erased its last photo, unless the search index has followed since."""
        since = utc_now() if has_just_erased else job.search_owed_since
        if since is None or self.search_progress is None:
            return None
        return since if await self.search_progress.lacks_changes_before(since) else None

    async def _begin(
        self, job: StoredJob, limit: int, to_do: Sequence[StoredJob] | None
    ) -> StoredJob | None:
        """Make the next photos active, at most *limit*; return None if *job* has changed."""
        if job.state is not JobState.RUNNING or limit <= 0 or job.begun == job.total:
            return job
        if to_do and _still_waits(job, to_do):
            return job
        if job.undone_claim and not job.begun:
            await self._stop_undone_jobs(job)
        earlier_job_id = await self._job_to_wait_for(job, to_do)
        if earlier_job_id != job.waits_for:
            await self.jobs.save(job.changed(waits_for=earlier_job_id))
            return None
        if earlier_job_id is not None:
            return job
        ids = await self.jobs.next_photos(job, limit)
        if not ids:
            raise LookupError(f"photo {job.begun} of {job.total} is missing in the list of the job")
        states = await self.photos.runs(ids)
        runs = {photo_id: run for photo_id, (run, _) in states.items()}
        first_in_trash = job.total - job.in_trash
        photos = (
            ActivePhoto(id=each, run=runs.get(each, 0), in_trash=index >= first_in_trash)
            for index, each in enumerate(ids, start=job.begun)
        )
        return await self.jobs.save(job.begin(tuple(photos)))

    async def _stop_undone_jobs(self, undo: StoredJob) -> None:
        for other in await self.jobs.unfinished([OPPOSITES[undo.action]]):
            if undo.stops(other):
                await self._stop(other.id)

    async def _stop(self, job_id: int) -> None:
        """Stop a job, unless it has ended."""
        while (job := await self.jobs.get(job_id)).finished_at is None:
            if await self.jobs.save(job.change_state(JobState.STOPPED, utc_now())):
                log.info("job.ended", job=job.id, state=JobState.STOPPED, reason="undone")

    async def _job_to_wait_for(
        self, job: StoredJob, to_do: Sequence[StoredJob] | None
    ) -> int | None:
        """Return the id of the job that *job* must wait for, if there is one."""
        if job.action not in OPPOSITES:
            return None
        if to_do is None:
            to_do = await self.jobs.to_do()
        return await self._order.job_to_wait_for(job, to_do, self.jobs)
