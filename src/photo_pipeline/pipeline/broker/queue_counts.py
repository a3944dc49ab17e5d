"""Count the waiting messages and the consumers of queues."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from aio_pika.abc import AbstractChannel, AbstractConnection
from aio_pika.exceptions import ChannelNotFoundEntity

from photo_pipeline.pipeline.broker.connection import Link, amqp_errors, connected
from photo_pipeline.pipeline.broker.topology import Names, Topology

TIMEOUT_S: Final = 5.0  # for each request, so that any number of queues can be counted


@dataclass(frozen=True, slots=True)
class QueueCount:
    """``ready`` counts the waiting messages, without those that a consumer has received."""

    ready: int
    consumers: int


type CountQueues = Callable[[Iterable[str]], Awaitable[Mapping[str, QueueCount]]]


async def count_messages(link: Link, queues: Iterable[str]) -> dict[str, QueueCount]:
    """Return the counts of *queues* without taking a message.

    A count of 0 does not prove that a queue is empty: RabbitMQ also reports 0 while the queue has
    no leader, for example during a start. A confirmed publish proves that it has a leader.

    *link* must not publish, because RabbitMQ does not respond on a publishing connection during a
    memory alarm. A missing queue closes the link's channel, and the link then declares the
    topology again. Raises BrokerUnavailableError.
    """
    with amqp_errors():
        channel = await link.channel(timeout_s=0)
        return {name: await _count(channel, name) for name in queues}


async def count_existing(url: str, queues: Iterable[str]) -> dict[str, QueueCount]:
    """Connect to *url*, and count those *queues* that exist. Raises BrokerUnavailableError."""
    with amqp_errors():
        async with connected(url) as connection:
            return await _count_existing(connection, queues)


async def count_stranded(
    url: str, topology: Topology, prefixes: Iterable[str]
) -> dict[str, dict[str, int]]:
    """Count the messages in subscriber and retry queues without consumers, by prefix and queue.

    Stage queues are left out, because ``reconcile`` publishes their messages again. *topology*
    names the subscribers and retry delays. Raises BrokerUnavailableError.
    """
    stranded_counts: dict[str, dict[str, int]] = {}
    with amqp_errors():
        async with connected(url) as connection:
            for prefix in prefixes:
                names = Names(prefix)
                subscriber_queues = [names.subscriber_queue(each) for each in topology.subscribers]
                retry_queues = [names.retry(delay) for delay in topology.retry_delays_s]
                counts = await _count_existing(connection, (*subscriber_queues, *retry_queues))
                for name, count in counts.items():
                    if count.ready and not count.consumers:
                        stranded_counts.setdefault(prefix, {})[name] = count.ready
    return stranded_counts


async def _count_existing(
    connection: AbstractConnection, queues: Iterable[str]
) -> dict[str, QueueCount]:
    counts = {}
    for name in queues:
        async with asyncio.timeout(TIMEOUT_S):
            channel = await connection.channel()
        try:
            counts[name] = await _count(channel, name)
        except ChannelNotFoundEntity:
            continue  # RabbitMQ has closed the channel
        async with asyncio.timeout(TIMEOUT_S):
            await channel.close()
    return counts


async def _count(channel: AbstractChannel, name: str) -> QueueCount:
    async with asyncio.timeout(TIMEOUT_S):
        queue = await channel.declare_queue(name, passive=True)
    result = queue.declaration_result
    return QueueCount(ready=result.message_count or 0, consumers=result.consumer_count or 0)
