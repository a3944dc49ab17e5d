"""Deliveries in progress are retried in place, and settled at most once."""

import asyncio
from dataclasses import dataclass, field
from types import SimpleNamespace

import pytest
import structlog
from aio_pika import IncomingMessage
from aiormq import spec
from aiormq.abc import ContentHeader, DeliveredMessage

from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.pipeline.broker import deliveries
from photo_pipeline.pipeline.broker.deliveries import (
    ConsumerLimits,
    Delivery,
    Handler,
    InFlight,
    Settlement,
)
from support.pipeline import TRACE
from support.waiting import DEADLINE_S, until


@dataclass
class Channel:
    """Records how messages are settled."""

    is_closed: bool = False
    settled: list[str] = field(default_factory=list)
    connection = SimpleNamespace(basic_nack=True)

    async def basic_ack(self, **_: object) -> None:
        self.settled.append("ack")

    async def basic_nack(self, *, requeue: bool, **_: object) -> None:
        self.settled.append("requeue" if requeue else "drop")

    def message(self, **headers: str) -> IncomingMessage:
        deliver = spec.Basic.Deliver("consumer", 1, redelivered=True, exchange="", routing_key="a")
        header = ContentHeader(properties=spec.Basic.Properties(headers=headers))
        return IncomingMessage(DeliveredMessage(deliver, header, b"body", self))


@pytest.fixture
def channel(monkeypatch: pytest.MonkeyPatch) -> Channel:
    monkeypatch.setattr(deliveries, "FIRST_PAUSE_S", 0.001)
    return Channel()


def _in_flight(handler: Handler, handling_s: float = DEADLINE_S, grace_s: float = 0) -> InFlight:
    return InFlight(handler, ConsumerLimits(prefetch=1, handling_s=handling_s, grace_s=grace_s))


async def _deliver(in_flight: InFlight, channel: Channel, **headers: str) -> None:
    def idle() -> bool:
        return len(in_flight) == 0

    await in_flight.on_message(channel.message(**headers))
    await until(idle, interval_s=0.001)


async def _hang(_: Delivery) -> Settlement:
    return await asyncio.Future()


async def test_retry_in_place_is_not_a_redelivery(channel: Channel) -> None:
    redelivered = []

    async def handle(delivery: Delivery) -> Settlement:
        redelivered.append(delivery.redelivered)
        if len(redelivered) == 1:
            raise RuntimeError
        return Settlement.ACK if len(redelivered) == 3 else Settlement.REQUEUE

    await _deliver(_in_flight(handle), channel)
    assert redelivered == [True, False, False]
    assert channel.settled == ["ack"]


async def test_log_of_a_delivery_has_its_trace_id(channel: Channel) -> None:
    async def handle(delivery: Delivery) -> Settlement:
        if delivery.redelivered:
            raise RuntimeError
        structlog.get_logger().info("handled")
        return Settlement.ACK

    with structlog.testing.capture_logs([structlog.contextvars.merge_contextvars]) as logs:
        await _deliver(_in_flight(handle), channel, traceparent=TRACE)
    trace_ids = {line["event"]: line.get("trace_id") for line in logs}
    assert trace_ids == dict.fromkeys(["delivery.handler_failed", "handled"], Trace(TRACE).trace_id)


async def test_hanging_handler_is_cancelled_and_its_message_requeued(channel: Channel) -> None:
    await _deliver(_in_flight(_hang, handling_s=0.01), channel)
    assert channel.settled == ["requeue"]


@pytest.mark.parametrize("settlement", Settlement)
async def test_closed_channel_ends_the_retries(channel: Channel, settlement: Settlement) -> None:
    calls = []

    async def handle(delivery: Delivery) -> Settlement:
        calls.append(delivery)
        channel.is_closed = True
        return settlement

    with structlog.testing.capture_logs() as logs:
        await _deliver(_in_flight(handle), channel)
    assert (len(calls), channel.settled) == (1, [])
    assert [(e["event"], e["settlement"]) for e in logs] == [("delivery.stale", settlement.name)]


async def test_message_of_a_closed_channel_is_left_to_rabbitmq(channel: Channel) -> None:
    channel.is_closed = True
    with structlog.testing.capture_logs() as logs:
        await _deliver(_in_flight(_hang), channel)
    assert channel.settled == []
    assert [entry["event"] for entry in logs] == ["delivery.stale"]


async def test_drain_requeues_a_delivery_that_awaits_its_retry(channel: Channel) -> None:
    async def handle(_: Delivery) -> Settlement:
        return Settlement.REQUEUE

    in_flight = _in_flight(handle, grace_s=DEADLINE_S)
    await in_flight.on_message(channel.message())
    await in_flight.drain()
    assert channel.settled == ["requeue"]


async def test_drain_cancels_late_deliveries_without_settling_them(channel: Channel) -> None:
    in_flight = _in_flight(_hang)
    await in_flight.on_message(channel.message())
    with structlog.testing.capture_logs() as logs:
        await in_flight.drain()
    assert (len(in_flight), channel.settled) == (0, [])
    assert [(e["event"], e["deliveries"]) for e in logs] == [("drain.incomplete", 1)]


async def test_no_delivery_starts_after_the_drain(channel: Channel) -> None:
    in_flight = _in_flight(_hang)
    await in_flight.drain()
    await in_flight.on_message(channel.message())
    assert (len(in_flight), channel.settled) == (0, [])
