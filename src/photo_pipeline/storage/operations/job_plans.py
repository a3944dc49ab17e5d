"""Read the presets of a job once, for all its photos."""

from typing import Final

from cachetools import FIFOCache

from photo_pipeline.domain.rules.runs.job import StoredJob
from photo_pipeline.domain.rules.runs.reprocessing import RerunPlan
from photo_pipeline.domain.values.claims import JobRef
from photo_pipeline.storage.mongo.jobs import MongoJobs

MAX_PLANS: Final = 10  # few jobs run at a time


class JobPlans:
    """A cache of the plans of jobs, which never change."""

    def __init__(self, jobs: MongoJobs) -> None:
        self._jobs = jobs
        # The id alone is no key, because a database from a backup repeats ids.
        self._plans = FIFOCache[JobRef, RerunPlan](MAX_PLANS)

    async def of(self, job: StoredJob) -> RerunPlan:
        if job.ref not in self._plans:
            self._plans[job.ref] = await self._jobs.plan(job.id)
        return self._plans[job.ref]
