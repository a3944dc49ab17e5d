"""Start the job that erases photos, for a request or at the end of a preservation."""

from collections.abc import AsyncIterator, Mapping, Sequence
from typing import Any

import structlog

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.runs.job import JobAction, StoredJob
from photo_pipeline.domain.rules.runs.reprocessing import RerunPlan
from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.storage.photos import Selection
from photo_pipeline.storage.stores import ScopedStores

log = structlog.get_logger()


async def erase_one_photo(photo_id: str, stores: ScopedStores, actor: Actor) -> StoredJob:
    selection = Selection(statuses=tuple(PhotoStatus), ids=(photo_id,))
    return await add_erasure_job({"ids": [photo_id]}, selection, stores, actor)


async def add_erasure_job(
    terms: Mapping[str, Any],
    selection: Selection,
    stores: ScopedStores,
    actor: Actor,
    *,
    hashed_owner: str | None = None,
) -> StoredJob:
    """Start a job that erases the photos in *selection*.

    If *actor* is the photos' owner, the job erases only the data that the owner supplied.
    """

    async def photo_ids() -> AsyncIterator[Sequence[str]]:
        async for chunk in stores.photos.ids(selection):
            if not actor.by_owner:  # a full erasure covers the search terms of earlier jobs too
                await stores.erasures.erase_job_terms(chunk)
            yield chunk

    now = utc_now()
    job = StoredJob(
        id=0,  # the store assigns the real id
        action=JobAction.ERASE,
        photos=terms,
        owner_hash=hashed_owner,
        by_owner=actor.by_owner,
        total=0,
        created_at=now,
        measured_at=now,
        by=actor.name,
        key_id=actor.key_id,
    )
    # Count the pending CDN purges of earlier erasures, so that even an empty job waits for them.
    job = job.changed(purges_owed=await stores.purges.count_of(job))
    if await stores.search_progress.lacks_changes_before(now):
        job = job.changed(search_owed_since=now)
    job = await stores.jobs.add(job, photo_ids(), RerunPlan())
    log.info("job.created", job=job.id, action=job.action, photos=job.total, by=job.by)
    return job
