"""The store of jobs in MongoDB."""

import asyncio
from collections.abc import AsyncIterator, Sequence
from datetime import timedelta

import pytest

from photo_pipeline import clock
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.runs.job import (
    ActivePhoto,
    JobAction,
    JobState,
    PhotoResult,
    Result,
    StoredJob,
)
from photo_pipeline.domain.rules.runs.reprocessing import PlannedPreset, RerunPlan
from photo_pipeline.errors import UnknownJobError
from photo_pipeline.storage.mongo import jobs as mongo_jobs
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.mongo.recovery_records import MongoRecoverySources

pytestmark = pytest.mark.smoke

LOGO = "x" * 100_000  # stored outside of the job, as for photos
PHOTOS = {"metadata.a\0.$b": 10**30}  # which MongoDB refuses as it is
IDS = [f"photo-{n}" for n in range(7)]


@pytest.fixture
async def jobs(database: Database, monkeypatch: pytest.MonkeyPatch) -> MongoJobs:
    monkeypatch.setattr(mongo_jobs, "PHOTOS_PER_LIST", 3)
    store = MongoJobs(database)
    await store.ensure_indexes()
    return store


async def _add(
    jobs: MongoJobs,
    ids: Sequence[str] = IDS,
    plan: RerunPlan | None = None,
    in_s: float | None = None,
    terms: dict = PHOTOS,
) -> StoredJob:
    async def some() -> AsyncIterator[Sequence[str]]:
        yield ids[:4]
        yield ids[4:]

    now = utc_now()
    job = StoredJob(
        id=0,
        action=JobAction.REPROCESS,
        photos=terms,
        total=0,
        created_at=now,
        begins_at=None if in_s is None else now + timedelta(seconds=in_s),
        waiting=in_s is not None,
        measured_at=now,
    )
    return await jobs.add(job, some(), plan or RerunPlan())


async def test_the_photos_of_a_job_come_in_order_and_once(jobs: MongoJobs) -> None:
    job, seen = await _add(jobs), list[str]()
    assert (job.total, await jobs.get(job.id)) == (7, job)
    while job.begun < job.total:
        ids = await jobs.next_photos(job, 2)
        seen += ids
        begun = await jobs.save(job.begin(tuple(ActivePhoto(id=each, run=1) for each in ids)))
        assert begun is not None
        job = begun
    assert seen == IDS
    ended = job.end({each: PhotoResult(Result.DONE) for each in IDS}, utc_now())
    assert await jobs.to_do() == [job]
    assert await jobs.save(ended)
    assert await jobs.to_do() == []
    assert (await jobs.get(job.id)).state is JobState.DONE


async def test_a_job_that_has_changed_is_not_saved(jobs: MongoJobs) -> None:
    job = await _add(jobs)
    assert await jobs.save(job.change_state(JobState.PAUSED, utc_now()))
    assert await jobs.save(job.begin((ActivePhoto(id=IDS[0], run=1),))) is None
    assert (await jobs.get(job.id)).active == ()
    assert await jobs.to_do() == []


async def test_scheduled_job_starts_when_due(jobs: MongoJobs) -> None:
    due, later, paused, stopped = [await _add(jobs, in_s=in_s) for in_s in (0, 60, 0, 0)]
    for job, state in ((paused, JobState.PAUSED), (stopped, JobState.STOPPED)):
        assert await jobs.save(job.change_state(state, utc_now()))
    assert await jobs.to_do() == []
    await asyncio.gather(*(jobs.begin_due() for _ in range(3)))  # as several processes do
    (begun,) = await jobs.to_do()
    assert (begun.id, begun.total, begun.revision) == (due.id, 7, due.revision + 1)
    assert await jobs.next_photos(begun, 2) == IDS[:2]

    waited = await jobs.get(paused.id)
    assert await jobs.save(waited.change_state(JobState.RUNNING, utc_now()))
    await jobs.begin_due()
    assert [job.id for job in await jobs.to_do()] == [due.id, paused.id]
    assert (await jobs.get(later.id)).waiting
    assert (await _add(jobs, [], in_s=60)).state is JobState.DONE


async def test_only_running_and_due_jobs_count_as_work(jobs: MongoJobs) -> None:
    await _add(jobs, in_s=60)
    assert not await jobs.has_work()
    due = await _add(jobs, in_s=0)
    assert await jobs.has_work()
    assert await jobs.save(due.change_state(JobState.PAUSED, utc_now()))
    assert not await jobs.has_work()
    await _add(jobs)
    assert await jobs.has_work()


async def test_an_earlier_version_cannot_begin_a_waiting_job(database: Database) -> None:
    jobs = MongoJobs(database)
    job = await _add(jobs, in_s=60)
    assert await database["jobs"].find_one({"needs_work": True}) is None
    # Its API has no waiting jobs, and stores this after a pause.
    await database["jobs"].update_one({"_id": job.id}, {"$set": {"needs_work": True}})
    assert await jobs.to_do() == []
    lists = await database["job_photos"].find({"photos": {"$exists": True}}).to_list(None)
    assert lists == []


async def test_jobs_are_listed_newest_first_and_an_empty_one_is_done(jobs: MongoJobs) -> None:
    first, second, third = [await _add(jobs, ids) for ids in (IDS, IDS[:1], [])]
    assert await jobs.page(None, 2) == [third, second]
    assert await jobs.page(second.id, 2) == [first]
    assert (third.state, third.total) == (JobState.DONE, 0)
    with pytest.raises(UnknownJobError):
        await jobs.get(99)


async def test_a_job_keeps_its_presets_whole(jobs: MongoJobs) -> None:
    preset = Preset(name="web", stages={"watermark": {"logo": LOGO}})
    plan = RerunPlan(presets={"web": PlannedPreset(preset=preset, pipeline=("watermark",))})
    job = await _add(jobs, plan=plan)
    assert await jobs.plan(job.id) == plan


async def test_one_process_leads_until_its_lease_expires(database: Database) -> None:
    jobs = MongoJobs(database)
    assert await jobs.lead("one", 60)
    assert not await jobs.lead("two", 60)
    assert await jobs.lead("one", -1)  # renewed with an expired lease
    assert await jobs.lead("two", 60)
    assert not await jobs.lead("one", 60)


async def test_lease_ignores_the_clock_of_the_process(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    jobs = MongoJobs(database)
    monkeypatch.setattr(clock, "_skew_s", 3600)
    assert await jobs.lead("behind", 60)
    monkeypatch.setattr(clock, "_skew_s", -3600)
    assert not await jobs.lead("ahead", 60)


async def test_photo_lists_are_deleted_once_no_job_needs_them(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    jobs = MongoJobs(database)
    running, stopped = [await _add(jobs, terms={"status": "done"}) for _ in range(2)]
    assert await jobs.save(stopped.change_state(JobState.STOPPED, utc_now()))
    assert await jobs.drop_lists() == 0  # too young
    monkeypatch.setattr(mongo_jobs, "LIST_AGE", -mongo_jobs.LIST_AGE)
    assert await jobs.drop_lists() == 1
    assert await jobs.next_photos(running, 9) == IDS


async def test_list_that_outlives_a_restore_blocks_no_new_job(
    jobs: MongoJobs, database: Database
) -> None:
    lost = await _add(jobs)
    for name in ("jobs", "job_state"):
        await database[name].delete_many({})

    await jobs.reserve_ids(await MongoRecoverySources(database).highest_named_job())

    assert (await _add(jobs)).id > lost.id
