"""Leave out the deletions of a period: ``recover --skip-deletions``."""

import sys
from datetime import datetime
from typing import NamedTuple

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.removal.takedowns import (
    Takedown,
    TakedownKind,
    latest,
    standing_deletion,
)
from photo_pipeline.domain.runs.job import JobAction, JobState
from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.errors import SettingsError
from photo_pipeline.storage.blobs import SHARDS, Blobs
from photo_pipeline.storage.inventory import PAGE
from photo_pipeline.storage.missing_takedowns import MissingTakedowns
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.photos import find_photo
from photo_pipeline.storage.takedown_files import list_takedowns
from photo_pipeline.text.user_input import parse_times
from photo_pipeline.tools.recovery.files import has_original


class Period(NamedTuple):
    """The time from ``begin`` up to, but not including ``end``."""

    begin: datetime
    end: datetime


def parse_period(text: str) -> Period:
    """Return the period ``FROM..TO``, which includes both ends; may raise SettingsError."""
    first, separator, last = text.partition("..")
    if not separator:
        raise SettingsError("--skip-deletions: must be FROM..TO, such as 2026-12-24..2026-12-24")
    try:
        # A date or time stands for a span, such as a whole day: take FROM's begin and TO's end.
        begin, _ = parse_times(first)
        _, end = parse_times(last)
    except ValueError as error:
        raise SettingsError(f"--skip-deletions: FROM and TO: {error}") from None
    if end <= begin:
        raise SettingsError("--skip-deletions: TO is before FROM")
    return Period(begin, end)


async def undoing_records(missing: MissingTakedowns, period: Period) -> list[Takedown]:
    """Return the records that undo the deletions in *period*. No erasure is undone."""
    begin, end = period
    undoing = []
    for shard in SHARDS:
        records_by_photo = await list_takedowns(shard, missing.blobs)
        for photo_id, records in records_by_photo.items():
            deletion = standing_deletion(records)
            erasure = latest(records, TakedownKind.ERASED, TakedownKind.ERASED_BY_OWNER)
            is_skipped = deletion and begin <= deletion.at < end and not erasure
            if not is_skipped:
                continue
            photo = await find_photo(missing.stores.photos, photo_id)
            if photo is None and missing.shared:
                continue  # the storage is shared, so the photo may belong to another installation
            if await _is_restorable(photo_id, photo, missing.blobs):
                undoing.append(Takedown(subject=photo_id, kind=TakedownKind.RESTORED, at=utc_now()))
            else:
                _warn(f"{photo_id}: stays deleted, because the backup does not have this photo")
    if not undoing:
        _warn("--skip-deletions: this period has no deletion that can be left out")
    return undoing


async def stop_deleting_jobs(jobs: MongoJobs, period: Period) -> None:
    """Stop the backup's unfinished deletion jobs, which would delete the restored photos again."""
    before = None
    while page := await jobs.page(before, PAGE):
        for job in page:
            is_deleting = job.action is JobAction.DELETE and job.finished_at is None
            if is_deleting and job.created_at < period.end:
                stopped = job.change_state(JobState.STOPPED, utc_now())
                await jobs.save(stopped.changed(active=()))
        before = page[-1].id


async def _is_restorable(photo_id: str, photo: Photo | None, blobs: Blobs) -> bool:
    if photo is None:  # it was uploaded after the backup of the database
        return await has_original(photo_id, blobs)
    return photo.status is not PhotoStatus.DELETED or photo.restorable_until is not None


def _warn(message: str) -> None:
    print(message, file=sys.stderr)  # noqa: T201
