"""The action ``erase`` with MongoDB, when something remains or changes meanwhile."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace
from typing import cast
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.api.services.erasure import start_owner_erasure
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.changes import photo_edited
from photo_pipeline.domain.rules.runs.job import FAILED_IN_A_ROW, JobAction, JobState, StoredJob
from photo_pipeline.domain.values.actor import NOBODY
from photo_pipeline.domain.values.owners import upload_of
from photo_pipeline.reconcile.jobs.erasure import NO_ARCHIVE_ROLE, Erase, erase_from_archive
from photo_pipeline.reconcile.jobs.runner import JobRunner
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.events.dead_letters import MongoDeadLetters
from photo_pipeline.storage.mongo.events.purges import MongoPurges
from photo_pipeline.storage.mongo.installation.search_progress import MongoSearchProgress
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.stores import Stores
from support.pipeline import World, make_photo
from support.waiting import until

LOCKED = "AccessDenied: the object is locked"


@pytest.fixture
def erase(database: Database) -> Erase:
    world = World()
    stores = SimpleNamespace(
        photos=MongoPhotos(database),
        owners=MongoOwners(database),
        jobs=MongoJobs(database),
        dead_letters=MongoDeadLetters(database),
        erasures=MongoErasures(database),
        purges=MongoPurges(database),
        search_progress=MongoSearchProgress(database),
    )
    return Erase(
        stores=cast("Stores", stores),
        blobs=world.blobs,
        publisher=world.publisher,
        remove_dead_messages=AsyncMock(),
        had_archive=AsyncMock(return_value=False),
        has_archive=AsyncMock(return_value=False),
    )


def locked_storage() -> AsyncMock:
    return AsyncMock(delete_under=AsyncMock(return_value=LOCKED))


async def add_photo(stores: Stores) -> Photo:
    photo = make_photo().model_copy(update={"owner": "ada"})
    await stores.photos.insert(photo)
    return photo


async def finished(erase: Erase, job: StoredJob | None = None) -> StoredJob:
    """Run *job*, by default a new erasure of the owner, to its end."""
    stores = erase.stores
    job = job or await start_owner_erasure("ada", stores, NOBODY)
    actions = {JobAction.ERASE: erase}
    runner = JobRunner(jobs=stores.jobs, photos=stores.photos, actions=actions, process="test")
    await asyncio.wait_for(runner.run(asyncio.Event()), 60)
    return await stores.jobs.get(job.id)


async def test_kept_versions_fail_without_stopping_and_can_be_retried(erase: Erase) -> None:
    photos = [await add_photo(erase.stores) for _ in range(2 * FAILED_IN_A_ROW + 1)]
    job = await finished(replace(erase, blobs=locked_storage()))
    assert (job.state, job.failed) == (JobState.DONE, len(photos))
    assert job.last_error == f"the photo storage keeps versions: {LOCKED}"
    assert (await erase.stores.photos.get(photos[-1].id)).filename == ""
    assert (await finished(erase)).done == len(photos)
    assert (await finished(erase)).total == 0


async def test_archive_that_is_stopped_or_locked_fails_the_photo(erase: Erase) -> None:
    await add_photo(erase.stores)
    erase = replace(erase, had_archive=AsyncMock(return_value=True))
    job = await finished(erase)
    assert (job.failed, job.last_error) == (1, NO_ARCHIVE_ROLE)

    async def archive_runs() -> bool:
        await erase_from_archive(locked_storage(), erase.stores, asyncio.Event())
        return True

    job = await finished(replace(erase, has_archive=archive_runs))
    assert (job.failed, job.last_error) == (1, f"the archive keeps versions: {LOCKED}")


async def test_photo_given_away_meanwhile_is_skipped(erase: Erase) -> None:
    stores = erase.stores
    photo = await add_photo(stores)
    job = await start_owner_erasure("ada", stores, NOBODY)
    change = photo_edited(photo, {"owner": "grace"}, at=utc_now())
    given = await stores.photos.apply(photo.id, photo.run, change)
    assert (await finished(erase, job)).skipped == 1
    assert await stores.photos.get(photo.id) == given.photo


async def test_erasure_waits_for_an_upload_past_its_last_check(erase: Erase) -> None:
    stores, begin = erase.stores, utc_now()
    async with stores.owners.reserve("upload", {"ada": upload_of(1)}) as reservation:
        starting = asyncio.create_task(start_owner_erasure("ada", stores, NOBODY))
        await until(lambda: stores.owners.revoked_since("ada", begin))
        reservation.applied = bool(await add_photo(stores))
    assert (await starting).total == 1
    assert await stores.owners.get("ada") is None
