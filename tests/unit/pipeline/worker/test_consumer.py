"""The stage consumer, with fake servers."""

import asyncio
import json
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.domain.messages.bodies import WorkMessage, first_message
from photo_pipeline.domain.values.stage import Output, Picture
from photo_pipeline.domain.values.status import EventType, PhotoStatus, StageStatus
from photo_pipeline.errors import (
    BlobUnavailableError,
    BrokerUnavailableError,
    DecoderCrashedError,
    PhotoPipelineError,
    StageTimeoutError,
    StoreUnavailableError,
    UnreadableImageError,
    UnroutableError,
    WrongStorageError,
)
from photo_pipeline.pipeline.worker.consumer import MAX_STARTS
from support.fakes.faults import FaultInjector, ProcessKilled
from support.fakes.fixtures import world_in_every_way  # noqa: F401
from support.pipeline import DELAYS_S, World, make_photo


async def test_a_photo_goes_through_every_stage(world: World) -> None:
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    done = await world.photos.get(photo.id)
    assert done.status is PhotoStatus.DONE
    assert [e.type for e in done.timeline] == [
        EventType.PHOTO_QUEUED,
        *([EventType.STAGE_STARTED, EventType.STAGE_DONE] * 3),
        EventType.PHOTO_DONE,
    ]
    assert done.revision == len(done.timeline)
    assert [h.revision for h in world.publisher.hints] == list(range(2, done.revision + 1))
    (outcome,) = world.publisher.outcomes
    assert outcome.event_id == f"{photo.id}:{done.revision}"
    assert outcome.photo.status is PhotoStatus.DONE
    assert done.finished_at is not None


async def test_every_message_delivered_twice_gives_the_same_bytes_and_one_outcome(
    world: World,
) -> None:
    photo = make_photo()
    await world.accept(photo)
    for queue in (world.publisher.queues["first"],):
        queue.append(queue[0])
    await world.run()
    assert len({e.event_id for e in world.publisher.outcomes}) == 1
    assert world.executor.runs["first"] == 1
    assert len(world.blobs.data) == 4  # the original and three renditions


async def test_a_retryable_error_is_retried_with_growing_delays_then_dead_lettered(
    world: World,
) -> None:
    world.failures["first"].extend(BlobUnavailableError("EIO") for _ in range(10))
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    failed = await world.photos.get(photo.id)
    assert tuple(world.publisher.delays_s) == DELAYS_S
    assert failed.status is PhotoStatus.FAILED
    assert failed.stages["first"].attempts == len(DELAYS_S) + 1
    (letter,) = world.publisher.dead["first"]
    assert letter.headers["x-error-code"] == "storage_unavailable"
    assert letter.headers["x-attempt"] == len(DELAYS_S) + 1
    assert WorkMessage.decode(letter.body).photo_id == photo.id


async def test_the_status_shows_a_retry_and_its_reason(world: World) -> None:
    world.failures["first"].append(BlobUnavailableError("EIO"))
    photo = make_photo()
    await world.accept(photo)
    await world.deliver("first", world.publisher.queues["first"].popleft())
    retrying = await world.photos.get(photo.id)
    slot = retrying.stages["first"]
    assert retrying.status is PhotoStatus.PROCESSING
    assert slot.status is StageStatus.RETRYING
    assert slot.error is not None
    assert (slot.error.code, slot.error.retryable) == ("storage_unavailable", True)


async def test_a_permanent_error_is_dead_lettered_at_once(world: World) -> None:
    world.failures["second"].append(UnreadableImageError("truncated"))
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    failed = await world.photos.get(photo.id)
    assert world.publisher.delays_s == []
    assert [e.type for e in failed.timeline][-2:] == [
        EventType.STAGE_FAILED,
        EventType.PHOTO_FAILED,
    ]
    assert failed.stages["third"].status is StageStatus.PENDING
    (outcome,) = world.publisher.outcomes
    assert outcome.type is EventType.PHOTO_FAILED


async def test_results_before_a_failed_stage_are_kept() -> None:
    world, photo = World(fused=True), make_photo()
    world.failures["third"].append(UnreadableImageError("truncated"))
    await world.accept(photo)
    await world.run()
    failed = await world.photos.get(photo.id)
    assert [r.name for r in failed.renditions] == ["one", "two"]
    assert all(r.key in world.blobs.data for r in failed.renditions)
    assert [e.type for e in failed.timeline] == [
        EventType.PHOTO_QUEUED,
        *([EventType.STAGE_STARTED, EventType.STAGE_DONE] * 2),
        *(EventType.STAGE_STARTED, EventType.STAGE_FAILED, EventType.PHOTO_FAILED),
    ]
    assert list(world.publisher.dead) == ["third"]


@pytest.mark.parametrize(
    ("what", "runs", "attempts"),
    [
        # Files of earlier stages are tried again at once, so only the last one repeats its work.
        ("storage", [1, 1, 2], [1, 1, 2]),
        # A failure of the database costs no attempt.
        ("database", [2, 2, 2], [1, 1, 1]),
    ],
)
async def test_results_that_cannot_be_stored_are_recomputed(
    what: str, runs: list[int], attempts: list[int]
) -> None:
    world, photo = World(fused=True), make_photo()
    await world.accept(photo)
    target, method, error = {
        "storage": (world.blobs, "write_all", BlobUnavailableError("EIO")),
        "database": (world.photos, "apply", StoreUnavailableError()),
    }[what]
    works = getattr(target, method)

    async def fail(*_: object, **__: object) -> None:
        setattr(target, method, works)
        raise error

    setattr(target, method, fail)
    await world.run()
    done = await world.photos.get(photo.id)
    assert done.status is PhotoStatus.DONE
    assert [world.executor.runs[stage] for stage in ("first", "second", "third")] == runs
    assert [slot.attempts for slot in done.stages.values()] == attempts


@pytest.mark.parametrize("error", [DecoderCrashedError, StageTimeoutError])
async def test_only_the_photo_that_kills_two_children_fails(
    world: World, error: type[PhotoPipelineError]
) -> None:
    world.failures["first"].extend(error() for _ in range(2))
    photo, other = make_photo(), make_photo()
    await world.accept(photo)
    await world.run()
    await world.accept(other)
    await world.run()
    failed = await world.photos.get(photo.id)
    assert failed.stages["first"].attempts == 2
    assert failed.error is not None
    assert failed.error.code == error.code
    done = await world.photos.get(other.id)
    assert (done.status, done.stages["first"].attempts) == (PhotoStatus.DONE, 1)


async def test_a_redelivered_attempt_is_recorded_before_the_decode(world: World) -> None:
    """So that a crash can be blamed on a photo."""
    photo = make_photo()
    await world.accept(photo)

    async def die(*_: object) -> Output:
        slot = (await world.photos.get(photo.id)).stages["first"]
        assert (slot.status, slot.attempts, slot.worker) == (StageStatus.RUNNING, 1, "worker-1")
        raise ProcessKilled("the whole worker dies")

    world.executor.run = die
    body = world.publisher.queues["first"][0]
    assert not await world.deliver("first", body, redelivered=True)
    assert world.cuts == 1
    assert (await world.photos.get(photo.id)).stages["first"].attempts == 1


async def test_a_redelivered_message_runs_only_its_own_stage(world: World) -> None:
    """So that a crash can be blamed on a stage."""
    await world.accept(make_photo())
    body = world.publisher.queues["first"].popleft()

    assert await world.deliver("first", body, redelivered=True)

    assert [world.executor.runs[stage] for stage in ("first", "second", "third")] == [1, 0, 0]
    assert len(world.publisher.queues["second"]) == 1


@pytest.mark.parametrize(
    "error", [UnreadableImageError("late"), BlobUnavailableError("late")], ids=["fail", "retry"]
)
async def test_an_attempt_that_fails_after_another_has_succeeded_changes_nothing(
    world: World, error: Exception
) -> None:
    """The message is delivered twice: one attempt succeeds, then the other fails."""
    photo = make_photo()
    await world.accept(photo)
    body = world.publisher.queues["first"].popleft()
    inside, resume = asyncio.Event(), asyncio.Event()
    run = world.executor.run

    async def slow_then_fail(*_: object) -> Output:
        inside.set()
        await resume.wait()
        raise error

    world.executor.run = slow_then_fail
    slow = asyncio.create_task(world.deliver("first", body))
    await inside.wait()
    world.executor.run = run
    assert await world.deliver("first", body)
    resume.set()
    assert not await slow  # redelivered, the message is only forwarded
    assert await world.deliver("first", body)
    await world.run()
    done = await world.photos.get(photo.id)
    assert done.status is PhotoStatus.DONE
    assert world.publisher.dead == {}
    assert {e.type for e in world.publisher.outcomes} == {EventType.PHOTO_DONE}
    assert len({e.event_id for e in world.publisher.outcomes}) == 1


@pytest.mark.parametrize("what", ["work", "outcome"])
async def test_a_photo_that_could_not_be_forwarded_is_forwarded_later(
    world: World, what: str
) -> None:
    """RabbitMQ is unavailable after the stage was recorded as done: the stage has not failed."""
    photo = make_photo()
    await world.accept(photo)
    publish = getattr(world.publisher, what)

    async def down(*_: object, **__: object) -> None:
        setattr(world.publisher, what, publish)
        raise BrokerUnavailableError("an alarm")

    setattr(world.publisher, what, down)
    await world.run()
    done = await world.photos.get(photo.id)
    assert done.status is PhotoStatus.DONE
    assert [s.attempts for s in done.stages.values()] == [1, 1, 1]
    assert len(world.publisher.outcomes) == 1
    assert world.publisher.delays_s == []


async def test_two_deliveries_at_once_give_one_outcome_and_the_same_bytes(world: World) -> None:
    photo = make_photo()
    await world.accept(photo)
    while waiting := [(s, q.popleft()) for s, q in world.publisher.queues.items() if q]:
        for stage, body in waiting:
            assert all(await asyncio.gather(*(world.deliver(stage, body) for _ in range(3))))
        for queue in world.publisher.queues.values():
            while len(queue) > 1:
                queue.pop()
    done = await world.photos.get(photo.id)
    assert done.status is PhotoStatus.DONE
    assert len({e.event_id for e in world.publisher.outcomes}) == 1
    assert len(world.blobs.data) == 4


async def test_a_repeated_message_of_a_finished_photo_only_repeats_the_outcome(
    world: World,
) -> None:
    photo = make_photo()
    await world.accept(photo)
    body = world.publisher.queues["first"][0]
    await world.run()
    assert await world.deliver("first", body, redelivered=True)
    assert not any(world.publisher.queues.values())
    first, repeated = world.publisher.outcomes
    assert first.event_id == repeated.event_id


async def test_renditions_that_the_stage_does_not_announce_are_refused(world: World) -> None:
    """Their names become paths, and the sandbox has decoded an untrusted file."""
    photo = make_photo()
    await world.accept(photo)
    picture = Picture(name="../../escaped", data=b"x", width=1, height=1, format="jpeg")

    async def lie(*_: object) -> Output:
        return Output(pictures=(picture,))

    world.executor.run = lie
    await world.run()
    assert (await world.photos.get(photo.id)).status is PhotoStatus.FAILED
    assert list(world.blobs.data) == [photo.original]


async def test_the_message_of_a_photo_with_an_invalid_document_is_dead_lettered(
    world: World,
) -> None:
    photo = make_photo()
    await world.accept(photo)
    world.photos._documents[photo.id]["width"] = "wide"
    assert await world.deliver("first", world.publisher.queues["first"].popleft())
    (letter,) = world.publisher.dead["first"]
    assert letter.headers["x-error-code"] == "unexpected_error"


async def test_a_huge_malformed_message_is_dead_lettered_with_a_short_reason(world: World) -> None:
    body = json.dumps({"v": 1, "photo_id": "x" * 300, "remaining": [1] * 5000}).encode()
    assert await world.deliver("first", body)
    (letter,) = world.publisher.dead["first"]
    assert len(json.dumps(dict(letter.headers))) < 10_000


@pytest.mark.parametrize("error", [StoreUnavailableError, WrongStorageError])
async def test_unavailable_server_or_volume_costs_no_attempt(
    world: World, error: type[Exception]
) -> None:
    world.failures["first"].extend(error() for _ in range(8))
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    done = await world.photos.get(photo.id)
    assert done.status is PhotoStatus.DONE
    assert {e.attempt for e in done.timeline if e.stage == "first"} == {1}


async def test_slow_database_is_not_a_crash_loop(world: World) -> None:
    """It records the start but responds too late, so that the message is postponed repeatedly."""
    world.failures["first"].extend(StoreUnavailableError() for _ in range(MAX_STARTS * 2))
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    assert (await world.photos.get(photo.id)).status is PhotoStatus.DONE


@pytest.mark.parametrize("error", [UnroutableError("no queue"), ValueError("no JSON")])
async def test_a_photo_that_can_never_be_forwarded_fails(error: Exception) -> None:
    world, photo = World(), make_photo()
    await world.accept(photo)

    async def refuse(*_: object, **__: object) -> None:
        raise error

    world.publisher.work = refuse
    await world.run()
    failed = await world.photos.get(photo.id)
    assert failed.status is PhotoStatus.FAILED
    assert failed.error is not None
    assert failed.error.code == "forward_failed"
    assert len(world.publisher.dead["first"]) == 1
    assert [e.type for e in world.publisher.outcomes] == [EventType.PHOTO_FAILED]


async def test_a_crash_loop_ends_before_the_delivery_limit(world: World) -> None:
    photo = make_photo()
    await world.accept(photo)
    world.publisher.queues["first"].clear()
    body = first_message(photo).encode()
    for _ in range(MAX_STARTS):
        world.injector = world.photos._injector = FaultInjector(1, after=True)
        assert not await world.deliver("first", body, redelivered=True)
    world.injector = world.photos._injector = FaultInjector()
    assert await world.deliver("first", body, redelivered=True)
    failed = await world.photos.get(photo.id)
    assert failed.error is not None
    assert failed.error.code == "crash_loop"
    frames = world.publisher.dead["first"][0].headers["x-error-frames"]
    assert frames == "pipeline.worker.consumer._begin"


@pytest.mark.parametrize(
    "body",
    [b"", b"\xff\xfe", b"[]", b'{"v":1}', b'{"v":2,"photo_id":"x"}'],
    ids=["empty", "binary", "array", "fields missing", "newer version"],
)
async def test_a_malformed_message_is_dead_lettered_with_its_reason(
    world: World, body: bytes
) -> None:
    assert await world.deliver("first", body)
    (letter,) = world.publisher.dead["first"]
    assert letter.body == body
    assert letter.headers["x-error-code"] == "malformed_message"
    assert letter.headers["x-error-message"]


async def test_a_message_in_the_wrong_queue_is_dead_lettered(world: World) -> None:
    body = first_message(make_photo(["second"])).encode()
    assert await world.deliver("first", body)
    assert "second" in world.publisher.dead["first"][0].headers["x-error-message"]


async def test_a_message_about_an_unknown_photo_is_dead_lettered(world: World) -> None:
    assert await world.deliver("first", first_message(make_photo()).encode())
    assert world.publisher.dead["first"][0].headers["x-error-code"] == "unknown_photo"
    assert world.publisher.outcomes == []


async def test_a_message_of_an_earlier_run_is_dropped(world: World) -> None:
    photo = make_photo(run=2)
    await world.accept(photo)
    world.publisher.queues.clear()
    stale = first_message(photo).model_copy(update={"run": 1})
    assert await world.deliver("first", stale.encode())
    assert (await world.photos.get(photo.id)).status is PhotoStatus.QUEUED


async def test_the_message_is_requeued_when_its_failure_cannot_be_handled(world: World) -> None:
    world.failures["first"].append(UnreadableImageError())
    photo = make_photo()
    await world.accept(photo)

    async def down(*_: object, **__: object) -> None:
        raise BlobUnavailableError("everything is down")

    world.publisher.dead_letter = down
    assert not await world.deliver("first", world.publisher.queues["first"][0])


async def test_a_photo_waits_before_a_paused_stage(world: World) -> None:
    photo = make_photo()
    await world.accept(photo)
    world.pauses.stages = frozenset({"second"})
    await world.deliver("first", world.publisher.queues["first"].popleft())
    waiting = await world.photos.get(photo.id)
    assert [waiting.stages[name].attempts for name in waiting.pipeline] == [1, 0, 0]
    assert len(world.publisher.queues["second"]) == 1
    world.pauses.stages = frozenset()
    await world.run()
    assert (await world.photos.get(photo.id)).status is PhotoStatus.DONE


@pytest.mark.parametrize("invalid", ["message", "document"])
async def test_invalid_input_is_requeued_until_it_can_be_dead_lettered(
    world: World, monkeypatch: pytest.MonkeyPatch, invalid: str
) -> None:
    photo = make_photo()
    await world.accept(photo)
    world.photos._documents[photo.id]["width"] = "wide"
    body = b"not JSON" if invalid == "message" else first_message(photo).encode()
    with monkeypatch.context() as patch:
        patch.setattr(world.publisher, "dead_letter", AsyncMock(side_effect=BrokerUnavailableError))
        assert not await world.deliver("first", body)
    assert await world.deliver("first", body)
    assert [letter.body for letter in world.publisher.dead["first"]] == [body]
