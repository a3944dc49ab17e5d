"""Declare and consume a topology for one test on RabbitMQ, and disturb the server."""

import asyncio
from asyncio.subprocess import PIPE, STDOUT
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from dataclasses import dataclass, field

import aio_pika
from aio_pika.abc import AbstractChannel

from photo_pipeline.embedded.launch import Launch
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.pipeline.broker.connection import Link
from photo_pipeline.pipeline.broker.consumer import Consumer, consuming
from photo_pipeline.pipeline.broker.deliveries import ConsumerLimits, Delivery, Handler, Settlement
from photo_pipeline.pipeline.broker.publisher import Publisher, open_publisher
from photo_pipeline.pipeline.broker.topology import Names, Topology, build_topology
from photo_pipeline.runtime.settings import Settings
from support.waiting import until

STAGES = ("first", "second")


@dataclass
class Broker:
    """The topology of one test."""

    url: str
    names: Names
    topology: Topology
    publisher: Publisher
    channel: AbstractChannel
    seen: list[Delivery] = field(default_factory=list)

    async def bodies(self, queue: str) -> list[bytes]:
        """Take all messages of a queue, because the counts of quorum queues lag behind."""
        source = await self.channel.get_queue(f"{self.names.prefix}{queue}", ensure=False)
        found = []
        while (message := await source.get(fail=False, no_ack=True)) is not None:
            found.append(message.body)
        return found

    async def collect(self, delivery: Delivery) -> Settlement:
        self.seen.append(delivery)
        return Settlement.ACK


@asynccontextmanager
async def open_broker(settings: Settings) -> AsyncIterator[Broker]:
    """Declare a topology of stages, subscribers and delays, and delete it afterwards."""
    names = Names(settings.broker.topology_prefix)
    topology = build_topology(
        names, stages=STAGES, subscribers=("monitor", "other"), retry_delays_s=(0.3, 0.6)
    )
    url = settings.broker.amqp_url
    async with (
        await aio_pika.connect(url) as connection,
        open_publisher(url, name="test", names=names, topology=topology) as publisher,
    ):
        channel = await connection.channel()
        await until(is_up(publisher))
        yield Broker(url, names, topology, publisher, channel)
        for queue in topology.queues:
            await channel.queue_delete(queue.name)
        for exchange in topology.exchanges:
            await channel.exchange_delete(exchange.name)


def is_up(opened: Publisher | Link | Consumer) -> Callable[[], Awaitable[bool]]:
    async def asked() -> bool:
        try:
            await opened.check()
        except BrokerUnavailableError:
            return False
        return True

    return asked


def consuming_first(
    broker: Broker,
    handler: Handler,
    *,
    prefetch: int = 1,
    handling_s: float = 60,
    grace_s: float = 5,
) -> AbstractAsyncContextManager[Consumer]:
    """Consume the queue of the first stage, as a role does."""
    queue = f"{broker.names.prefix}first"
    return consuming(
        broker.url,
        queue,
        handler,
        name="test",
        topology=broker.topology,
        limits=ConsumerLimits(prefetch=prefetch, handling_s=handling_s, grace_s=grace_s),
        writable=broker.publisher.writable,
    )


async def evaluate(servers: EmbeddedServers, expression: str) -> None:
    """Evaluate Erlang code in RabbitMQ, which must return ``ok``."""
    result = await call_node(servers.rabbitmq.launch, expression)
    assert result == "{ok, ok}", result


async def call_node(node: Launch, expression: str) -> str:
    """Return the result of Erlang code, without the VM that ``rabbitmqctl eval`` would start."""
    environment = node.environment  # its HOME has the cookie
    address = f"{environment['RABBITMQ_NODE_IP_ADDRESS']}:{environment['RABBITMQ_DIST_PORT']}"
    tool = await asyncio.create_subprocess_exec(
        *("erl_call", "-address", address, "-R", "-e"),
        env=environment,
        stdin=PIPE,
        stdout=PIPE,
        stderr=STDOUT,
    )
    output, _ = await tool.communicate(f"{expression}.\n".encode())
    return output.decode().strip()


@asynccontextmanager
async def memory_alarm(servers: EmbeddedServers) -> AsyncIterator[None]:
    """Make RabbitMQ block all publishers."""

    async def is_raised() -> bool:
        return "memory" in await call_node(servers.rabbitmq.launch, "rabbit_alarm:get_alarms()")

    await evaluate(servers, "vm_memory_monitor:set_vm_memory_high_watermark(0.0001)")
    try:
        # RabbitMQ raises the alarm a moment later. Once it is listed, publishers are blocked.
        await until(is_raised)
        yield
    finally:
        await evaluate(servers, "vm_memory_monitor:set_vm_memory_high_watermark(0.4)")
