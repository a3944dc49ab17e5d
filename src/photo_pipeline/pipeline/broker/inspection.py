"""Check that roles could start on RabbitMQ, without declaring anything new."""

from dataclasses import dataclass, replace
from uuid import uuid4

from aio_pika.abc import AbstractConnection
from aio_pika.exceptions import ChannelNotFoundEntity

from photo_pipeline.pipeline.broker.connection import amqp_errors, connect
from photo_pipeline.pipeline.broker.topology import Exchange, Queue, Topology, declare


@dataclass(frozen=True, slots=True)
class BrokerState:
    """The version of a RabbitMQ node, and how many of our queues it does not have yet."""

    version: str
    missing: int


async def inspect_broker(url: str, topology: Topology) -> BrokerState:
    """Connect to the node of *url*, and redeclare the parts of *topology* that already exist.

    This needs the same permissions as the start of a role, and fails if a queue has other
    arguments. Raises BrokerUnavailableError.
    """
    with amqp_errors():
        async with await connect(url) as connection:
            exchanges = [each for each in topology.exchanges if await _exists(connection, each)]
            queues = [each for each in topology.queues if await _exists(connection, each)]
            exchange_names = {exchange.name for exchange in exchanges}
            bindable_queues = [_bound_only_to(exchange_names, queue) for queue in queues]
            channel = await connection.channel()
            await declare(channel, Topology(tuple(exchanges), tuple(bindable_queues)))
            missing_count = len(topology.queues) - len(queues)
            if missing_count:
                # Test the permission to create the missing queues: declare one with their prefix.
                name = f"{topology.exchanges[0].name}.check.{uuid4().hex}"
                await channel.declare_queue(name, exclusive=True, auto_delete=True)
            assert connection.transport is not None  # noqa: S101  # it is connected
            properties = connection.transport.connection.server_properties
            return BrokerState(str(properties.get("version", "")), missing_count)


def _bound_only_to(exchanges: set[str], queue: Queue) -> Queue:
    """Return *queue* without its bindings to other exchanges."""
    bindings = tuple(binding for binding in queue.bindings if binding.exchange in exchanges)
    return replace(queue, bindings=bindings)


async def _exists(connection: AbstractConnection, entity: Exchange | Queue) -> bool:
    channel = await connection.channel()
    try:
        if isinstance(entity, Queue):
            await channel.get_queue(entity.name, ensure=True)
        else:
            await channel.get_exchange(entity.name, ensure=True)
    except ChannelNotFoundEntity:
        return False  # RabbitMQ has closed the channel
    await channel.close()
    return True
