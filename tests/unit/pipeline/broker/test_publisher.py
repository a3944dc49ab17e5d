"""What is published, and the retries while RabbitMQ is unavailable."""

import asyncio
import json
from collections import deque
from dataclasses import dataclass, field
from typing import Any, cast
from unittest.mock import AsyncMock

import pytest
from aio_pika.exceptions import ChannelInvalidStateError, DeliveryError, PublishError
from pamqp.commands import Basic
from structlog.testing import capture_logs

from photo_pipeline.domain.messages.bodies import first_message
from photo_pipeline.domain.values.moderation import Flag, Gate, Moderation, Verdict
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.errors import BrokerUnavailableError, StoreUnavailableError, UnroutableError
from photo_pipeline.pipeline.broker import publisher as publishing
from photo_pipeline.pipeline.broker.connection import Link
from photo_pipeline.pipeline.broker.publisher import FIRST_PAUSE_S, MAX_RETRY_S, Publisher
from photo_pipeline.pipeline.broker.topology import Names
from support.archived import Service
from support.pipeline import TRACE, make_outcome, make_photo
from support.simulated_time import in_simulated_time

UNAVAILABLE = BrokerUnavailableError("not connected")
NACK = DeliveryError(None, Basic.Nack())


class ReturnedError(PublishError):
    """Returned by RabbitMQ; the real constructor needs the returned message."""

    def __init__(self) -> None:
        Exception.__init__(self, "no queue")


RETURNED = ReturnedError()


@dataclass
class Broker:
    """A fake link, channel and exchange. Each try raises the next of *errors*, unless None."""

    errors: deque[BaseException | None] = field(default_factory=deque)
    always_raises: BaseException | None = None
    freezes: bool = False
    at: list[float] = field(default_factory=list)
    published: list[bytes] = field(default_factory=list)
    rebuilt: int = 0
    renewed: int = 0

    async def unblocked_channel(self, timeout_s: float) -> Broker:
        self.at.append(asyncio.get_running_loop().time())
        return self

    async def get_exchange(self, name: str, *, ensure: bool) -> Broker:
        return self

    async def publish(self, message: Any, key: str, *, mandatory: bool, timeout: float) -> None:
        error = self.errors.popleft() if self.errors else self.always_raises
        if error is not None:
            raise error
        if self.freezes:
            async with asyncio.timeout(timeout):
                await asyncio.Event().wait()
        self.published.append(message.body)

    async def renew_channel(self) -> None:
        self.renewed += 1

    def rebuild(self, *, quietly: bool = False) -> None:
        self.rebuilt += 1


async def _publish(broker: Broker) -> None:
    message = first_message(make_photo())
    await Publisher(cast("Link", broker), Names()).work(message, trace=Trace(TRACE))


async def test_text_flag_is_published_with_its_kind() -> None:
    flags = (Flag(kind="text", name="phone"), Flag(kind="text", name="url", checked=False))
    moderation = Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW, flags=flags)
    event = make_outcome()
    held = event.photo.model_copy(update={"moderation": moderation})
    broker = Broker()
    publisher = Publisher(cast("Link", broker), Names())
    await publisher.outcome(event.model_copy(update={"photo": held}), trace=Trace(TRACE))
    (body,) = broker.published
    assert json.loads(body)["photo"]["moderation"]["flags"] == [
        {"kind": "text", "name": "phone", "checked": True},
        {"kind": "text", "name": "url", "checked": False},
    ]


@pytest.mark.parametrize(
    "error",
    [
        *(UNAVAILABLE, NACK, ChannelInvalidStateError(), ConnectionResetError(), TimeoutError()),
        Exception(),  # raised by aiormq when a channel ends without a reason
    ],
)
@in_simulated_time
async def test_a_message_is_sent_again_until_it_is_confirmed(error: BaseException) -> None:
    broker = Broker(deque([error, error, error]))
    await _publish(broker)
    assert (len(broker.at), len(broker.published)) == (4, 1)
    pauses = [later - earlier for earlier, later in zip(broker.at, broker.at[1:], strict=False)]
    for tries, pause in enumerate(pauses):
        assert pause >= FIRST_PAUSE_S / 2 * 2**tries


@pytest.mark.parametrize("freezes", [False, True], ids=["unavailable", "frozen"])
@in_simulated_time
async def test_publish_raises_after_the_time_limit(freezes: bool) -> None:
    broker = Broker(always_raises=None if freezes else UNAVAILABLE, freezes=freezes)
    loop = asyncio.get_running_loop()
    began = loop.time()
    with pytest.raises(BrokerUnavailableError):
        await _publish(broker)
    assert all(at - began <= MAX_RETRY_S for at in broker.at)
    assert 3 <= len(broker.at) <= MAX_RETRY_S / (FIRST_PAUSE_S / 2)
    assert broker.published == []


@in_simulated_time
async def test_second_timeout_in_a_row_leaves_the_node() -> None:
    slow, frozen = Broker(deque([TimeoutError()])), Broker(freezes=True)
    await _publish(slow)
    with pytest.raises(BrokerUnavailableError):
        await _publish(frozen)
    assert (slow.rebuilt, frozen.rebuilt) == (0, 1)


@in_simulated_time
async def test_refusals_are_logged_once_and_keep_the_connection() -> None:
    broker = Broker(deque([NACK, NACK]))
    with capture_logs() as lines:
        await _publish(broker)
    assert [line["event"] for line in lines] == ["broker.message_refused"]
    assert (broker.renewed, broker.rebuilt) == (2, 0)


@in_simulated_time
async def test_lasting_refusals_leave_the_node(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(publishing, "MAX_REFUSAL_S", 0)
    broker = Broker(deque([NACK, NACK]))
    await _publish(broker)
    assert broker.rebuilt == 1


@in_simulated_time
async def test_an_unroutable_message_is_tried_once_more_on_a_new_connection() -> None:
    gone, recovered = Broker(always_raises=RETURNED), Broker(deque([RETURNED]))
    with pytest.raises(UnroutableError):
        await _publish(gone)
    await _publish(recovered)
    for broker in (gone, recovered):
        assert (broker.rebuilt, len(broker.at)) == (1, 2)


@in_simulated_time
async def test_unconfirmed_publishes_are_limited() -> None:
    """A slow RabbitMQ would confirm too late, and get most of them several times."""

    class Slow(Broker):
        waiting = peak = 0

        async def publish(self, message: Any, key: str, **options: Any) -> None:
            self.waiting += 1
            self.peak = max(self.peak, self.waiting)
            await asyncio.sleep(0)
            self.waiting -= 1
            await super().publish(message, key, **options)

    broker, message = Slow(), first_message(make_photo())
    publisher = Publisher(cast("Link", broker), Names())
    await asyncio.gather(*(publisher.work(message, trace=Trace(TRACE)) for _ in range(300)))
    assert (broker.peak, len(broker.published)) == (publishing.MAX_UNCONFIRMED, 300)


@in_simulated_time
async def test_a_cancelled_publish_is_not_tried_again() -> None:
    broker = Broker(always_raises=UNAVAILABLE)
    publishing_ = asyncio.create_task(_publish(broker))
    await asyncio.sleep(0)
    publishing_.cancel()
    with pytest.raises(asyncio.CancelledError):
        await publishing_
    assert len(broker.at) == 1


async def test_refused_event_is_published_once_and_succeeds_only_if_it_is_kept() -> None:
    photo, event = await Service().finish()
    broker = Broker(always_raises=NACK)
    publisher = Publisher(cast("Link", broker), Names())
    keep = AsyncMock(side_effect=[None, StoreUnavailableError()])
    publisher.on_refused_event(keep)
    await publisher.outcome(event, trace=photo.trace)
    keep.assert_awaited_once_with(event)
    assert len(broker.at) == 1
    with pytest.raises(StoreUnavailableError):
        await publisher.outcome(event, trace=photo.trace)
