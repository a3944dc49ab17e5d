"""Every kind of consumer loss, on a real RabbitMQ."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from typing import Any

import aio_pika
import pytest
from aio_pika.abc import AbstractChannel

from photo_pipeline.domain.messages.bodies import first_message, latest_event
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.errors import BrokerUnavailableError, ConsumerStuckError
from photo_pipeline.pipeline.broker import consumer as broker_consumer
from photo_pipeline.pipeline.broker import deliveries, publisher, watchdog
from photo_pipeline.pipeline.broker.consumer import Consumer
from photo_pipeline.pipeline.broker.deliveries import Delivery, InFlight, Settlement
from photo_pipeline.pipeline.broker.listener import listening
from photo_pipeline.pipeline.broker.topology import declare
from photo_pipeline.runtime.settings import Settings
from support.pipeline import TRACE, make_photo
from support.servers.rabbitmq import (
    STAGES,
    Broker,
    consuming_first,
    evaluate,
    is_up,
    memory_alarm,
    open_broker,
)
from support.waiting import until

CHECK_INTERVAL_S = 0.1


@pytest.fixture
async def broker(settings: Settings, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Broker]:
    monkeypatch.setattr(watchdog, "CHECK_INTERVAL_S", CHECK_INTERVAL_S)
    monkeypatch.setattr(broker_consumer, "CHECK_INTERVAL_S", CHECK_INTERVAL_S)
    monkeypatch.setattr(deliveries, "FIRST_PAUSE_S", 0.05)
    async with open_broker(settings) as broker:
        yield broker


async def _send(broker: Broker, count: int = 1) -> None:
    for _ in range(count):
        await broker.publisher.work(first_message(make_photo(STAGES)), trace=Trace(TRACE))


def _seen(broker: Broker, count: int) -> bool:
    return len(broker.seen) >= count


def _is_down(consumer: Consumer) -> Callable[[], Awaitable[bool]]:
    up = is_up(consumer)

    async def asked() -> bool:
        return not await up()

    return asked


async def _consumers(broker: Broker, queue: str) -> int:
    """Use another connection, because the counts of the consumer's own are under test."""
    async with await aio_pika.connect(broker.url) as connection:
        channel = await connection.channel()
        declared = await channel.declare_queue(queue, passive=True)
        return declared.declaration_result.consumer_count or 0


def _channel_and_tag(consumer: Consumer) -> tuple[AbstractChannel, str]:
    ((channel, tag),) = consumer._tags.items()
    return channel, tag


@pytest.mark.parametrize("redeclared", ["at once", "later"])
async def test_consumer_recovers_after_others_recreate_its_queue(
    broker: Broker, redeclared: str
) -> None:
    """After a quick recreation, RabbitMQ 3.10 may send no cancel and still count the consumer."""
    async with consuming_first(broker, broker.collect) as consumer:
        await until(is_up(consumer))
        channel, _ = _channel_and_tag(consumer)
        await broker.channel.queue_delete(f"{broker.names.prefix}first")
        if redeclared == "later":
            await until(_is_down(consumer), interval_s=0.005)
        await declare(broker.channel, broker.topology)
        await _send(broker, 2)
        await until(partial(_seen, broker, 2))
        assert channel.is_closed
        await until(is_up(consumer))
    assert len({delivery.body for delivery in broker.seen}) == 2


async def test_idle_consumer_resubscribes_periodically(
    broker: Broker, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two messages are lost on their way to the consumer; none waits in the queue."""
    monkeypatch.setattr(watchdog, "MAX_IDLE_S", 0.5)
    async with consuming_first(broker, broker.collect, prefetch=3) as consumer:
        await until(is_up(consumer))
        channel, tag = _channel_and_tag(consumer)
        _deafen(await channel.get_underlay_channel(), tag)
        await _send(broker, 2)
        await until(partial(_seen, broker, 2))


async def test_channel_reopens_after_consumer_timeout(
    broker: Broker, servers: EmbeddedServers
) -> None:
    """The handler hangs at first, so RabbitMQ's consumer_timeout closes the channel."""
    hung = asyncio.Event()

    async def handler(delivery: Delivery) -> Settlement:
        broker.seen.append(delivery)
        if len(broker.seen) == 1:
            await hung.wait()
        return Settlement.ACK

    await _set_env(servers, consumer_timeout="1000", channel_tick_interval="200")
    try:
        async with consuming_first(broker, handler) as consumer:
            await until(is_up(consumer))
            await _send(broker)
            await until(partial(_seen, broker, 1))
            await until(_is_down(consumer), interval_s=0.005)
            await until(partial(_seen, broker, 2))
            await until(is_up(consumer))
            hung.set()
        assert broker.seen[1].redelivered
        assert await broker.bodies("first") == []
    finally:
        await _set_env(servers, consumer_timeout="1800000", channel_tick_interval="60000")


async def _set_env(servers: EmbeddedServers, **values: str) -> None:
    sets = [f"application:set_env(rabbit, {name}, {value})" for name, value in values.items()]
    await evaluate(servers, ", ".join(sets))


async def test_held_delivery_is_settled_before_consumer_timeout(
    broker: Broker, servers: EmbeddedServers
) -> None:
    """The consumer requeues in time, whether the handler hangs or is blocked by an outage."""

    async def hang(delivery: Delivery) -> Settlement:
        broker.seen.append(delivery)
        await asyncio.Event().wait()
        return Settlement.ACK

    await _set_env(servers, consumer_timeout="3000", channel_tick_interval="200")
    try:
        async with consuming_first(broker, hang, handling_s=1) as consumer:
            await until(is_up(consumer))
            channel, tag = _channel_and_tag(consumer)
            await _send(broker)
            await until(partial(_seen, broker, 5))
            assert not channel.is_closed
            assert _channel_and_tag(consumer) == (channel, tag), "the broker has ended the consumer"
        # Since RabbitMQ 4.3, x-delivery-count leaves out a nack. Every version sets this flag.
        assert any(delivery.redelivered for delivery in broker.seen)
    finally:
        await _set_env(servers, consumer_timeout="1800000", channel_tick_interval="60000")


async def test_silently_lost_consumer_is_rebuilt(broker: Broker) -> None:
    queue = f"{broker.names.prefix}first"
    async with consuming_first(broker, broker.collect) as consumer:
        await until(is_up(consumer))
        channel, tag = _channel_and_tag(consumer)
        await (await channel.get_underlay_channel()).basic_cancel(tag)
        assert await _consumers(broker, queue) == 0
        assert not channel.is_closed
        await _send(broker)
        await until(partial(_seen, broker, 1))


def _deafen(channel: Any, tag: str) -> None:
    """Let deliveries arrive without calling their callback."""

    async def swallow(_: object) -> None:
        return None

    channel.consumers[tag] = swallow


async def test_a_consumer_whose_callback_no_longer_runs_is_rebuilt(broker: Broker) -> None:
    async with consuming_first(broker, broker.collect) as consumer:
        await until(is_up(consumer))
        channel, tag = _channel_and_tag(consumer)
        _deafen(await channel.get_underlay_channel(), tag)
        await _send(broker, 3)
        await until(partial(_seen, broker, 3))
    assert len({delivery.body for delivery in broker.seen}) == 3


async def test_unrecoverable_consumer_ends_its_process(
    broker: Broker, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watchdog, "MAX_REBUILDS", 1)

    async def swallow(*_: object) -> None:
        return None

    monkeypatch.setattr(InFlight, "on_message", swallow)
    await _send(broker, 3)
    with pytest.raises(ConsumerStuckError, match="messages are waiting but none arrives"):
        async with consuming_first(broker, broker.collect), asyncio.timeout(60):
            await asyncio.Event().wait()


async def test_silently_lost_listener_recovers(broker: Broker) -> None:
    bodies: list[bytes] = []
    async with listening(
        broker.url, broker.names.status, bodies.append, name="test", topology=broker.topology
    ) as link:
        await until(is_up(link))
        channel = await link.channel(0)
        underlay = await channel.get_underlay_channel()
        (tag,) = underlay.consumers
        await underlay.basic_cancel(tag)

        async def received() -> bool:
            await broker.publisher.status(latest_event(make_photo()), trace=Trace(TRACE))
            return bool(bodies)

        await until(received)
        assert channel.is_closed, "it never went deaf"


@asynccontextmanager
async def _alarm_with_short_timeouts(servers: EmbeddedServers) -> AsyncIterator[None]:
    """Shorten the timeouts only during the alarm, because a healthy publish may exceed them."""
    async with memory_alarm(servers):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(publisher, "MAX_RETRY_S", 0.2)
            patch.setattr(publisher, "CONFIRM_TIMEOUT_S", 0.3)
            patch.setattr(broker_consumer, "PAUSE_AFTER_S", 0.3)
            yield


async def test_long_alarm_does_not_exhaust_the_delivery_limit(
    broker: Broker, servers: EmbeddedServers
) -> None:
    """The test scales an alarm of hours down to seconds."""
    queue = f"{broker.names.prefix}first"

    async def forward(delivery: Delivery) -> Settlement:
        broker.seen.append(delivery)
        message = first_message(make_photo(STAGES)).model_copy(update={"stage": "second"})
        try:
            await broker.publisher.work(message, trace=Trace(TRACE))
        except BrokerUnavailableError:
            return Settlement.REQUEUE
        return Settlement.ACK

    async def given_back_and_left() -> bool:
        declared = (await broker.channel.declare_queue(queue, passive=True)).declaration_result
        return (declared.message_count, declared.consumer_count) == (1, 0)

    await _send(broker)
    async with AsyncExitStack() as stack:
        # The alarm comes first, because raising it may take longer than a delivery may.
        async with _alarm_with_short_timeouts(servers):
            consumer = await stack.enter_async_context(
                consuming_first(broker, forward, handling_s=3)
            )
            await until(partial(_seen, broker, 1))
            await until(given_back_and_left)
            assert not await is_up(consumer)(), "ready although it takes nothing"
            tries = len(broker.seen)
            loop = asyncio.get_running_loop()
            end = loop.time() + 3

            async def over() -> bool:
                assert await given_back_and_left()
                return loop.time() > end

            await until(over)
            assert len(broker.seen) == tries, "handled again although nothing can come of it"
        await until(is_up(consumer))

        async def forwarded() -> bool:
            return bool(await broker.bodies("second"))

        await until(forwarded)
    assert max(d.headers.get("x-delivery-count", 0) for d in broker.seen) <= 2
