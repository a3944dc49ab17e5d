"""Jobs process every photo once and keep correct counts, despite crashes and races."""

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from typing import Any
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.runs.job import JobAction, JobState, PhotoResult, StoredJob
from photo_pipeline.domain.rules.runs.reprocessing import PlannedPreset, RerunPlan
from photo_pipeline.domain.values.status import EventType, PhotoStatus
from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.pipeline.broker.queue_counts import CountQueues, QueueCount
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.reconcile.jobs import runner as jobs_runner
from photo_pipeline.reconcile.jobs.actions import DONE, Reprocess
from photo_pipeline.reconcile.jobs.claims import delete_photos
from photo_pipeline.reconcile.jobs.runner import JobRunner
from photo_pipeline.reconcile.jobs.stage_queues import StageQueues
from photo_pipeline.reconcile.jobs.throttle import Throttle
from photo_pipeline.reconcile.outbox import flush_outbox
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.storage.mongo import jobs as mongo_jobs
from photo_pipeline.storage.mongo.jobs import MongoJobs
from support.fakes.dead_letters import FakeDeadLetters
from support.fakes.faults import Death, FaultInjector, ProcessKilled
from support.fakes.jobs import no_gate_problem
from support.pipeline import STAGES, World, make_photo
from support.waiting import until

pytestmark = pytest.mark.mongodb


SLOTS = 2
NEW = Preset(name="new", stages={name: {} for name in STAGES})


@pytest.fixture(autouse=True)
def short_lists(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mongo_jobs, "PHOTOS_PER_LIST", 3)


def _queues(count: CountQueues) -> StageQueues:
    return StageQueues({name: name for name in STAGES}, count, AsyncMock(return_value=[]))


def _runner(world: World, jobs: MongoJobs, process: str = "one") -> JobRunner:
    publisher = world.publisher

    async def count(queues: Any) -> dict[str, QueueCount]:
        return {name: QueueCount(len(world.publisher.queues[name]), 1) for name in queues}

    outbox = Outbox(world.photos, world.blobs, publisher, FakeDeadLetters())
    return JobRunner(
        jobs=jobs,
        photos=world.photos,
        actions={
            JobAction.REPROCESS: Reprocess(
                jobs, world.photos, world.blocklist, outbox, no_gate_problem
            ),
            JobAction.DELETE: delete_photos(world.photos, outbox),
        },
        queues=_queues(count),
        process=process,
    )


async def _photos(world: World, number: int) -> list[str]:
    photos = [make_photo() for _ in range(number)]
    for photo in photos:
        await world.accept(photo)
    await world.run()
    return [photo.id for photo in photos]


async def _job(
    jobs: MongoJobs,
    ids: Sequence[str],
    action: JobAction = JobAction.REPROCESS,
    preset: Preset = NEW,
    **more: Any,
) -> StoredJob:
    async def some() -> AsyncIterator[Sequence[str]]:
        yield ids

    now = utc_now()
    job = StoredJob(
        id=0, action=action, photos={}, total=0, created_at=now, measured_at=now, **more
    )
    planned = PlannedPreset(preset=preset, pipeline=tuple(STAGES))
    return await jobs.add(job, some(), RerunPlan(to=planned))


def _numbers(job: StoredJob) -> tuple[int, int, int, int]:
    assert job.left >= len(job.active) >= 0
    return job.done, job.failed, job.skipped, job.left


async def _work(
    world: World, runner: JobRunner, job_id: int, faults: FaultInjector | None = None
) -> StoredJob:
    """Work on a job until it needs no more, with workers between the steps."""
    for _ in range(30):
        job = await runner.jobs.get(job_id)
        if not job.needs_work:
            return job
        _use(world, runner, faults or FaultInjector())  # only for this process
        try:
            await runner.advance(job, SLOTS)
        finally:
            _use(world, runner, FaultInjector())
        _numbers(await runner.jobs.get(job_id))
        await world.run()
    raise AssertionError("the job never ended")


def _use(world: World, runner: JobRunner, injector: FaultInjector) -> None:
    world.use(injector)
    runner.jobs.injector = injector


async def test_every_photo_gets_one_run_with_the_new_preset(world: World) -> None:
    ids, jobs = await _photos(world, 7), world.jobs
    job = await _work(world, _runner(world, jobs), (await _job(jobs, ids)).id)
    assert (job.state, _numbers(job)) == (JobState.DONE, (7, 0, 0, 0))
    photos = await world.photos.get_all(ids)
    assert {(photo.run, photo.preset.name, photo.status) for photo in photos} == {
        (2, "new", PhotoStatus.DONE)
    }


@pytest.mark.slow
@pytest.mark.parametrize("action", [JobAction.REPROCESS, JobAction.DELETE])
@pytest.mark.parametrize("after", [False, True])
async def test_a_crash_at_any_step_loses_no_photo_and_counts_none_twice(
    action: JobAction, *, after: bool
) -> None:
    cut, died = 0, True
    while died:
        cut += 1
        world = World(mongodb=True)
        jobs = world.jobs
        ids = await _photos(world, 2)
        job = await _job(jobs, ids, action)
        death = Death(cut, after=after)
        with suppress(ProcessKilled):
            await _work(world, _runner(world, jobs), job.id, death)
        died = death.dead
        _numbers(await jobs.get(job.id))
        await _flush(world)
        job = await _work(world, _runner(world, jobs, "two"), job.id)
        assert (job.state, _numbers(job)) == (JobState.DONE, (2, 0, 0, 0)), death.names
        for photo in await world.photos.get_all(ids):
            assert photo.run == 2
            ends = {
                event.event_id for event in world.publisher.outcomes if event.photo_id == photo.id
            }
            assert len(ends) == 2, death.names
    assert cut > 8


async def _flush(world: World) -> None:
    """Run the periodic task that flushes pending outboxes, as if an hour had passed."""
    for photo_id in world.photos._documents:
        with world.photos.editing(photo_id) as document:
            if "owed_since" in document:
                document["owed_since"] -= timedelta(hours=1)
    publisher = world.publisher
    await flush_outbox(
        world.photos,
        world.blobs,
        publisher,
        world.metrics,
        asyncio.Event(),
        dead_letters=FakeDeadLetters(),
    )
    await world.run()


async def test_two_processes_at_once_count_each_photo_once(world: World) -> None:
    ids, jobs = await _photos(world, 9), world.jobs
    job = await _job(jobs, ids)
    one, two = _runner(world, jobs), _runner(world, jobs, "two")
    while job.needs_work:
        await asyncio.gather(one.advance(job, SLOTS), two.advance(job, SLOTS))
        await world.run()
        job = await jobs.get(job.id)
    assert _numbers(job) == (9, 0, 0, 0)
    assert {photo.run for photo in await world.photos.get_all(ids)} == {2}


async def test_photos_that_are_deleted_or_processed_meanwhile_are_counted(world: World) -> None:
    ids, jobs = await _photos(world, 6), world.jobs
    job, runner = await _job(jobs, ids), _runner(world, jobs)
    world.entomb(ids[5])
    world.requeue(ids[4])
    await runner.advance(job, 4)  # starts the first three, of one list
    world.entomb(ids[0])
    await world.run()
    world.requeue(ids[1])  # its run of the job has ended, but is not counted yet
    world.entomb(ids[2])
    await world.photos.remove(ids[3])
    job = await _work(world, runner, job.id)
    assert _numbers(job) == (3, 0, 3, 0)
    assert (await world.photos.get(ids[4])).run == 3


async def test_a_photo_in_progress_ends_its_run_first(world: World) -> None:
    jobs, photo = world.jobs, make_photo()
    await world.accept(photo)
    job, runner = await _job(jobs, [photo.id]), _runner(world, jobs)
    await runner.advance(job, SLOTS)
    assert (await world.photos.get(photo.id)).run == 1
    assert _numbers(await _work(world, runner, job.id)) == (1, 0, 0, 0)
    assert (await world.photos.get(photo.id)).run == 2


@pytest.mark.slow
async def test_photos_wait_in_the_database_while_throttled(world: World) -> None:
    ids, jobs = await _photos(world, 5), world.jobs
    stop = asyncio.Event()
    throttled_steps = 0

    async def count(queues: Any) -> dict[str, QueueCount]:
        nonlocal throttled_steps
        if world.publisher.queues["first"]:
            throttled_steps += 1
        return {name: QueueCount(len(world.publisher.queues[name]), 1) for name in queues}

    runner = replace(_runner(world, jobs), queues=_queues(count))
    job = await _job(jobs, ids)
    running = asyncio.create_task(runner.run(stop))
    await until(lambda: throttled_steps >= 8)
    revision = (await jobs.get(job.id)).revision
    stop.set()
    await running
    assert len(world.publisher.queues["first"]) == 1
    assert revision
    done = [photo for photo in await world.photos.get_all(ids) if photo.status is PhotoStatus.DONE]
    assert len(done) == 4


@pytest.mark.slow
async def test_skipped_photos_wait_for_no_worker(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    # A step must not run out of time, however slow the database is.
    monkeypatch.setattr(jobs_runner, "STEP_S", 3600)
    monkeypatch.setattr(jobs_runner, "wait_for_stop", lambda *_: asyncio.sleep(0.05))
    ids, jobs = await _photos(world, 30), world.jobs
    for photo_id in ids:
        world.entomb(photo_id)
    job, runner = await _job(jobs, ids), _runner(world, jobs)
    polls = 0

    async def count(queues: Any) -> dict[str, QueueCount]:
        nonlocal polls
        polls += 1
        return dict.fromkeys(queues, QueueCount(0, 1))

    await replace(runner, queues=_queues(count)).run(asyncio.Event())
    assert _numbers(await jobs.get(job.id)) == (0, 0, 30, 0)
    assert polls < 15  # each poll allowed one photo
    assert runner.throttle.speed == 0  # nothing is known of the workers yet


@pytest.mark.slow
async def test_failing_preset_stops_the_job(world: World) -> None:
    ids, jobs = await _photos(world, 30), world.jobs
    preset = Preset(name="new", stages={**NEW.stages, "first": {"suffix": "x"}})
    job = await _job(jobs, ids, preset=preset, from_stage="second")
    job = await _work(world, _runner(world, jobs), job.id)
    assert job.state is JobState.STOPPED
    assert 20 <= job.failed <= 20 + SLOTS
    assert _numbers(job) == (0, job.failed, 0, 30 - job.failed)
    reason = "photos failed in a row, the last with: preset 'new' changes stage first"
    assert job.reason is not None
    assert reason in job.reason
    resumed = job.change_state(JobState.RUNNING, utc_now())
    assert (resumed.reason, resumed.finished_at) == (None, None)


async def test_delayed_deletion_starts_at_its_time(world: World) -> None:
    ids, jobs = await _photos(world, 3), world.jobs
    begins_at = utc_now() + timedelta(seconds=0.3)
    job = await _job(jobs, ids, JobAction.DELETE, begins_at=begins_at, waiting=True)
    runner = _runner(world, jobs)
    while not (job := await jobs.get(job.id)).finished_at:
        assert job.begun == 0 or utc_now() >= begins_at
        await runner.run(asyncio.Event())
    assert _numbers(job) == (3, 0, 0, 0)


async def test_paused_job_starts_no_photo_but_counts_results(world: World) -> None:
    ids, jobs = await _photos(world, 5), world.jobs
    job, runner = await _job(jobs, ids), _runner(world, jobs)
    await runner.advance(job, SLOTS)
    paused = (await jobs.get(job.id)).change_state(JobState.PAUSED, utc_now())
    assert await jobs.save(paused)
    job = await _work(world, runner, job.id)
    assert (job.state, _numbers(job)) == (JobState.PAUSED, (2, 0, 0, 3))


async def test_deletions_continue_without_rabbitmq(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    ids, jobs = await _photos(world, 3), world.jobs
    job, runner = await _job(jobs, ids, JobAction.DELETE), _runner(world, jobs)

    async def unavailable(*_: object, **__: object) -> None:
        raise BrokerUnavailableError

    monkeypatch.setattr(world.publisher, "outcome", unavailable)
    with pytest.raises(BrokerUnavailableError):
        await runner.advance(job, 3)
    job = await _work(world, runner, job.id)
    assert _numbers(job) == (3, 0, 0, 0)
    pending = [photo.id async for photo in world.photos.pending_outbox(before=utc_now())]
    assert set(pending) <= set(ids)
    types = [photo.timeline[-1].type for photo in await world.photos.get_all(ids)]
    assert types == [EventType.PHOTO_DELETED] * 3


async def test_photos_at_a_stalled_stage_do_not_stop_a_job() -> None:
    world = World(mongodb=True)
    ids, jobs = await _photos(world, 3), world.jobs
    await _job(jobs, ids)
    waiting = world.publisher.queues

    async def count(queues: Any) -> dict[str, QueueCount]:
        while waiting["first"]:
            await world.deliver("first", waiting["first"].popleft())
        return {name: QueueCount(len(waiting[name]), int(name != "second")) for name in queues}

    runner = replace(_runner(world, jobs), queues=_queues(count), throttle=Throttle(lambda: 0))
    async with run_in_background(runner.run(asyncio.Event())):
        await until(lambda: len(waiting["first"]) + len(waiting["second"]) == 3)


async def test_throttle_is_not_asked_during_a_slow_step(world: World) -> None:
    jobs = world.jobs
    await _job(jobs, ["a", "b"])
    jobs.to_do = AsyncMock(wraps=jobs.to_do)
    count = AsyncMock(return_value=dict.fromkeys(STAGES, QueueCount(0, 1)))
    actions = {JobAction.REPROCESS: lambda *_: asyncio.Event().wait()}
    runner = replace(_runner(world, jobs), queues=_queues(count), actions=actions)
    async with run_in_background(runner.run(asyncio.Event())):
        await until(lambda: jobs.to_do.await_count > 3)
    assert count.await_count == 1


async def test_only_restores_of_the_same_photo_wait_for_each_other(world: World) -> None:
    jobs = world.jobs
    for ids in (["a", "b"], ["c"], ["b"], ["b", "d"], ["e"]):
        await _job(jobs, ids, JobAction.RESTORE)
    for name in ("to_do", "begin_due", "photo_ids"):
        setattr(jobs, name, AsyncMock(wraps=getattr(jobs, name)))
    begun = set()
    release = asyncio.Event()

    async def restore(job: StoredJob, *_: object) -> PhotoResult:
        begun.add(job.id)
        await release.wait()
        return DONE

    runner = replace(_runner(world, jobs), actions={JobAction.RESTORE: restore})
    running = asyncio.create_task(runner.run(asyncio.Event()))
    await until(lambda: begun == {1, 2, 5})
    assert [(await jobs.get(job_id)).waits_for for job_id in (3, 4)] == [1, 3]
    release.set()
    await running
    assert begun == {1, 2, 3, 4, 5}
    assert jobs.photo_ids.await_count == 5
    rounds = jobs.begin_due.await_count
    assert jobs.to_do.await_count == rounds
