"""Records of dead letters, and dry runs, with fake servers."""

from collections.abc import Collection
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from photo_pipeline.domain.messages.bodies import TrialAnswer, TrialMessage, first_message
from photo_pipeline.domain.messages.dead_letters.records import CaseState, DeadLetterRecord
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.errors import StoreUnavailableError, UnreadableImageError
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.worker.dry_run import DryRuns
from photo_pipeline.reconcile.dead_letters import DeadLetterRecorder
from photo_pipeline.runtime.metrics import Metrics
from support.fakes.dead_letters import FakeDeadLetters, died
from support.fakes.publisher import DeadLetter
from support.pipeline import TRACE, World, make_photo
from support.waiting import until_next_millisecond


@pytest.fixture
def store() -> FakeDeadLetters:
    return FakeDeadLetters()


@pytest.fixture
def removed() -> list[str]:
    """The ids of the dead letters that were removed from RabbitMQ."""
    return []


@pytest.fixture
def recorder(world: World, store: FakeDeadLetters, removed: list[str]) -> DeadLetterRecorder:
    async def remove(_: str, ids: Collection[str]) -> int:
        removed.extend(ids)
        return len(ids)

    return DeadLetterRecorder(
        dead_letters=store,
        photos=world.photos,
        remove_dead_messages=remove,
        metrics=Metrics(),
    )


def _copy(body: bytes, headers: dict[str, Any] | None = None, **more: Any) -> Delivery:
    return Delivery(
        body=body,
        headers=died() if headers is None else headers,
        message_id="m",
        correlation_id=None,
        redelivered=False,
        routing_key="first",
        **more,
    )


def _letter(letter: DeadLetter) -> Delivery:
    return Delivery(
        body=letter.body,
        headers=dict(letter.headers),
        message_id=letter.message_id,
        correlation_id=None,
        redelivered=False,
        routing_key="first",
    )


async def _failed(world: World, *errors: Exception) -> list[Photo]:
    photos = [make_photo() for _ in errors]
    for photo, error in zip(photos, errors, strict=True):
        world.failures["first"].append(error)
        await world.accept(photo)
        await world.run()
    return photos


async def test_a_dead_letter_becomes_a_record(
    world: World, store: FakeDeadLetters, recorder: DeadLetterRecorder
) -> None:
    errors = [UnreadableImageError(f"photo {n}") for n in range(3)]
    photos = await _failed(world, *errors)
    for letter in world.publisher.dead["first"]:
        assert await recorder(_letter(letter)) is Settlement.ACK
    records = {record.photo_id: record for record in store.records.values()}
    assert set(records) == {photo.id for photo in photos}
    assert len({record.fingerprint for record in records.values()}) == 1
    for record in records.values():
        assert (record.worker, record.attempts, record.error.code) == (
            "worker-1",
            1,
            "unreadable_image",
        )
        assert record.photo is not None
        assert record.photo.status is PhotoStatus.FAILED


@pytest.mark.parametrize("order", [(0, 1), (1, 0), (0, 1, 0)])
async def test_a_photo_has_one_open_record_for_a_stage(
    world: World,
    store: FakeDeadLetters,
    recorder: DeadLetterRecorder,
    removed: list[str],
    order: tuple[int, ...],
) -> None:
    """Whatever the order in which RabbitMQ delivers the copies."""
    other, photo = await _failed(world, UnreadableImageError("a"), UnreadableImageError("b"))
    world.failures["first"].append(UnreadableImageError("c"))
    await until_next_millisecond()
    await world.reprocess(photo.id)
    await world.run()
    not_mine, *letters = world.publisher.dead["first"]
    for index in (0, *(1 + index for index in order)):
        await recorder(_letter([not_mine, *letters][index]))
    records = {record.error.message: record for record in store.records.values()}
    assert {text: record.state for text, record in records.items()} == {
        "a": CaseState.OPEN,
        "b": CaseState.REPLAYED,
        "c": CaseState.OPEN,
    }
    assert [entry.run for entry in records["b"].history] == [2]
    assert removed == [records["b"].id]
    assert records["a"].photo_id == other.id


async def test_a_subscriber_may_fail_at_several_events_of_a_photo(
    world: World, store: FakeDeadLetters, recorder: DeadLetterRecorder
) -> None:
    photo = make_photo()
    await world.accept(photo)
    for message_id in ("one", "two"):
        body = first_message(photo).encode()
        key = "processed_images.notify"
        await recorder(replace(_copy(body), message_id=message_id, routing_key=key))
    assert {record.state for record in store.records.values()} == {CaseState.OPEN}
    assert len(store.records) == 2


async def test_a_repeated_copy_changes_nothing(
    world: World, store: FakeDeadLetters, recorder: DeadLetterRecorder
) -> None:
    delivery = _copy(first_message(make_photo()).encode())
    assert await recorder(delivery) is Settlement.ACK
    before: list[DeadLetterRecord] = [*store.records.values()]
    assert await recorder(delivery) is Settlement.ACK
    assert [*store.records.values()] == before


@pytest.mark.parametrize("body", [b"", b"\xff", b"[]", b'{"photo_id": "nobody"}'])
async def test_any_message_gets_a_record(
    store: FakeDeadLetters, recorder: DeadLetterRecorder, body: bytes
) -> None:
    assert await recorder(_copy(body, {})) is Settlement.ACK
    (record,) = store.records.values()
    assert (record.message.body, record.photo) == (body, None)


async def test_an_outage_requeues_the_copy_and_a_bug_does_not_block_the_queue(
    world: World,
    store: FakeDeadLetters,
    recorder: DeadLetterRecorder,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for error, verdict in (
        (StoreUnavailableError(), Settlement.REQUEUE),
        (ValueError("of our own"), Settlement.ACK),
    ):

        async def fail(_: DeadLetterRecord, error: Exception = error) -> bool:
            raise error

        monkeypatch.setattr(store, "file", fail)
        assert await recorder(_copy(b"x")) is verdict


class Replies:
    """Records the responses to dry runs."""

    def __init__(self) -> None:
        self.responses: list[TrialAnswer] = []

    async def reply(self, response: TrialAnswer, *, to: str, trace: Trace) -> None:
        assert to == "asker"
        self.responses.append(response)


def _dry_run_message(photo: Photo, seconds: float = 60) -> TrialMessage:
    return TrialMessage(
        photo_id=photo.id, stage="first", answer_before=utc_now() + timedelta(seconds=seconds)
    )


def _request(message: TrialMessage, *, redelivered: bool = False) -> Delivery:
    return Delivery(
        body=message.encode(),
        headers={"traceparent": TRACE},
        message_id="m",
        correlation_id=None,
        redelivered=redelivered,
        reply_to="asker",
    )


def _dry_runs(world: World, replies: Replies) -> DryRuns:
    world.publisher.reply = replies.reply
    return DryRuns(world.consumer("first"))


async def test_a_dry_run_returns_its_result_and_changes_nothing(world: World) -> None:
    replies = Replies()
    dry_runs = _dry_runs(world, replies)
    (photo,) = await _failed(world, UnreadableImageError("bad"))
    before, blobs = await world.photos.get(photo.id), dict(world.blobs.data)
    world.failures["first"].append(UnreadableImageError("still bad"))
    for _ in range(2):
        assert await dry_runs(_request(_dry_run_message(photo))) is Settlement.ACK
    failed, succeeded = replies.responses
    assert failed.error is not None
    assert (failed.error.code, failed.error.type) == ("unreadable_image", "UnreadableImageError")
    assert (succeeded.error, succeeded.worker, succeeded.stage) == (None, "worker-1", "first")
    assert await world.photos.get(photo.id) == before
    assert world.blobs.data == blobs
    assert len(world.publisher.dead["first"]) == 1


async def test_a_dry_run_has_the_fingerprint_of_the_record(
    world: World, store: FakeDeadLetters, recorder: DeadLetterRecorder
) -> None:
    replies = Replies()
    photo = make_photo()
    await world.accept(photo)
    world.erase(photo.id)
    await world.run()
    await recorder(_letter(world.publisher.dead["first"][0]))
    (record,) = store.records.values()
    assert record.error.code == "missing_blob"
    await _dry_runs(world, replies)(_request(_dry_run_message(photo)))
    (response,) = replies.responses
    assert response.error is not None
    assert response.error.fingerprint == record.fingerprint


async def test_a_dry_run_of_an_unknown_photo_returns_an_error(world: World) -> None:
    replies = Replies()
    await _dry_runs(world, replies)(_request(_dry_run_message(make_photo())))
    assert replies.responses[0].error is not None
    assert replies.responses[0].error.code == "unknown_photo"


async def test_dry_run_tolerates_a_slow_api_clock(world: World) -> None:
    replies = Replies()
    photo = make_photo()
    await world.accept(photo)
    await _dry_runs(world, replies)(_request(_dry_run_message(photo, -120)))
    assert len(replies.responses) == 1


async def test_a_dry_run_that_is_late_or_was_redelivered_is_dropped(world: World) -> None:
    replies = Replies()
    dry_runs = _dry_runs(world, replies)
    photo = make_photo()
    await world.accept(photo)
    assert await dry_runs(_request(_dry_run_message(photo, -301))) is Settlement.ACK
    assert await dry_runs(_request(_dry_run_message(photo), redelivered=True)) is Settlement.ACK
    assert (replies.responses, world.executor.runs["first"]) == ([], 0)


async def test_other_messages_are_processed_as_usual(world: World) -> None:
    replies = Replies()
    dry_runs = _dry_runs(world, replies)
    photo = make_photo()
    await world.accept(photo)
    body = world.publisher.queues["first"].popleft()
    for reply_to in (None, "somebody"):  # a work message with reply_to is no dry run
        delivery = _copy(body, {"traceparent": TRACE}, reply_to=reply_to)
        assert await dry_runs(delivery) is Settlement.ACK
    assert world.executor.runs["first"] == 1
    assert replies.responses == []
