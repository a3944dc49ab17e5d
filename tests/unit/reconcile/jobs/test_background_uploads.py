"""Background uploads start once, when the queues are idle, and survive interruptions."""

import asyncio
from collections.abc import Iterable
from datetime import timedelta

import pytest

from photo_pipeline.domain.messages.bodies import WorkMessage
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.pipeline.broker.queue_counts import QueueCount
from photo_pipeline.pipeline.outbox import start_background
from photo_pipeline.reconcile.jobs import background_uploads as background
from photo_pipeline.reconcile.jobs.stage_queues import Workload
from photo_pipeline.reconcile.jobs.throttle import Throttle
from photo_pipeline.reconcile.lost_messages import LostMessageSearch, republish_lost
from photo_pipeline.reconcile.outbox import MIN_AGE_S, flush_outbox
from support.fakes.dead_letters import FakeDeadLetters
from support.fakes.faults import FaultInjector, ProcessKilled
from support.pipeline import STAGES, World, make_photo

pytestmark = pytest.mark.mongodb


async def _reconcile(world: World) -> int:
    """Flush old outboxes and publish lost messages, as hours later; return how many."""
    for photo_id in world.photos._documents:
        with world.photos.editing(photo_id) as document:
            if "owed_since" in document:
                document["owed_since"] -= timedelta(seconds=MIN_AGE_S + 1)
    publisher, stop = world.publisher, asyncio.Event()
    search = LostMessageSearch(
        queues={name: name for name in STAGES}, retry_s=0, stage_s=0, margin_s=-1, start_s=0
    )

    async def count(queues: Iterable[str]) -> dict[str, QueueCount]:
        return {name: QueueCount(len(world.publisher.queues[name]), 1) for name in queues}

    flushed = await flush_outbox(
        world.photos, world.blobs, publisher, world.metrics, stop, dead_letters=FakeDeadLetters()
    )
    return flushed + await republish_lost(
        search, world.photos, publisher, count, world.metrics, stop
    )


async def test_periodic_tasks_skip_a_background_photo(world: World) -> None:
    photo = make_photo(background=True, created_at=utc_now() - timedelta(days=1))
    await world.photos.insert(photo)
    assert await _reconcile(world) == 0
    assert await world.photos.get(photo.id) == photo
    assert not any(world.publisher.queues.values())


@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
@pytest.mark.parametrize("effect", [1, 2, 3])
async def test_an_interrupted_start_loses_nothing(effect: int, after: bool) -> None:
    world = World(mongodb=True)
    photo = make_photo(background=True)
    world.blobs.data[photo.original] = b"photo"
    await world.photos.insert(photo)
    publisher = world.publisher
    world.use(FaultInjector(effect, after=after))
    with pytest.raises(ProcessKilled):
        await start_background(photo, world.photos, publisher)
    world.use(FaultInjector())
    await _reconcile(world)
    await start_background(photo, world.photos, publisher)
    await world.run()
    assert (await world.photos.get(photo.id)).status is PhotoStatus.DONE
    assert len({event.event_id for event in world.publisher.outcomes}) == 1


def _workload(queued: int = 0, stalled: Iterable[str] = ()) -> Workload:
    moving = frozenset(STAGES).difference(stalled)
    return Workload(queued=queued, moving_stages=moving, stalled_stages=frozenset(stalled))


async def test_background_photos_start_while_the_queues_are_short(world: World) -> None:
    photos = [make_photo(background=True) for _ in range(3)]
    for photo in photos:
        world.blobs.data[photo.original] = b"photo"
        await world.photos.insert(photo)
    uploads = background.BackgroundStarter(world.photos, world.publisher, Throttle(lambda: 0))
    assert await uploads.start_round(_workload(queued=1)) == 0
    for photo in photos:  # oldest first, and no two at once
        assert await uploads.start_round(_workload()) == 1
        assert [m.photo_id for m in map(WorkMessage.decode, _queued(world))] == [photo.id]
        await world.run()


async def test_stalled_stage_holds_only_the_photos_that_need_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(background, "MAX_STALLED", 2)
    monkeypatch.setattr(background, "PAGE_SIZE", 2)
    world = World(mongodb=True)
    needy = [make_photo(background=True) for _ in range(7)]
    other = make_photo(("first",), background=True)
    for photo in (*needy, other):
        world.blobs.data[photo.original] = b"photo"
        await world.photos.insert(photo)
    uploads = background.BackgroundStarter(world.photos, world.publisher, Throttle(lambda: 0))
    for _ in range(8):
        if await uploads.start_round(_workload(stalled=["second"])):
            await world.deliver("first", world.publisher.queues["first"].popleft())
    assert (await world.photos.get(other.id)).status is PhotoStatus.DONE
    assert len(world.publisher.queues["second"]) == 2

    for _ in needy:
        await world.run()
        await uploads.start_round(_workload())
    assert await world.photos.background(1) == []


def _queued(world: World) -> list[bytes]:
    return list(world.publisher.queues["first"])
