"""Start the jobs that erase an owner or a photo."""

from photo_pipeline.api.services.owner_limits import wait_for_uploads
from photo_pipeline.domain.rules.runs.job import JobState, StoredJob
from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.domain.values.owners import owner_hash
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.storage.operations.erasing import add_erasure_job, erase_one_photo
from photo_pipeline.storage.photos import Selection
from photo_pipeline.storage.stores import ScopedStores


async def start_owner_erasure(owner: str, stores: ScopedStores, actor: Actor) -> StoredJob:
    """Revoke the access of *owner*, remove their record, and start a job that erases their photos.

    Every step is idempotent, so a client can repeat a request that got no response.
    """
    await stores.owners.revoke(owner)
    await wait_for_uploads(owner, stores)
    selection = Selection(statuses=tuple(PhotoStatus), owners=(owner,))
    terms = {"owner": owner}
    job = await add_erasure_job(terms, selection, stores, actor, hashed_owner=owner_hash(owner))
    await stores.erasures.erase_owner(owner, job.id)
    return job


async def start_photo_erasure(photo_id: str, stores: ScopedStores, actor: Actor) -> StoredJob:
    """Start a job that erases one photo. If its owner asks, erase only what the owner supplied.

    An owner who repeats the request gets the same job, unless that job has failed or was stopped.
    """
    if actor.by_owner:
        earlier = await stores.jobs.latest_by_owner({"ids": [photo_id]})
        if earlier and not earlier.failed and earlier.state is not JobState.STOPPED:
            return earlier
    return await erase_one_photo(photo_id, stores, actor)
