"""Lost messages are published again, but not those that still wait in a queue."""

import asyncio
from collections.abc import Iterable, Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

import pytest

from photo_pipeline.domain.messages.bodies import outcome_of_run
from photo_pipeline.domain.photo import Photo, Position, StageSlot, utc_now
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.values.status import PhotoStatus, StageStatus
from photo_pipeline.errors import BlobUnavailableError, BrokerUnavailableError, UnreadableImageError
from photo_pipeline.pipeline.broker.queue_counts import QueueCount
from photo_pipeline.reconcile import lost_messages
from photo_pipeline.reconcile.lost_messages import (
    MARGIN_S,
    MAX_NEW,
    LostMessageSearch,
    drained_until,
    republish_lost,
)
from photo_pipeline.reconcile.outbox import flush_outbox
from photo_pipeline.storage.photos import Selection
from support.fakes.blobs import FakeBlobs
from support.fakes.dead_letters import FakeDeadLetters
from support.fakes.faults import FaultInjector
from support.pipeline import STAGES, World, make_photo

QUEUES = {name: name for name in STAGES}
REAL = LostMessageSearch(queues=QUEUES, retry_s=600, stage_s=60, start_s=0)
NO_MARGIN = LostMessageSearch(queues=QUEUES, retry_s=0, stage_s=0, margin_s=-1, start_s=0)
"""Finds every lost message, without any margin."""

LONG_AGO = timedelta(hours=3)


class Broker:
    """Counts the queues of a World; returns the counts *pretended* first."""

    def __init__(self, world: World, *pretended: int) -> None:
        self.world = world
        self.pretended = list(pretended)

    async def count(self, queues: Iterable[str]) -> Mapping[str, QueueCount]:
        return {
            name: QueueCount(
                ready=self.pretended.pop(0)
                if self.pretended
                else len(self.world.publisher.queues[name]),
                consumers=1,
            )
            for name in queues
        }

    async def republish(self, search: LostMessageSearch) -> int:
        return await republish_lost(
            search,
            self.world.photos,
            self.world.publisher,
            self.count,
            self.world.metrics,
            asyncio.Event(),
        )


async def _waiting(world: World, *, since: datetime, **different: Any) -> Photo:
    """Accept a photo that has waited for the first stage since *since*."""
    photo = make_photo(
        created_at=since,
        updated_at=since,
        position=Position(stage="first", status=StageStatus.PENDING, since=since),
        **different,
    )
    stages = {**photo.stages, "first": StageSlot(queued_at=since)}
    await world.accept(photo.model_copy(update={"stages": stages}))
    await world.photos.clear_outbox(photo.id, 1)
    return photo


def test_queue_is_drained_until_now_or_the_newest_started_photo() -> None:
    now = utc_now()
    older, newer = now - timedelta(minutes=9), now - timedelta(minutes=3)
    assert drained_until(now, 0, []) == drained_until(now, 0, [older]) == now
    assert drained_until(now, 1, [newer, older]) == newer
    assert drained_until(now, 1, []) is None


@pytest.mark.slow
async def test_messages_in_a_long_queue_are_never_duplicated() -> None:
    world = World(mongodb=True)
    for minutes in range(100):
        await _waiting(world, since=utc_now() - LONG_AGO + timedelta(minutes=minutes))
    for _ in range(3):
        assert await Broker(world).republish(REAL) == 0
    # The oldest is in progress now; the queue has not moved past any photo.
    oldest = (await world.photos.page(_everything(), 200))[-1]
    await world.photos.apply(
        oldest.id, 1, changes.stage_started("first", attempt=1, worker="w", at=utc_now())
    )
    assert await Broker(world).republish(REAL) == 0
    assert len(world.publisher.queues["first"]) == 100


async def test_a_fast_clock_duplicates_no_message() -> None:
    """A photo in progress was queued ten minutes in the future."""
    world = World(mongodb=True)
    for _ in range(5):
        await _waiting(world, since=utc_now() - timedelta(minutes=5))
    ahead = await _waiting(world, since=utc_now() + timedelta(minutes=10))
    await world.photos.apply(
        ahead.id, 1, changes.stage_started("first", attempt=1, worker="w", at=utc_now())
    )
    found = [await Broker(world).republish(REAL) for _ in range(3)]
    assert found == [0, 0, 0]


async def test_a_lost_message_is_republished_once() -> None:
    world = World(mongodb=True)
    lost = [await _waiting(world, since=utc_now() - LONG_AGO) for _ in range(3)]
    world.publisher.queues["first"].clear()  # purged; then other photos arrived
    later = [await _waiting(world, since=utc_now() - LONG_AGO / 2) for _ in range(50)]
    assert await Broker(world).republish(REAL) == 0
    await world.photos.apply(
        later[0].id, 1, changes.stage_started("first", attempt=1, worker="w", at=utc_now())
    )
    assert await Broker(world).republish(REAL) == len(lost)
    assert await Broker(world).republish(REAL) == 0
    assert len(world.publisher.queues["first"]) == 50 + len(lost)
    assert world.metrics.registry.get_sample_value(
        "photo_reconciled_total", {"kind": "lost"}
    ) == len(lost)


async def test_a_photo_that_has_just_left_its_queue_is_not_considered_lost(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    world = World(mongodb=True)
    photo = await _waiting(world, since=utc_now() - LONG_AGO)
    world.publisher.queues["first"].clear()  # delivered; its worker has not recorded it yet
    waits_s: list[float] = []

    async def record_during_the_first_wait(_: asyncio.Event, seconds: float) -> None:
        if not waits_s:
            started = changes.stage_started("first", attempt=1, worker="w", at=utc_now())
            await world.photos.apply(photo.id, 1, started)
        waits_s.append(seconds)

    monkeypatch.setattr(lost_messages, "wait_for_stop", record_during_the_first_wait)
    assert await Broker(world).republish(replace(REAL, start_s=0.2)) == 0
    assert waits_s[0] == 0.2


async def test_a_recent_message_is_not_considered_lost() -> None:
    world = World(mongodb=True)
    await _waiting(world, since=utc_now() - timedelta(seconds=MARGIN_S / 2))
    world.publisher.queues["first"].clear()
    assert await Broker(world).republish(REAL) == 0


@pytest.mark.parametrize(
    ("status", "minutes", "found"),
    [
        (StageStatus.PENDING, 1.5, 1),
        (StageStatus.RUNNING, 1.5, 0),  # a worker may have it until the time limit
        (StageStatus.RUNNING, 2.5, 1),
        (StageStatus.RETRYING, 10.5, 0),  # in the retry queue with a delay of ten minutes
        (StageStatus.RETRYING, 11.5, 1),
        (StageStatus.FAILED, 1.5, 1),  # the end of the photo was never recorded
    ],
)
async def test_a_message_may_be_with_a_worker_or_in_a_retry_queue(
    status: StageStatus, minutes: float, found: int
) -> None:
    world = World(mongodb=True)
    since = utc_now() - timedelta(minutes=minutes)
    photo = await _waiting(world, since=since, status=PhotoStatus.PROCESSING)
    with world.photos.editing(photo.id) as document:
        document["position"]["status"] = status
    world.publisher.queues["first"].clear()
    assert await Broker(world).republish(REAL) == found


async def test_a_queue_without_a_leader_costs_one_duplicate() -> None:
    world = World(mongodb=True)
    for _ in range(MAX_NEW + 5):
        await _waiting(world, since=utc_now() - LONG_AGO)
    assert await Broker(world, 0).republish(REAL) == 1
    assert await Broker(world).republish(REAL) == 0
    await world.run(limit=200)
    assert len({e.event_id for e in world.publisher.outcomes}) == MAX_NEW + 5


async def test_concurrent_reconcilers_republish_a_message_once() -> None:
    world = World(mongodb=True)
    for _ in range(5):
        await _waiting(world, since=utc_now() - LONG_AGO)
    world.publisher.queues["first"].clear()
    found = await asyncio.gather(*(Broker(world).republish(REAL) for _ in range(4)))
    assert sum(found) == len(world.publisher.queues["first"]) == 5


async def test_a_message_from_the_outbox_waits_since_it_was_published() -> None:
    world = World(mongodb=True)
    photo = make_photo(created_at=utc_now() - LONG_AGO)
    await world.photos.insert(photo)
    assert await Broker(world).republish(REAL) == 0, "not sent yet"
    await flush_outbox(
        world.photos,
        FakeBlobs(),
        world.publisher,
        world.metrics,
        asyncio.Event(),
        dead_letters=FakeDeadLetters(),
    )
    world.publisher.queues["first"].clear()
    assert await Broker(world).republish(REAL) == 0, "it may be with a worker"
    assert await Broker(world).republish(NO_MARGIN) == 1


async def test_a_lost_message_stays_in_the_outbox_while_the_broker_is_unavailable(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    world = World(mongodb=True)
    photo = await _waiting(world, since=utc_now() - LONG_AGO)
    world.publisher.queues["first"].clear()

    async def unavailable(*_: object, **__: object) -> None:
        raise BrokerUnavailableError

    with monkeypatch.context() as patch:
        patch.setattr(world.publisher, "work", unavailable)
        with pytest.raises(BrokerUnavailableError):
            await Broker(world).republish(REAL)
    assert [p.id async for p in world.photos.pending_outbox(before=utc_now() + LONG_AGO)] == [
        photo.id
    ]


CASES: dict[str, list[Exception]] = {
    "success": [],
    "retried": [BlobUnavailableError("EIO")],
    "fatal": [UnreadableImageError("broken")] * 2,
}


@pytest.mark.slow
@pytest.mark.parametrize("failing", CASES)
async def test_photo_finishes_after_any_crash_and_a_wiped_broker(
    failing: str,
) -> None:
    effects = await _count_effects(failing)
    assert effects >= 15
    for at in range(1, effects + 1):
        for after in (False, True):
            world, photo = await _world(failing)
            world.use(FaultInjector(at, after=after))
            await _until_cut(world)
            where = (failing, at, after, world.injector.names[-1])
            world.use(FaultInjector())
            for queue in world.publisher.queues.values():
                queue.clear()  # wiped
            before = await world.photos.get(photo.id)
            found = await Broker(world).republish(NO_MARGIN)
            ended = before.status in (PhotoStatus.DONE, PhotoStatus.FAILED)
            assert found == (0 if ended else 1), where
            await world.run()
            end = await world.photos.get(photo.id)
            assert end.status is (PhotoStatus.FAILED if failing == "fatal" else PhotoStatus.DONE), (
                where
            )
            assert await Broker(world).republish(NO_MARGIN) == 0, where
            if not ended:
                published = {event.event_id for event in world.publisher.outcomes}
                outcome = outcome_of_run(end, 1)
                assert outcome is not None
                assert published == {outcome.event_id}, where


async def _world(failing: str) -> tuple[World, Photo]:
    world = World(mongodb=True)
    world.failures["second"].extend(CASES[failing])
    photo = make_photo()
    await world.accept(photo)
    await world.photos.clear_outbox(photo.id, 1)
    return world, photo


async def _count_effects(failing: str) -> int:
    world, _ = await _world(failing)
    world.use(FaultInjector())
    await world.run()
    return world.injector.count


async def _until_cut(world: World) -> None:
    """Deliver until the worker dies or the queues are empty."""
    while world.cuts == 0 and any(world.publisher.queues.values()):
        name, queue = next((n, q) for n, q in world.publisher.queues.items() if q)
        if await world.deliver(name, queue[0]):
            queue.popleft()


def _everything() -> Selection:
    return Selection(statuses=tuple(PhotoStatus))


async def test_slower_reconciler_does_not_repeat_a_republished_message() -> None:
    world = World(mongodb=True)
    photo = await _waiting(world, since=utc_now() - LONG_AGO)
    world.publisher.queues["first"].clear()
    read_before = await world.photos.get(photo.id)
    assert await Broker(world).republish(REAL) == 1
    assert not await world.photos.add_to_outbox(read_before, at=utc_now())
