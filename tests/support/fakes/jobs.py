"""The jobs in memory."""

from collections.abc import AsyncIterator, Mapping, Sequence
from typing import Any

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.runs.job import JobState, StoredJob
from photo_pipeline.domain.runs.reprocessing import RerunPlan
from photo_pipeline.errors import UnknownJobError
from support.fakes.faults import FaultInjector


class FakeJobs:
    """The jobs in memory; a list of photos ends after three, as those of MongoDB after more."""

    def __init__(self, injector: FaultInjector | None = None) -> None:
        self.injector = injector or FaultInjector()
        self.leader: str | None = None
        self._jobs: dict[int, StoredJob] = {}
        self._photos: dict[int, list[str]] = {}
        self._plans: dict[int, RerunPlan] = {}

    async def ensure_indexes(self) -> None:
        return None

    async def add(
        self,
        job: StoredJob,
        photo_ids: AsyncIterator[Sequence[str]],
        plan: RerunPlan,
        trashed_ids: AsyncIterator[Sequence[str]] | None = None,
    ) -> StoredJob:
        job_id = len(self._jobs) + 1
        self._photos[job_id] = [photo_id async for some in photo_ids for photo_id in some]
        if trashed_ids is not None:
            trashed = [photo_id async for some in trashed_ids for photo_id in some]
            self._photos[job_id] += trashed
            job = job.changed(in_trash=len(trashed))
        self._plans[job_id] = plan
        for earlier in self._jobs.values():
            is_same = (earlier.action, earlier.terms_hash) == (job.action, job.terms_hash)
            if job.terms_hash and is_same:
                job = job.changed(repeats=earlier.repeats or earlier.ref)
        job = job.model_copy(update={"id": job_id, "total": len(self._photos[job_id])})
        self._jobs[job_id] = job if job.total else job.end({}, job.created_at)
        return self._jobs[job_id]

    async def get(self, job_id: int) -> StoredJob:
        if job_id not in self._jobs:
            raise UnknownJobError(f"no job {job_id}")
        return self._jobs[job_id]

    async def latest_by_owner(self, photos: Mapping[str, Any]) -> StoredJob | None:
        same = (job for job in reversed(self._jobs.values()) if job.photos == photos)
        return next((job for job in same if job.by_owner), None)

    async def page(self, before: int | None, limit: int) -> list[StoredJob]:
        older = [job for job in self._jobs.values() if before is None or job.id < before]
        return older[::-1][:limit]

    async def save(self, job: StoredJob) -> StoredJob | None:
        with self.injector.effect("save job"):
            if self._jobs[job.id].revision != job.revision:
                return None
            self._jobs[job.id] = job.model_copy(update={"revision": job.revision + 1})
        return self._jobs[job.id]

    def _due(self) -> list[StoredJob]:
        running = [job for job in self._jobs.values() if job.state is JobState.RUNNING]
        return [job for job in running if job.waiting and job.begins_at <= utc_now()]

    async def has_work(self) -> bool:
        return bool(self._due() or await self.to_do())

    async def begin_due(self) -> None:
        for job in self._due():
            await self.save(job.end_waiting(utc_now()))

    async def to_do(self) -> list[StoredJob]:
        return [job for job in self._jobs.values() if job.needs_work]

    async def unfinished(self, actions) -> list[StoredJob]:
        return [job for job in self._jobs.values() if job.action in actions and not job.finished_at]

    async def failed_since(self, action, since) -> list[StoredJob]:
        ended = [job for job in self._jobs.values() if job.finished_at and job.finished_at >= since]
        return [job for job in ended if job.action is action and job.failed]

    async def next_photos(self, job: StoredJob, limit: int) -> list[str]:
        end = min(job.begun + limit, job.begun - job.begun % 3 + 3)
        return self._photos[job.id][job.begun : end]

    async def photo_ids(self, job: StoredJob) -> list[str]:
        return self._photos[job.id]

    async def plan(self, job_id: int) -> RerunPlan:
        return self._plans[job_id]

    async def lead(self, process: str, for_s: float, role: str = "leader") -> bool:
        self.leader = self.leader or process
        return self.leader == process

    async def drop_lists(self) -> int:
        return 0


async def no_gate_problem(_):
    """Report that the workers can run every check."""
