"""Start the job that extends a rejection to the copies of a photo."""

from collections.abc import AsyncIterator, Sequence

import structlog

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.runs.job import JobAction, Rejection, StoredJob
from photo_pipeline.domain.rules.runs.reprocessing import RerunPlan
from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Selection
from photo_pipeline.storage.stores import Stores

log = structlog.get_logger()


async def start_rejecting_copies(photo: Photo, stores: Stores, actor: Actor, by: str) -> StoredJob:
    """Start the job for the rejected *photo*; *by* is the moderator's name in the verdicts."""
    rejection = Rejection(
        photo_id=photo.id,
        sha256=photo.sha256,
        hash=photo.found.hash if photo.found else None,
        by=by,
        reason=photo.moderation.reason if photo.moderation else None,
        statement=photo.moderation.statement if photo.moderation else None,
    )
    now = utc_now()
    job = StoredJob(
        id=0,  # the store assigns the id
        action=JobAction.REJECT_COPIES,
        photos={"copies_of": photo.id},
        rejection=rejection,
        total=0,
        created_at=now,
        measured_at=now,
        by=actor.name,
        key_id=actor.key_id,
    )
    same_file = Selection(statuses=NOT_DELETED, sha256=(photo.sha256,))
    copies = _copies(photo, same_file, stores.photos)
    trashed_copies = _others(photo, stores.photos.trashed_ids(same_file, since=now))
    job = await stores.jobs.add(job, copies, RerunPlan(), trashed_copies)
    log.info("job.created", job=job.id, action=job.action, photos=job.total, by=job.by)
    return job


async def _copies(
    photo: Photo, same_file: Selection, photos: MongoPhotos
) -> AsyncIterator[Sequence[str]]:
    """Yield the ids of the other photos with the same file, and then those of similar photos."""
    listed = {photo.id}
    async for ids in photos.ids(same_file):
        yield [each for each in ids if each not in listed]
        listed.update(ids)
    similar_ids = await photos.similar_ids(photo)
    yield [each for each in similar_ids if each not in listed]


async def _others(photo: Photo, batches: AsyncIterator[list[str]]) -> AsyncIterator[list[str]]:
    async for ids in batches:
        yield [each for each in ids if each != photo.id]
