"""Run the jobs that copy missing photos to the archive, and delete erased photos from it.

The ``archive`` role runs them, so that no other process needs the URL of the archive.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Final

import structlog

from photo_pipeline.domain.messages.bodies import OutcomeEvent, outbox_events, outcome_of_run
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.runs.job import (
    ActivePhoto,
    JobAction,
    PhotoResult,
    Result,
    StoredJob,
)
from photo_pipeline.domain.values.status import EDIT_EVENTS, EventType, PhotoStatus
from photo_pipeline.errors import PermanentError
from photo_pipeline.pipeline.broker.consumer import Usable
from photo_pipeline.pipeline.subscribers.archive import Archive
from photo_pipeline.reconcile.jobs import runner as jobs
from photo_pipeline.reconcile.jobs.actions import DONE, SKIPPED, Action
from photo_pipeline.reconcile.jobs.erasure import erase_from_archive
from photo_pipeline.roles.resources import Resources
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.periodic import PeriodicTask, run_periodic_tasks
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import find_photo, find_readable

log = structlog.get_logger()

CONCURRENCY: Final = 4
"""Archive this many photos at a time, so that new outcomes get most of the bandwidth."""


def archive_photos(
    archive: Archive, photos: MongoPhotos, usable: Usable, public_url: PublicUrl
) -> Action:
    """Return the action that archives photos; *usable* raises while a storage is unusable."""
    slots = asyncio.Semaphore(CONCURRENCY)

    async def fill(_: StoredJob, active: ActivePhoto, __: object) -> PhotoResult:
        async with slots:
            await usable()
            photo = await find_photo(photos, active.id)
            if photo is None:
                return SKIPPED
            events = _latest_outcomes(photo, public_url)
            if not events:
                return SKIPPED  # a photo in progress is archived when it is finished
            try:
                return DONE if await archive.fill(photo, events) else SKIPPED
            except PermanentError as error:
                return PhotoResult(Result.FAILED, error.message)

    return fill


def _latest_outcomes(photo: Photo, public_url: PublicUrl) -> list[OutcomeEvent]:
    """Return the events to archive: the outcome of the latest run, and the verdicts after it."""
    if photo.status not in (PhotoStatus.DONE, PhotoStatus.FAILED):
        return []
    # Search the runs from the newest. A deletion counts as a run too, so the outcome of a restored
    # photo belongs to an earlier run.
    runs = range(photo.run, 0, -1)
    outcomes = (outcome_of_run(photo, run, public_url) for run in runs)
    outcome = next(filter(None, outcomes), None)
    if outcome is None:
        return []
    events = outbox_events(photo, public_url)
    ignored = {EventType.PHOTO_REPORTED, *EDIT_EVENTS}
    verdicts = [each for each in events if each.type not in ignored]
    return [outcome, *(each for each in verdicts if each.revision > outcome.revision)]


async def follow_retention(archive: Archive, usable: Usable, _: asyncio.Event) -> int:
    """Archive the originals that were replaced by a new file; return how many.

    Also remove the archive's copies of photos whose trash was emptied, if that is required.
    """
    photos = archive.photos
    copied = 0
    async for photo_id in photos.retention.with_former_originals(awaits_archive=True):
        await usable()
        if photo := await find_readable(photos, photo_id):
            copied += await _keep_former_originals(archive, photo)
    async for photo_id in photos.retention.emptied():
        await usable()
        if photo := await find_readable(photos, photo_id):
            await archive.erase_if_due(photo)
        await photos.retention.forget_emptied(photo_id)
    return copied


async def _keep_former_originals(archive: Archive, photo: Photo) -> int:
    waiting = [each for each in photo.former_originals if each.awaits_archive]
    for former in waiting:
        try:
            await archive.keep_former_original(photo, former)
        except PermanentError as error:  # the file is missing or damaged, so waiting cannot help
            log.warning("archive.original_lost", photo_id=photo.id, error=error.message)
        await archive.photos.retention.note_archived(photo.id, former.original)
    return len(waiting)


@asynccontextmanager
async def filling_archive(
    archive: Archive, usable: Usable, resources: Resources
) -> AsyncIterator[None]:
    action = archive_photos(archive, resources.stores.photos, usable, resources.public_url)
    runner = jobs.JobRunner(
        jobs=resources.stores.jobs,
        photos=resources.stores.photos,
        actions={JobAction.ARCHIVE: action},
        process=resources.worker,
        role="archive",
    )
    erase = partial(erase_from_archive, archive.archive, resources.stores)
    tasks = [
        PeriodicTask("archive", jobs.INTERVAL_S, runner.run),
        PeriodicTask("erasures", jobs.INTERVAL_S, erase),
        PeriodicTask("retention", jobs.INTERVAL_S, partial(follow_retention, archive, usable)),
    ]
    # Cancelling a job at shutdown is safe: the process that resumes it copies the rest.
    async with run_in_background(run_periodic_tasks(tasks, asyncio.Event())):
        yield
