"""Job actions on photos that have changed, or cannot be reprocessed."""

from collections.abc import AsyncIterator, Sequence
from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.runs.job import (
    ActivePhoto,
    JobAction,
    PhotoResult,
    Result,
    StoredJob,
)
from photo_pipeline.domain.rules.runs.reprocessing import PlannedPreset, RerunPlan
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.reconcile.jobs.actions import SKIPPED, Reprocess
from photo_pipeline.reconcile.jobs.claims import delete_photos
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.operations.job_plans import MAX_PLANS
from support.fakes.jobs import no_gate_problem
from support.fakes.outbox import outbox_of
from support.pipeline import World, make_photo

pytestmark = pytest.mark.mongodb


FIRST_RUN_DONE = (1, PhotoStatus.DONE)


@pytest.fixture
def jobs(world: World) -> MongoJobs:
    return world.jobs


@pytest.fixture
def reprocess(world: World, jobs: MongoJobs) -> Reprocess:
    return Reprocess(jobs, world.photos, world.blocklist, outbox_of(world), no_gate_problem)


async def _job(
    jobs: MongoJobs,
    photo: Photo,
    action: JobAction = JobAction.REPROCESS,
    *,
    problem: str | None = None,
    from_stage: str | None = None,
) -> tuple[StoredJob, ActivePhoto]:
    async def ids() -> AsyncIterator[Sequence[str]]:
        yield [photo.id]

    times = {"created_at": utc_now(), "measured_at": utc_now()}
    job = StoredJob(id=0, action=action, photos={}, total=0, from_stage=from_stage, **times)
    planned = PlannedPreset(preset=photo.preset, pipeline=photo.pipeline, problem=problem)
    return await jobs.add(job, ids(), RerunPlan(to=planned)), ActivePhoto(id=photo.id, run=1)


async def test_preset_with_a_problem_fails_without_a_run(
    world: World, photo: Photo, jobs: MongoJobs, reprocess: Reprocess
) -> None:
    ended = await reprocess(*await _job(jobs, photo, problem="no logo"), FIRST_RUN_DONE)
    assert ended == PhotoResult(Result.FAILED, "no logo")
    assert await world.photos.get(photo.id) == photo


async def test_photo_without_the_start_stage_is_skipped(
    world: World, photo: Photo, jobs: MongoJobs, reprocess: Reprocess
) -> None:
    assert await reprocess(*await _job(jobs, photo, from_stage="detect"), FIRST_RUN_DONE) == SKIPPED
    assert await world.photos.get(photo.id) == photo


async def test_run_that_started_after_the_status_was_read_is_not_repeated(
    world: World, photo: Photo, jobs: MongoJobs, reprocess: Reprocess
) -> None:
    requeued = await world.reprocess(photo.id)
    assert await reprocess(*await _job(jobs, photo), FIRST_RUN_DONE) is None
    assert await world.photos.get(photo.id) == requeued
    assert len(world.publisher.queues["first"]) == 1


async def test_run_of_somebody_else_does_not_count_for_the_job(
    world: World, photo: Photo, jobs: MongoJobs, reprocess: Reprocess
) -> None:
    step = await _job(jobs, photo)
    await world.reprocess(photo.id)
    await world.run()
    assert await reprocess(*step, (2, PhotoStatus.DONE)) is None
    await world.run()
    assert (await world.photos.get(photo.id)).run == 3
    await world.reprocess(photo.id)
    await world.run()
    assert await reprocess(*step, (4, PhotoStatus.DONE)) == PhotoResult(Result.DONE)


async def test_job_of_a_restored_database_does_not_get_the_plan_of_a_lost_job(
    world: World, photo: Photo, jobs: MongoJobs, reprocess: Reprocess
) -> None:
    lost, active = await _job(jobs, photo, problem="the lost plan")
    assert (await reprocess(lost, active, FIRST_RUN_DONE)).error == "the lost plan"
    for name in ("jobs", "job_photos", "job_state"):
        await world.photos.database[name].delete_many({})
    job, active = await _job(jobs, photo)
    job = job.changed(created_at=lost.created_at + timedelta(hours=1))
    assert job.id == lost.id
    assert await reprocess(job, active, FIRST_RUN_DONE) is None
    assert (await world.photos.get(photo.id)).run == 2


async def test_photo_deleted_just_before_the_update_gets_no_run(
    world: World,
    photo: Photo,
    jobs: MongoJobs,
    reprocess: Reprocess,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    apply = world.photos.apply

    async def delete_and_apply(*arguments: object) -> object:
        world.entomb(photo.id)
        return await apply(*arguments)

    monkeypatch.setattr(world.photos, "apply", delete_and_apply)
    assert await reprocess(*await _job(jobs, photo), FIRST_RUN_DONE) is None
    assert (await world.photos.get(photo.id)).status is PhotoStatus.DELETED
    assert not world.publisher.queues["first"]


async def test_failed_run_is_reported_with_its_error(
    world: World, photo: Photo, jobs: MongoJobs, reprocess: Reprocess
) -> None:
    world.erase(photo.id)  # so that no result is reused
    world.blobs.data[photo.original] = b"photo"
    world.failures["first"].append(UnreadableImageError("truncated"))
    step = await _job(jobs, photo)
    assert await reprocess(*step, FIRST_RUN_DONE) is None
    await world.run()
    assert await reprocess(*step, (2, PhotoStatus.FAILED)) == PhotoResult(
        Result.FAILED, "truncated"
    )


async def test_jobs_keep_their_own_plan_when_the_cache_overflows(
    photo: Photo, jobs: MongoJobs, reprocess: Reprocess
) -> None:
    steps = {str(n): await _job(jobs, photo, problem=str(n)) for n in range(MAX_PLANS + 1)}
    for problem, step in [*steps.items()] * 2:
        assert await reprocess(*step, FIRST_RUN_DONE) == PhotoResult(Result.FAILED, problem)


async def test_deletion_skips_an_unknown_photo(world: World, jobs: MongoJobs) -> None:
    delete = delete_photos(world.photos, outbox_of(world))
    assert await delete(*await _job(jobs, make_photo(), JobAction.DELETE), None) == SKIPPED
    assert world.publisher.outcomes == []
