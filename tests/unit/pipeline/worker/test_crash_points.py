"""Kill the worker before and after every effect, redeliver the message, and lose nothing."""

import asyncio
from collections.abc import AsyncGenerator, Mapping
from typing import Any

import pytest

from photo_pipeline.domain.values.stage import Output
from photo_pipeline.domain.values.status import PhotoStatus, StageStatus
from photo_pipeline.errors import BlobUnavailableError, UnreadableImageError
from support.fakes.faults import FaultInjector, Meanwhile
from support.pipeline import FUSED, STAGES, World, make_photo
from support.waiting import DEADLINE_S


async def _run(
    injector: FaultInjector, failing: dict[str, list[Exception]], *, fused: bool | str
) -> tuple[World, str]:
    world = World(injector, fused=fused)
    for stage, errors in failing.items():
        world.failures[stage].extend(errors)
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    return world, photo.id


async def _effects(failing: dict[str, list[Exception]], *, fused: bool | str) -> int:
    world, _ = await _run(FaultInjector(), failing, fused=fused)
    return world.injector.count


async def test_effects_happen_in_the_documented_order() -> None:
    world, _ = await _run(FaultInjector(), {}, fused=False)
    first = world.injector.names[: world.injector.names.index("ack") + 1]
    assert first == [
        "read photo.jpg",
        "transform",
        "write one.jpg",
        *("stage.started + stage.done", "publish status"),
        "publish second",
        "ack",
    ]


async def test_consecutive_stages_are_stored_and_recorded_together() -> None:
    world, photo_id = await _run(FaultInjector(), {}, fused=True)
    assert world.injector.names == [
        "read photo.jpg",
        *(["transform"] * 3),
        *("write one.jpg", "write two.jpg", "write three.jpg"),
        *(" + ".join([*(["stage.started", "stage.done"] * 3), "photo.done"]), "publish status"),
        "publish outcome",
        "ack",
    ]
    photo = await world.photos.get(photo_id)
    assert [slot.attempts for slot in photo.stages.values()] == [1, 1, 1]
    # It waited in one queue only.
    assert [slot.queued_at is None for slot in photo.stages.values()] == [False, True, True]


async def test_slow_stages_are_stored_and_recorded_as_they_finish() -> None:
    world, _ = await _run(FaultInjector(), {}, fused="slow")
    assert world.injector.names == [
        "read photo.jpg",
        *("stage.started", "publish status"),
        *(["transform"] * 3),  # the child process does not wait for the worker
        "write one.jpg",
        *("stage.done + stage.started", "publish status"),
        "write two.jpg",
        *("stage.done + stage.started", "publish status"),
        "write three.jpg",
        *("stage.done + photo.done", "publish status"),
        "publish outcome",
        "ack",
    ]


async def test_files_are_stored_while_the_last_stage_runs() -> None:
    world, photo, stored = World(fused=True), make_photo(), asyncio.Event()
    run_all, write_all = world.executor.run_all, world.blobs.write_all

    async def run(*request: Any) -> AsyncGenerator[Output]:
        async for output in run_all(*request):
            if output.pictures[0].name == "three":
                await stored.wait()
            yield output

    async def write(blobs: Mapping[str, bytes]) -> None:
        await write_all(blobs)
        stored.set()

    world.executor.run_all, world.blobs.write_all = run, write
    await world.accept(photo)
    async with asyncio.timeout(DEADLINE_S):
        await world.run()
    assert (await world.photos.get(photo.id)).status is PhotoStatus.DONE


@FUSED
@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
async def test_a_photo_is_done_wherever_its_worker_dies(after: bool, fused: bool | str) -> None:
    effects = await _effects({}, fused=fused)
    assert effects >= (11 if fused else len(STAGES) * 7)
    for n in range(1, effects + 1):
        world, photo_id = await _run(FaultInjector(n, after=after), {}, fused=fused)
        photo = await world.photos.get(photo_id)
        where = world.injector.names[n - 1]
        assert world.cuts == 1, where
        assert photo.status is PhotoStatus.DONE, where
        assert {s.status for s in photo.stages.values()} == {StageStatus.DONE}, where
        assert [r.name for r in photo.renditions] == ["one", "two", "three"], where
        assert all(r.key in world.blobs.data for r in photo.renditions), where
        assert not world.publisher.dead, where
        # At worst published twice as the same event; subscribers drop the second.
        assert len(world.publisher.outcomes) in (1, 2), where
        assert len({e.event_id for e in world.publisher.outcomes}) == 1, where
        assert len(photo.timeline) == photo.revision, where


@FUSED
@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
async def test_a_photo_is_public_only_with_its_time_wherever_its_worker_dies(
    after: bool, fused: bool | str
) -> None:
    for n in range(1, await _effects({}, fused=fused) + 1):
        world, photo = World(FaultInjector(n, after=after), fused=fused), make_photo()
        await world.accept(photo)
        times = set()
        is_settled = True
        while queues := [each for each in world.publisher.queues.items() if each[1]]:
            stage, queue = queues[0]
            if is_settled := await world.deliver(stage, queue[0], redelivered=not is_settled):
                queue.popleft()
            stored = await world.photos.get(photo.id)
            assert stored.public == (stored.published_at is not None), world.injector.names
            times.add(stored.published_at)
        assert len(times - {None}) == 1, world.injector.names


@FUSED
@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
async def test_a_failure_is_published_wherever_its_worker_dies(
    after: bool, fused: bool | str
) -> None:
    def failing() -> dict[str, list[Exception]]:
        # Twice, because the redelivered attempt fails too.
        return {"second": [UnreadableImageError("broken"), UnreadableImageError("broken")]}

    effects = await _effects(failing(), fused=fused)
    for n in range(1, effects + 1):
        world, photo_id = await _run(FaultInjector(n, after=after), failing(), fused=fused)
        photo = await world.photos.get(photo_id)
        where = world.injector.names[n - 1]
        assert photo.status is PhotoStatus.FAILED, where
        assert photo.error is not None, where
        assert (photo.error.code, photo.error.stage) == ("unreadable_image", "second"), where
        assert len({e.event_id for e in world.publisher.outcomes}) == 1, where
        dead = world.publisher.dead["second"]
        assert len({letter.message_id for letter in dead}) == 1, where
        assert {letter.headers["x-error-code"] for letter in dead} == {"unreadable_image"}, where


@FUSED
@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
async def test_a_retry_survives_wherever_its_worker_dies(after: bool, fused: bool | str) -> None:
    def failing() -> dict[str, list[Exception]]:
        return {"first": [BlobUnavailableError("EIO")]}

    effects = await _effects(failing(), fused=fused)
    for n in range(1, effects + 1):
        world, photo_id = await _run(FaultInjector(n, after=after), failing(), fused=fused)
        photo = await world.photos.get(photo_id)
        where = world.injector.names[n - 1]
        assert photo.status is PhotoStatus.DONE, where
        assert len({e.event_id for e in world.publisher.outcomes}) == 1, where
        assert not world.publisher.dead, where


@FUSED
@pytest.mark.parametrize("failing", [{}, {"third": [UnreadableImageError("broken")]}])
async def test_an_outcome_is_published_although_the_next_run_begins_first(
    failing: dict[str, list[Exception]], fused: bool | str
) -> None:
    world, _ = await _run(FaultInjector(), failing, fused=fused)
    (first,) = world.publisher.outcomes
    n = world.injector.names.index("publish outcome") + 1

    world = World(fused=fused)
    for stage, errors in failing.items():
        world.failures[stage].extend(errors)
    photo = make_photo()
    world.use(Meanwhile({n: [lambda: world.requeue(photo.id)]}, n))
    await world.accept(photo)
    await world.run()
    assert world.cuts == 1
    published = {e.event_id: e.type for e in world.publisher.outcomes}
    assert published[f"{photo.id}:{first.revision}"] is first.type
    assert len(published) == 2
    assert (await world.photos.get(photo.id)).status is PhotoStatus.DONE
