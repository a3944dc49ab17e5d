"""The consumer of outcome events, and the monitor subscriber."""

import asyncio
import time
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import Any

import pytest
import structlog
from prometheus_client import generate_latest

from photo_pipeline import clock
from photo_pipeline.domain.messages.bodies import OutcomeEvent, deletion_event
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.changes import photo_deleted
from photo_pipeline.domain.values.status import REPORT_EVENTS, EventType
from photo_pipeline.errors import BlobUnavailableError, MissingBlobError, WebhookFailedError
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.subscribers import ALL_EVENTS, DEFAULT_EVENTS, load
from photo_pipeline.pipeline.worker.events.failures import EventFailures
from photo_pipeline.pipeline.worker.events.subscriber import SubscriberConsumer
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings import read_settings
from support.pipeline import TRACE, make_outcome, make_photo
from support.subscribers import make_tools

KEY = "processed_images.test"


@dataclass
class Sent:
    """Records what a subscriber publishes about events that it cannot handle."""

    repeats: list[Mapping[str, Any]] = field(default_factory=list)
    dead: list[Mapping[str, Any]] = field(default_factory=list)

    async def resend(self, body: bytes, **details: Any) -> None:
        self.repeats.append({"body": body, **details})

    async def dead_letter(self, body: bytes, **details: Any) -> None:
        self.dead.append({"body": body, **details})


@dataclass
class Recipient:
    """A handler that raises *failures* first, then records events."""

    failures: list[Exception] = field(default_factory=list)
    handled: list[OutcomeEvent] = field(default_factory=list)

    async def __call__(self, event: OutcomeEvent) -> None:
        if self.failures:
            raise self.failures.pop(0)
        self.handled.append(event)


def _delivery(body: bytes, attempt: object = None, **more: Any) -> Delivery:
    headers = {"traceparent": TRACE} | ({} if attempt is None else {"x-attempt": attempt})
    headers |= more.get("headers", {})
    return Delivery(
        body=body, headers=headers, message_id="m", correlation_id="p", redelivered=False
    )


@pytest.fixture
def sent() -> Sent:
    return Sent()


@pytest.fixture
def recipient() -> Recipient:
    return Recipient()


@pytest.fixture
def consumer(sent: Sent, recipient: Recipient) -> SubscriberConsumer:
    return SubscriberConsumer(
        name="test",
        handle=recipient,
        failures=EventFailures(
            key=KEY,
            publisher=sent,
            worker="worker-1",
            retry_delays_s=(1.0, 2.0),
            queue_delays_s=(1.0, 2.0, 30.0, 600.0),
        ),
        metrics=Metrics(),
    )


async def test_a_repeated_event_is_handled_once(
    consumer: SubscriberConsumer, recipient: Recipient
) -> None:
    event = make_outcome()
    for _ in range(3):
        assert await consumer(_delivery(event.encode())) is Settlement.ACK
    assert recipient.handled == [event]


async def test_copies_that_arrive_together_are_handled_once(
    consumer: SubscriberConsumer, recipient: Recipient
) -> None:
    """They are there after a lost confirm; the second may only count if the first has failed."""
    may_end = asyncio.Event()
    recipient.failures.append(BlobUnavailableError())
    started = []

    async def slow(event: OutcomeEvent) -> None:
        started.append(event)
        await may_end.wait()
        await recipient(event)

    consumer = replace(consumer, handle=slow)
    event = make_outcome()
    copies = [asyncio.create_task(consumer(_delivery(event.encode()))) for _ in range(3)]
    while not started:
        await asyncio.sleep(0)
    may_end.set()
    assert await asyncio.gather(*copies) == [Settlement.ACK] * 3
    assert len(started) == 2
    assert recipient.handled == [event]


@pytest.mark.parametrize("events", [DEFAULT_EVENTS, ALL_EVENTS])
async def test_subscriber_gets_only_its_event_types(
    consumer: SubscriberConsumer, recipient: Recipient, events: frozenset[EventType]
) -> None:
    photo = make_photo()
    deleted = photo.model_copy(
        update={"timeline": (*photo.timeline, photo_deleted(photo, at=utc_now()).entry)}
    )
    event = deletion_event(deleted)
    assert event.type is EventType.PHOTO_DELETED
    consumer = replace(consumer, events=events)
    assert await consumer(_delivery(event.encode())) is Settlement.ACK
    assert recipient.handled == ([event] if events is ALL_EVENTS else [])


def test_only_subscribers_that_ask_get_deletions() -> None:
    unmonitored = {EventType.PHOTO_DELETED, EventType.PHOTO_RESTORED, *REPORT_EVENTS}
    archived = ALL_EVENTS - {
        EventType.PHOTO_EDITED,
        EventType.PHOTO_HIDDEN,
        EventType.PHOTO_UNHIDDEN,
    }
    monitored = archived - unmonitored
    expected = {"notify": ALL_EVENTS, "archive": archived, "monitor": monitored}
    assert {name: load(name).events for name in expected} == expected


async def test_a_failed_event_is_retried_for_this_subscriber_alone(
    consumer: SubscriberConsumer, recipient: Recipient, sent: Sent
) -> None:
    recipient.failures.append(BlobUnavailableError())
    event = make_outcome()
    assert await consumer(_delivery(event.encode())) is Settlement.ACK
    (repeat,) = sent.repeats
    assert (repeat["key"], repeat["delay_s"]) == (KEY, 1.0)
    assert repeat["headers"] == {"x-attempt": 2, "traceparent": TRACE}
    assert await consumer(_delivery(repeat["body"], attempt=2)) is Settlement.ACK
    assert recipient.handled == [event]


@pytest.mark.parametrize(
    ("error", "attempt"), [(MissingBlobError(), None), (BlobUnavailableError(), 3)]
)
async def test_an_event_that_cannot_be_handled_becomes_a_dead_letter(
    consumer: SubscriberConsumer,
    recipient: Recipient,
    sent: Sent,
    error: Exception,
    attempt: int | None,
) -> None:
    recipient.failures.append(error)
    assert await consumer(_delivery(make_outcome().encode(), attempt)) is Settlement.ACK
    assert sent.dead[0]["key"] == KEY
    assert sent.dead[0]["headers"]["x-error-code"]


@pytest.mark.parametrize("attempt", [None, "many", -1])
async def test_an_invalid_event_becomes_a_dead_letter(
    consumer: SubscriberConsumer, sent: Sent, attempt: object
) -> None:
    assert await consumer(_delivery(b"junk", attempt)) is Settlement.ACK
    assert sent.dead[0]["headers"]["x-error-code"] == "malformed_message"


def _again(repeat: Mapping[str, Any]) -> Delivery:
    """Return the delivery of a message that the consumer has published."""
    return replace(
        _delivery(repeat["body"], headers=repeat["headers"]), message_id=repeat["message_id"]
    )


async def test_each_receiver_has_its_own_retries_and_dead_letters(
    consumer: SubscriberConsumer, sent: Sent
) -> None:
    flaky, closed = Recipient([BlobUnavailableError()] * 2), Recipient([MissingBlobError()])
    event = make_outcome()
    first = replace(consumer, receiver="flaky", handle=flaky)
    for each in (first, replace(consumer, receiver="closed", handle=closed)):
        assert await each(_delivery(event.encode())) is Settlement.ACK
    (repeat,), (dead,) = sent.repeats, sent.dead
    assert (repeat["headers"]["x-receiver"], repeat["message_id"]) == ("flaky", "m:flaky")
    assert (dead["headers"]["x-receiver"], dead["message_id"]) == ("closed", "m:closed")
    await first(_again(repeat))
    assert (sent.repeats[-1]["delay_s"], sent.repeats[-1]["message_id"]) == (2.0, "m:flaky")
    await first(_again(sent.repeats[-1]))
    assert flaky.handled == [event]


async def test_a_receiver_that_replaces_another_gets_its_events(
    consumer: SubscriberConsumer, sent: Sent
) -> None:
    event, new = make_outcome(), Recipient()
    old = Recipient([BlobUnavailableError(), WebhookFailedError(wait_s=60)])
    before = replace(consumer, receiver="old", handle=old)
    after = replace(consumer, receiver="new", handle=new)
    await before(_delivery(event.encode()))
    await after(_again(sent.repeats[0]))
    assert new.handled == [event]

    await before(_delivery(make_outcome().encode()))
    await after(_again(sent.repeats[-1]))
    assert len(sent.repeats) == 3, "the event waits further, once"


async def test_a_receiver_can_ask_for_a_longer_delay(
    consumer: SubscriberConsumer,
    recipient: Recipient,
    sent: Sent,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    now = 1_000_000.0
    monkeypatch.setattr(clock, "unix_time", lambda: now)
    recipient.failures += [WebhookFailedError("later", wait_s=662)]
    event = make_outcome()
    await consumer(_delivery(event.encode()))
    waited = []
    while not recipient.handled:
        assert len(sent.repeats) == len(waited) + 1
        repeat = sent.repeats[-1]
        assert repeat["headers"]["x-attempt"] == 2
        waited.append(repeat["delay_s"])
        now += repeat["delay_s"]
        await consumer(_again(repeat))
    assert waited == [600, 30, 30, 2]  # only the delays that have a queue

    recipient.failures += [WebhookFailedError("soon", wait_s=0.5)]
    await consumer(_delivery(make_outcome().encode()))
    assert sent.repeats[-1]["delay_s"] == 1.0
    assert "x-not-before" not in sent.repeats[-1]["headers"]


async def test_no_receiver_can_ask_for_more_than_a_day(
    consumer: SubscriberConsumer, recipient: Recipient, sent: Sent
) -> None:
    recipient.failures += [WebhookFailedError("later", wait_s=1e9)]
    await consumer(_delivery(make_outcome().encode()))
    assert sent.repeats[0]["headers"]["x-not-before"] <= time.time() + 86_401


@pytest.mark.parametrize("ahead_s", [0, 120])
async def test_the_monitor_logs_one_line_and_counts(ahead_s: int) -> None:
    metrics = Metrics()
    event = make_outcome()
    # The clock of the API may be ahead of the worker's.
    event = event.model_copy(update={"at": event.at - timedelta(seconds=ahead_s)})
    tools = make_tools(read_settings({}), metrics=metrics)
    async with load("monitor").open(tools) as handle:
        with structlog.testing.capture_logs() as lines:
            await handle(event)
    (line,) = lines
    assert line["event"] == "outcome.told"
    assert line["event_id"] == event.event_id
    counted = generate_latest(metrics.registry).decode()
    assert 'photo_outcomes_total{status="done"} 1.0' in counted
    assert 'photo_outcome_seconds_sum{status="done"} -' not in counted, "a counter never falls"


async def test_event_of_a_newer_release_is_no_dead_letter(
    consumer: SubscriberConsumer, recipient: Recipient, sent: Sent
) -> None:
    body = make_outcome().encode().replace(b"photo.queued", b"photo.new")
    await consumer(_delivery(body.replace(b"photo.done", b"photo.new")))
    assert not recipient.handled
    await consumer(_delivery(body))
    assert [event.photo.timeline[0].type for event in recipient.handled] == ["photo.new"]
    assert (sent.dead, sent.repeats) == ([], [])
