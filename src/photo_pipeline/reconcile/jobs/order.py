"""Decide which job must wait for an earlier one."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from photo_pipeline.domain.rules.runs.job import JobAction, StoredJob
from photo_pipeline.domain.values.claims import JobRef
from photo_pipeline.storage.mongo.jobs import MongoJobs

MAX_COMPARED_PHOTOS: Final = 100_000
"""This many ids take about 12 MB. A larger restore counts as overlapping all others."""


@dataclass(slots=True)
class JobOrder:
    """Compares jobs, and reads the photos of each at most once."""

    _photo_ids: dict[JobRef, frozenset[str]] = field(default_factory=dict)
    # For each restore, the ids of the earlier restores that share no photo with it.
    _disjoint: dict[JobRef, set[int]] = field(default_factory=dict)
    _reading: asyncio.Lock = field(default_factory=asyncio.Lock)

    def keep_only(self, jobs: Sequence[StoredJob]) -> None:
        """Free the memory for all other jobs."""
        kept = {job.ref for job in jobs}
        self._photo_ids = {ref: ids for ref, ids in self._photo_ids.items() if ref in kept}
        self._disjoint = {ref: ids for ref, ids in self._disjoint.items() if ref in kept}

    async def job_to_wait_for(
        self, job: StoredJob, to_do: Sequence[StoredJob], store: MongoJobs
    ) -> int | None:
        """Return the id of the job in *to_do* that *job* must wait for, if there is one."""
        for other in to_do:
            if job.must_follow(other):
                return other.id
        if job.action is not JobAction.RESTORE:
            return None
        # Two restores of one photo would both reserve its quota, and could fail for that. Each
        # waits for the latest one before it, so that the end of a job wakes only the next.
        disjoint = self._disjoint.setdefault(job.ref, set())
        for other in reversed(to_do):
            is_earlier_restore = other.action is JobAction.RESTORE and other.id < job.id
            if is_earlier_restore and other.id not in disjoint:
                if await self._overlap(job, other, store):
                    return other.id
                disjoint.add(other.id)
        return None

    async def _overlap(self, job: StoredJob, other: StoredJob, store: MongoJobs) -> bool:
        if max(job.total, other.total) > MAX_COMPARED_PHOTOS:
            return True
        own_ids = await self._read(job, store)
        other_ids = await self._read(other, store)
        return not own_ids.isdisjoint(other_ids)

    async def _read(self, job: StoredJob, store: MongoJobs) -> frozenset[str]:
        async with self._reading:
            if job.ref not in self._photo_ids:
                self._photo_ids[job.ref] = frozenset(await store.photo_ids(job))
            return self._photo_ids[job.ref]
