"""Delete a photo at any moment: no file stays, and nothing changes afterwards."""

import asyncio
from collections.abc import Callable, Sequence
from datetime import timedelta
from functools import partial

import pytest

from photo_pipeline.domain.messages.bodies import outcome_of_run
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.changes import photo_deleted
from photo_pipeline.domain.values.status import EventType, PhotoStatus
from photo_pipeline.errors import BlobUnavailableError, UnreadableImageError
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.reconcile.outbox import MIN_AGE_S, flush_outbox
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.blobs import rendition_key
from support.fakes.blobs import FakeBlobs
from support.fakes.dead_letters import FakeDeadLetters
from support.fakes.faults import FaultInjector, Meanwhile, ProcessKilled
from support.fakes.photos import FakePhotos
from support.fakes.publisher import FakePublisher
from support.pipeline import FUSED, STAGES, World, make_photo

Failing = dict[str, Sequence[Exception]]
SUCCESS: Failing = {}
RETRIED: Failing = {"second": [BlobUnavailableError("EIO")]}
FATAL: Failing = {"second": [UnreadableImageError("broken")] * 2}
CASES = pytest.mark.parametrize(
    "failing", [SUCCESS, RETRIED, FATAL], ids=["success", "retried", "fatal"]
)


async def _world(failing: Failing, *, fused: bool | str) -> tuple[World, Photo]:
    world = World(fused=fused)
    for stage, errors in failing.items():
        world.failures[stage].extend(errors)
    photo = make_photo()
    await world.accept(photo)
    return world, photo


async def _effects(failing: Failing, *, fused: bool | str) -> int:
    world, _ = await _world(failing, fused=fused)
    await world.run()
    assert world.injector.count >= (11 if fused else len(STAGES) * 5)
    return world.injector.count


async def _check(world: World, photo: Photo, where: object) -> None:
    tombstone = await world.photos.get(photo.id)
    assert tombstone.status is PhotoStatus.DELETED, where
    assert tombstone.timeline[-1].type is EventType.PHOTO_DELETED, where
    assert len(tombstone.timeline) == tombstone.revision, where
    assert list(tombstone.renditions) == [], where
    assert world.blobs.data == {}, where
    published = {e.event_id for e in world.publisher.outcomes}
    assert published == {e.event_id for run in (1, 2) if (e := outcome_of_run(tombstone, run))}, (
        where
    )


def _delete(world: World, photo: Photo) -> tuple[Callable[[], None], Callable[[], None]]:
    return partial(world.entomb, photo.id), partial(world.erase, photo.id)


@pytest.mark.slow
@FUSED
@CASES
async def test_a_photo_deleted_before_any_effect_leaves_nothing(
    failing: Failing, fused: bool | str
) -> None:
    effects = await _effects(failing, fused=fused)
    for n in range(1, effects + 1):
        world, photo = await _world(failing, fused=fused)
        world.use(Meanwhile({n: _delete(world, photo)}))
        await world.run()
        await _check(world, photo, (n, world.injector.names[n - 1]))


@pytest.mark.slow
@FUSED
async def test_bytes_that_are_erased_later_than_the_tombstone_leave_nothing(
    fused: bool | str,
) -> None:
    effects = await _effects(SUCCESS, fused=fused)
    for n in range(1, effects + 1):
        for later in range(n, n + 10):
            world, photo = await _world(SUCCESS, fused=fused)
            entomb, erase_ = _delete(world, photo)
            actions: dict[int, list[Callable[[], None]]] = {n: [entomb]}
            actions.setdefault(later, []).append(erase_)
            world.use(Meanwhile(actions))
            await world.run()
            if world.injector.count < later:
                erase_()
            await _check(world, photo, (n, later, world.injector.names))


@pytest.mark.slow
@FUSED
async def test_a_worker_that_dies_after_the_deletion_leaves_nothing(fused: bool | str) -> None:
    effects = await _effects(SUCCESS, fused=fused)
    for n in range(1, effects + 1):
        for cut_at in range(n, n + 10):
            world, photo = await _world(SUCCESS, fused=fused)
            world.use(Meanwhile({n: _delete(world, photo)}, cut_at))
            await world.run()
            await _check(world, photo, (n, cut_at, world.injector.names))


@pytest.mark.slow
@FUSED
async def test_a_photo_deleted_in_another_run_leaves_nothing(fused: bool | str) -> None:
    async def begun() -> tuple[World, Photo]:
        world, photo = await _world(SUCCESS, fused=fused)
        await world.run()
        preset = photo.preset.model_copy(
            update={"stages": {name: {"suffix": "!"} for name in STAGES}}
        )
        await world.reprocess(photo.id, preset)
        return world, photo

    world, _ = await begun()
    world.use(FaultInjector())
    await world.run()
    for n in range(1, world.injector.count + 1):
        world, photo = await begun()
        world.use(Meanwhile({n: _delete(world, photo)}))
        await world.run()
        await _check(world, photo, (n, world.injector.names[n - 1]))


@FUSED
async def test_an_attempt_that_fails_after_it_has_written_leaves_nothing(fused: bool | str) -> None:
    world, photo = await _world(SUCCESS, fused=fused)
    write = world.blobs.write

    async def torn(key: str, data: bytes) -> None:
        for action in _delete(world, photo):
            action()
        await write(key, data)
        raise BlobUnavailableError("EIO")

    world.blobs.write = torn
    await world.run()
    await _check(world, photo, world.injector.names)
    assert world.publisher.delays_s == []


@FUSED
async def test_the_message_is_requeued_until_the_storage_can_delete_the_files(
    fused: bool | str,
) -> None:
    world, photo = await _world(SUCCESS, fused=fused)
    body = world.publisher.queues["first"].popleft()
    world.entomb(photo.id)
    broken_blobs = FakeBlobs()

    async def broken(prefix: str) -> None:
        raise BlobUnavailableError("EIO")

    broken_blobs.delete_under = broken
    broken_blobs.data = world.blobs.data
    world.blobs, working = broken_blobs, world.blobs
    assert not await world.deliver("first", body)
    world.blobs = working
    assert await world.deliver("first", body)
    assert world.blobs.data == {}


LONG_AGO = timedelta(seconds=MIN_AGE_S + 1)


async def _tombstone(photos: FakePhotos, blobs: FakeBlobs) -> Photo:
    photo = make_photo()
    await photos.insert(photo)
    deleted = await photos.apply(photo.id, photo.run, photo_deleted(photo, at=utc_now() - LONG_AGO))
    for key in (photo.original, rendition_key(photo.id, "r1", "a", "jpg")):
        blobs.data[key] = b"bytes"
    return deleted.photo


async def _flush(photos: FakePhotos, blobs: FakeBlobs, publisher: FakePublisher) -> int:
    return await flush_outbox(
        photos, blobs, publisher, Metrics(), asyncio.Event(), dead_letters=FakeDeadLetters()
    )


async def test_reconcile_finishes_a_deletion() -> None:
    photos, blobs, publisher = FakePhotos(), FakeBlobs(), FakePublisher()
    photo = await _tombstone(photos, blobs)
    other = rendition_key(make_photo().id, "r1", "a", "jpg")
    blobs.data[other] = b"another photo's"
    assert await _flush(photos, blobs, publisher) == 1
    assert await _flush(photos, blobs, publisher) == 0
    assert list(blobs.data) == [other]
    assert not publisher.queues, "a deleted photo was dispatched"
    assert (await photos.get(photo.id)).revision == photo.revision


async def test_a_photo_that_cannot_be_erased_does_not_delay_others() -> None:
    photos, blobs = FakePhotos(), FakeBlobs()
    stuck, other = await _tombstone(photos, blobs), await _tombstone(photos, blobs)
    delete_under = blobs.delete_under

    async def broken(prefix: str) -> None:
        if stuck.id in prefix:
            raise BlobUnavailableError("EIO")
        await delete_under(prefix)

    blobs.delete_under = broken
    assert await _flush(photos, blobs, FakePublisher()) == 1
    assert {key.split("/")[2] for key in blobs.data} == {stuck.id}
    blobs.delete_under = delete_under
    assert await _flush(photos, blobs, FakePublisher()) == 1
    assert blobs.data == {}
    assert (await photos.get(other.id)).status is PhotoStatus.DELETED


@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
async def test_an_interrupted_erasure_is_finished_and_published(after: bool) -> None:
    for n in (1, 2, 3, 4):
        photos, blobs, publisher = FakePhotos(), FakeBlobs(), FakePublisher()
        photo = await _tombstone(photos, blobs)
        injector = FaultInjector(n, after=after)
        photos._injector = blobs._injector = publisher.injector = injector
        with pytest.raises(ProcessKilled):
            await Outbox(photos, blobs, publisher, FakeDeadLetters()).flush(photo, sends_work=True)
        assert len(injector.names) == n
        photos._injector = blobs._injector = publisher.injector = FaultInjector()
        await _flush(photos, blobs, publisher)
        assert blobs.data == {}
        # Maybe repeated, so that subscribers need the id.
        events = {(event.event_id, event.type) for event in publisher.outcomes}
        assert events == {(f"{photo.id}:{photo.revision}", EventType.PHOTO_DELETED)}
        assert [p.id async for p in photos.pending_outbox(before=utc_now())] == []
