"""The broker adapter against a real RabbitMQ."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack

import aio_pika
import pytest
from aio_pika.abc import AbstractIncomingMessage
from structlog.testing import capture_logs

from photo_pipeline.domain.messages.bodies import (
    StatusHint,
    WorkMessage,
    first_message,
    latest_event,
)
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.errors import BrokerUnavailableError, UnroutableError
from photo_pipeline.pipeline.broker import connection as broker_connection
from photo_pipeline.pipeline.broker import deliveries
from photo_pipeline.pipeline.broker import publisher as broker_publisher
from photo_pipeline.pipeline.broker import topology as broker_topology
from photo_pipeline.pipeline.broker.connection import connect, open_link
from photo_pipeline.pipeline.broker.consumer import Consumer
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.broker.listener import listening
from photo_pipeline.pipeline.broker.publisher import open_publisher
from photo_pipeline.pipeline.broker.topology import (
    DELIVERY_LIMIT,
    Names,
    Topology,
    build_topology,
    declare,
    with_receivers,
)
from photo_pipeline.runtime.settings import Settings, read_settings
from support.pipeline import TRACE, make_photo
from support.servers.rabbitmq import (
    STAGES,
    Broker,
    consuming_first,
    is_up,
    memory_alarm,
    open_broker,
)
from support.waiting import DEADLINE_S, until


@pytest.fixture
async def broker(settings: Settings) -> AsyncIterator[Broker]:
    async with open_broker(settings) as broker:
        yield broker


async def test_work_arrives_persistent_with_ids_and_trace(broker: Broker) -> None:
    message = first_message(make_photo(STAGES))
    await broker.publisher.work(message, trace=Trace(TRACE))
    queue = await broker.channel.get_queue(f"{broker.names.prefix}first", ensure=False)
    received = await until(lambda: queue.get(fail=False))
    assert received is not None
    assert WorkMessage.decode(received.body) == message
    assert received.delivery_mode == 2
    assert received.content_type == "application/json"
    assert received.correlation_id == message.photo_id
    assert received.message_id
    assert received.headers["traceparent"] == TRACE
    await received.ack()


async def test_retry_returns_to_its_stage_after_its_delay(broker: Broker) -> None:
    message = first_message(make_photo(STAGES)).model_copy(update={"stage": "second"})
    loop = asyncio.get_running_loop()
    started = loop.time()
    await broker.publisher.work(message, delay_s=0.3, trace=Trace(TRACE))
    found = await until(lambda: broker.bodies("second"))
    assert [WorkMessage.decode(body) for body in found] == [message]
    assert loop.time() - started >= 0.3
    assert await broker.bodies("first") == []


async def test_retry_due_before_its_exchange_exists_is_not_late(
    broker: Broker,
) -> None:
    """This happens when the delay expires while RabbitMQ starts."""
    names = Names(f"{broker.names.prefix}late.")
    whole = build_topology(names, stages=("one",), subscribers=(), retry_delays_s=(0.1,))
    retry = names.retry(0.1)
    await declare(
        broker.channel,
        Topology(
            tuple(e for e in whole.exchanges if e.name == retry),
            tuple(q for q in whole.queues if q.name == retry),
        ),
    )
    exchange = await broker.channel.get_exchange(retry, ensure=False)
    await exchange.publish(aio_pika.Message(b"photo"), "one")

    async def expired() -> bool:
        queue = await broker.channel.declare_queue(retry, passive=True)
        return queue.declaration_result.message_count == 0

    await until(expired)
    await declare(broker.channel, whole)
    queue = await broker.channel.get_queue(names.stage_queue("one"), ensure=False)
    message = await until(lambda: queue.get(fail=False))  # by default after 180 s
    assert message is not None
    await message.ack()


async def test_dead_letters_keep_body_and_reason(broker: Broker) -> None:
    await broker.publisher.dead_letter(
        b"\xffnot json", key="first", message_id=None, photo_id=None, headers={"x-error-code": "c"}
    )
    queue = await broker.channel.get_queue(f"{broker.names.prefix}first.dead", ensure=False)
    dead = await until(lambda: queue.get(fail=False))
    assert dead is not None
    assert (dead.body, dead.headers["x-error-code"]) == (b"\xffnot json", "c")
    await dead.ack()


async def test_a_crash_loop_ends_in_the_dead_letters(broker: Broker) -> None:
    """RabbitMQ's delivery limit stops a message that keeps killing its consumer."""
    await broker.publisher.work(first_message(make_photo(STAGES)), trace=Trace(TRACE))
    for _ in range(DELIVERY_LIMIT + 5):
        connection = await aio_pika.connect(broker.url)
        channel = await connection.channel()
        await channel.set_qos(1)
        queue = await channel.get_queue(f"{broker.names.prefix}first", ensure=False)
        message = await queue.get(fail=False)
        await connection.close()
        if message is None and (found := await broker.bodies("first.dead")):
            break
    else:
        found = await until(lambda: broker.bodies("first.dead"))
    assert len(found) == 1


async def test_an_outcome_reaches_every_subscriber_and_a_repeat_only_one(broker: Broker) -> None:
    await broker.publisher.resend(
        b"again",
        key=broker.names.subscriber_key("other"),
        delay_s=0.3,
        message_id="m",
        photo_id="p",
        headers={"x-attempt": 2},
    )
    exchange = await broker.channel.get_exchange(broker.names.outcomes, ensure=False)
    await exchange.publish(aio_pika.Message(b"outcome"), "")
    assert await until(lambda: broker.bodies("processed_images.monitor")) == [b"outcome"]
    found: Counter[bytes] = Counter()

    async def both() -> bool:
        found.update(await broker.bodies("processed_images.other"))
        return len(found) == 2

    await until(both)
    assert await broker.bodies("processed_images.monitor") == []


async def test_events_of_an_unused_receiver_return_to_their_subscriber(
    broker: Broker, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This happens after a downgrade to a release without per-receiver queues."""
    monkeypatch.setattr(broker_topology, "RECEIVER_TTL_S", 0.2)
    names, subscriber = broker.names, "monitor"
    await declare(broker.channel, with_receivers(Topology((), ()), names, subscriber, ("unused",)))
    home = names.subscriber_key(subscriber)
    await broker.publisher.resend(
        b"event",
        key=names.receiver_key(subscriber, "unused"),
        headers={"x-receiver": "unused", "x-attempt": 2},
    )
    queue = await broker.channel.get_queue(f"{names.prefix}{home}", ensure=False)
    returned = await until(lambda: queue.get(fail=False))
    assert returned is not None
    assert (returned.headers["x-receiver"], returned.headers["x-attempt"]) == ("unused", 2)
    await returned.ack()


async def test_unroutable_publish_raises(broker: Broker) -> None:
    message = first_message(make_photo(["elsewhere"]))
    with pytest.raises(UnroutableError, match="elsewhere"):
        await broker.publisher.work(message, trace=Trace(TRACE))


async def test_full_queue_is_no_lost_connection(
    broker: Broker, servers: EmbeddedServers, monkeypatch: pytest.MonkeyPatch
) -> None:
    """RabbitMQ sends a negative confirm when a queue is full or has no quorum."""
    monkeypatch.setattr(broker_publisher, "MAX_RETRY_S", 0.5)
    monkeypatch.setattr(broker_publisher, "FIRST_PAUSE_S", 0.02)
    monkeypatch.setattr(broker_connection, "RENEW_INTERVAL_S", 0)
    prefix = broker.names.prefix
    pattern = f"^{prefix}first$".replace(".", r"\.")
    await servers.rabbitmq.rabbitmqctl(
        *("set_policy", "--apply-to", "queues", f"{prefix}full", pattern, '{"max-length": 1}')
    )
    confirmed = 0

    async def fill() -> None:
        nonlocal confirmed
        for _ in range(20):
            await broker.publisher.work(first_message(make_photo(STAGES)), trace=Trace(TRACE))
            confirmed += 1

    try:
        with capture_logs() as lines, pytest.raises(BrokerUnavailableError, match="may be full"):
            await fill()
        await broker.publisher.check()
    finally:
        await servers.rabbitmq.rabbitmqctl("clear_policy", f"{prefix}full")
    assert {line["event"] for line in lines} == {"broker.message_refused"}
    assert len(await broker.bodies("first")) == confirmed
    await fill()  # the same connection works again


async def test_consume_settles_each_delivery_once(broker: Broker) -> None:
    messages = [first_message(make_photo(STAGES)) for _ in range(10)]
    for message in messages:
        await broker.publisher.work(message, trace=Trace(TRACE))
    async with consuming_first(broker, broker.collect, prefetch=3):
        await until(_has(broker, 10))
    assert sorted(d.body for d in broker.seen) == sorted(m.encode() for m in messages)
    assert await broker.bodies("first") == []


def _has(broker: Broker, count: int) -> Callable[[], Awaitable[bool]]:
    async def asked() -> bool:
        return len(broker.seen) >= count

    return asked


async def test_outage_or_handler_exception_causes_a_retry(
    broker: Broker, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(deliveries, "FIRST_PAUSE_S", 0.05)
    await broker.publisher.work(first_message(make_photo(STAGES)), trace=Trace(TRACE))

    async def handler(delivery: Delivery) -> Settlement:
        broker.seen.append(delivery)
        if len(broker.seen) == 1:
            return Settlement.REQUEUE
        if len(broker.seen) == 2:
            raise ZeroDivisionError
        return Settlement.ACK

    async with consuming_first(broker, handler):
        await until(_has(broker, 3))
    # Held and handled again here: a return to the broker would count towards its limit.
    assert [d.redelivered for d in broker.seen] == [False, False, False]


def _is_stopping(consumer: Consumer) -> bool:
    return consumer.state() is None


async def test_stopping_drains_deliveries_in_progress_and_takes_no_new_ones(broker: Broker) -> None:
    for _ in range(5):
        await broker.publisher.work(first_message(make_photo(STAGES)), trace=Trace(TRACE))
    finished = 0

    async def handler(delivery: Delivery) -> Settlement:
        nonlocal finished
        broker.seen.append(delivery)
        await until(lambda: _is_stopping(consumer))
        await asyncio.sleep(0.5)  # the rest of the work, for which the consumer must wait
        finished += 1
        return Settlement.ACK

    async with consuming_first(broker, handler, prefetch=2, grace_s=DEADLINE_S) as consumer:
        await until(_has(broker, 2))
    assert finished == 2
    assert len(await until(lambda: broker.bodies("first"))) == 3


async def test_connection_loss_while_draining_starts_no_new_work(
    broker: Broker, servers: EmbeddedServers
) -> None:
    for _ in range(5):
        await broker.publisher.work(first_message(make_photo(STAGES)), trace=Trace(TRACE))
    begun, release = asyncio.Event(), asyncio.Event()

    async def handler(delivery: Delivery) -> Settlement:
        broker.seen.append(delivery)
        begun.set()
        await release.wait()
        return Settlement.ACK

    async def has_no_consumer() -> bool:
        queue = await broker.channel.declare_queue(f"{broker.names.prefix}first", passive=True)
        return queue.declaration_result.consumer_count == 0

    async with consuming_first(broker, handler, grace_s=DEADLINE_S) as consumer:
        await begun.wait()
        channel = await consumer.link.channel(DEADLINE_S)

        async def has_reconnected() -> bool:
            return await consumer.link.channel(DEADLINE_S) is not channel

        async def lose_it() -> None:
            await until(lambda: _is_stopping(consumer))
            consumer.link.rebuild()
            await until(has_reconnected)
            await until(has_no_consumer)
            release.set()

        losing = asyncio.create_task(lose_it())
    await losing
    assert len(broker.seen) == 1


async def test_publishes_are_not_repeated_during_an_alarm(
    broker: Broker, servers: EmbeddedServers, monkeypatch: pytest.MonkeyPatch
) -> None:
    message = first_message(make_photo(STAGES))
    await broker.publisher.work(message, trace=Trace(TRACE))
    async with memory_alarm(servers):
        # Outside the alarm, a busy machine would exceed this timeout, and so repeat a message.
        with monkeypatch.context() as patch:
            patch.setattr(broker_publisher, "MAX_RETRY_S", 2.0)
            patch.setattr(broker_publisher, "CONFIRM_TIMEOUT_S", 0.3)
            for _ in range(3):
                with pytest.raises(BrokerUnavailableError):
                    await broker.publisher.work(message, trace=Trace(TRACE))

    async def taken_again() -> bool:
        try:
            await broker.publisher.work(message, trace=Trace(TRACE))
        except BrokerUnavailableError:
            return False
        return True

    await until(taken_again)
    # The one before the alarm, the one after it, and at most one that was on its way.
    assert 2 <= len(await broker.bodies("first")) <= 3


async def test_consumer_recovers_after_its_queue_is_deleted(broker: Broker) -> None:
    async with consuming_first(broker, broker.collect) as link:
        await until(is_up(link))
        await broker.channel.queue_delete(f"{broker.names.prefix}first")

        async def works_again() -> bool:
            try:
                await broker.publisher.work(first_message(make_photo(STAGES)), trace=Trace(TRACE))
            except BrokerUnavailableError, UnroutableError:
                return False
            return bool(broker.seen)

        await until(works_again)


async def test_listener_receives_every_status_event(broker: Broker) -> None:
    bodies: list[bytes] = []
    async with listening(
        broker.url, broker.names.status, bodies.append, name="test", topology=broker.topology
    ) as link:
        await until(is_up(link))
        event = latest_event(make_photo())
        await broker.publisher.status(event, trace=Trace(TRACE))

        def received() -> bool:
            return bool(bodies)

        await until(received)
    assert bodies == [event.encode()]


async def test_listener_of_one_photo_receives_batched_hints(broker: Broker) -> None:
    """Hints of a busy process name several photos, and RabbitMQ routes them by each."""
    queue = await broker.channel.declare_queue(exclusive=True)
    one, other, unrelated = (latest_event(make_photo()) for _ in range(3))
    await queue.bind(broker.names.status, one.photo_id)
    for event in (unrelated, one, other):  # the first one is published alone
        await broker.publisher.status(event, trace=Trace(TRACE))
    await broker.publisher.flush()

    async def received() -> AbstractIncomingMessage | None:
        return await queue.get(fail=False, no_ack=True)

    message = await until(received)
    assert StatusHint.decode(message.body).events == (one, other)
    assert await received() is None


@pytest.mark.parametrize("lost", ["connection", "queue"])
async def test_listener_recovers_after_losing_its(
    broker: Broker, servers: EmbeddedServers, lost: str
) -> None:
    bodies: list[bytes] = []
    async with listening(
        broker.url, broker.names.status, bodies.append, name="test", topology=broker.topology
    ) as link:
        await until(is_up(link))
        if lost == "queue":
            listed = await servers.rabbitmq.rabbitmqctl(
                "list_bindings", "source_name", "destination_name"
            )
            ((_, queue),) = [
                line.split() for line in listed.splitlines() if line.startswith(broker.names.status)
            ]
            await servers.rabbitmq.rabbitmqctl("delete_queue", queue)
        else:
            connection = await link.channel(0)
            await connection.close()
        event = latest_event(make_photo())

        async def received() -> bool:
            await broker.publisher.status(event, trace=Trace(TRACE))
            return bool(bodies)

        await until(received, interval_s=0.2)


async def test_concurrent_topology_declarations_succeed(settings: Settings) -> None:
    names = Names(f"{settings.broker.topology_prefix}many.")
    topology = build_topology(names, stages=STAGES, subscribers=(), retry_delays_s=(1,))
    url = settings.broker.amqp_url
    async with AsyncExitStack() as stack:
        opened = [
            await stack.enter_async_context(
                open_publisher(url, name=f"p{n}", names=names, topology=topology)
            )
            for n in range(5)
        ]
        for publisher in opened:
            await until(is_up(publisher))
        connection = await stack.enter_async_context(await aio_pika.connect(url))
        channel = await connection.channel()
        await declare(channel, topology)
        for queue in topology.queues:
            await channel.queue_delete(queue.name)


async def test_rabbitmq_accepts_the_longest_delays(settings: Settings) -> None:
    names = Names(f"{settings.broker.topology_prefix}days.")
    delays_s = read_settings({}).retry_delays_s("notify")
    assert max(delays_s) == 86_400
    topology = build_topology(names, stages=(), subscribers=(), retry_delays_s=delays_s)
    async with await aio_pika.connect(settings.broker.amqp_url) as connection:
        channel = await connection.channel()
        await declare(channel, topology)
        for queue in topology.queues:
            await channel.queue_delete(queue.name)


async def test_reachable_host_is_chosen_among_several(settings: Settings, closed_port: int) -> None:
    url = settings.broker.amqp_url
    hosts = f"127.0.0.1:{closed_port},localhost:{closed_port}"
    several = url.replace("@", f"@{hosts},", 1)

    async with open_link(several, name="several", topology=Topology((), ())) as link:
        await link.channel(timeout_s=30)
    async with await connect(several) as connection:
        assert not connection.is_closed
    with pytest.raises(BrokerUnavailableError):
        await connect(several.replace(f",{url.rpartition('@')[2]}", "/"))
