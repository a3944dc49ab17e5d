"""A job begins and ends in a library of a million photos; ``TEST_DOCUMENTS`` sets another size."""

import asyncio
import logging
import os
import time
from collections.abc import Iterator
from datetime import timedelta
from itertools import islice
from typing import Any

import pymongo
import pytest
from pymongo import WriteConcern

from photo_pipeline.domain.photo import first_id, utc_now
from photo_pipeline.domain.rules.index_keys import preset_key
from photo_pipeline.domain.rules.runs.job import (
    ActivePhoto,
    JobAction,
    JobState,
    PhotoResult,
    StoredJob,
)
from photo_pipeline.domain.rules.runs.reprocessing import RerunPlan
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus
from photo_pipeline.reconcile.jobs.actions import DONE
from photo_pipeline.reconcile.jobs.runner import JobRunner
from photo_pipeline.reconcile.jobs.throttle import MAX_ACTIVE
from photo_pipeline.storage.mongo.client import Database, Document
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.mongo.photo_changes import short_sort_key
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries.photo_indexes import SHORT_SORT_KEY
from photo_pipeline.storage.photos import Selection
from support.many_photos import BATCH_SIZE, FILLED_WITHIN_S
from support.pipeline import make_photo

MANY = int(os.environ.get("TEST_DOCUMENTS", "1000000"))

log = logging.getLogger(__name__)


def _copies(example: Document) -> Iterator[Document]:
    for n in range(1, MANY):
        photo_id = first_id(example["created_at"] - timedelta(seconds=n))
        yield {**example, "_id": photo_id, SHORT_SORT_KEY: short_sort_key(photo_id)}


@pytest.mark.long
@pytest.mark.timeout(1800)
async def test_job_begins_and_ends_over_a_million_photos(database: Database) -> None:
    """The stores and the runner are real. The action only counts: real work would take hours."""
    photos, jobs, began = MongoPhotos(database), MongoJobs(database), time.monotonic()
    await photos.insert(make_photo(status=PhotoStatus.DONE, position=None))
    example: Any = await database["photos"].find_one({}, {"owed_since": False})
    copies = _copies(example)
    unjournaled = database["photos"].with_options(write_concern=WriteConcern(w=1))
    with pymongo.timeout(FILLED_WITHIN_S):
        while some := list(islice(copies, BATCH_SIZE)):
            await unjournaled.insert_many(some, ordered=False)
    await asyncio.gather(photos.ensure_indexes(), jobs.ensure_indexes())
    log.info("%d photos stored and indexed after %.0f s", MANY, time.monotonic() - began)

    now, began = utc_now(), time.monotonic()
    job = StoredJob(
        id=0,
        action=JobAction.REPROCESS,
        photos={"preset": "default"},
        state=JobState.RUNNING,
        total=0,
        created_at=now,
        measured_at=now,
    )
    selection = Selection(statuses=NOT_DELETED, keys=((preset_key("default"),),))
    job = await jobs.add(job, photos.ids(selection), RerunPlan())
    log.info("the job has begun after %.0f s", time.monotonic() - began)
    assert job.total == MANY

    seen: set[str] = set()

    async def count(_: StoredJob, photo: ActivePhoto, stored: object) -> PhotoResult:
        assert stored == (1, PhotoStatus.DONE)
        seen.add(photo.id)
        return DONE

    runner = JobRunner(jobs=jobs, photos=photos, actions={job.action: count}, process="test")
    while job.state is JobState.RUNNING:
        await runner.advance(job, MAX_ACTIVE)
        job = await jobs.get(job.id)
    log.info("the job has ended after %.0f s", time.monotonic() - began)
    assert (job.state, job.done, job.failed, len(seen)) == (JobState.DONE, MANY, 0, MANY)
    with pymongo.timeout(FILLED_WITHIN_S):
        await database.client.drop_database(database.name)
