"""Receive a copy of every message published to a topic exchange."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Final

from aio_pika.abc import AbstractChannel
from aiormq.abc import DeliveredMessage

from photo_pipeline.pipeline.broker.connection import Link, open_link
from photo_pipeline.pipeline.broker.topology import Declarations, Topology
from photo_pipeline.pipeline.broker.watchdog import ConsumerState, Watchdog
from photo_pipeline.runtime.lifecycle import run_in_background

MAX_WAITING: Final = 10_000  # if more messages wait, RabbitMQ drops the oldest


@asynccontextmanager
async def listening(
    url: str,
    exchange: str,
    on_body: Callable[[bytes], None],
    *,
    name: str,
    topology: Topology,
    declarations: Declarations | None = None,
) -> AsyncIterator[Link]:
    """Call *on_body* with every message published to *exchange* while the block runs.

    Messages published while the link is down are lost. Each connection has a new exclusive queue:
    if a connection dies unnoticed, its queue stays locked until RabbitMQ misses the heartbeats.
    """
    queue_name = ""
    arrived = 0

    async def on_up(_: Link, channel: AbstractChannel) -> None:
        nonlocal queue_name
        queue = await channel.declare_queue(
            exclusive=True, auto_delete=True, arguments={"x-max-length": MAX_WAITING}
        )
        await queue.bind(exchange, "#")
        # Consume through the driver below aio-pika, which would add a task and an object for each
        # message. Every API process gets all hints of the site.
        driver = await channel.get_underlay_channel()
        await driver.basic_consume(queue.name, on_message, no_ack=True)
        queue_name = queue.name

    async def on_message(message: DeliveredMessage) -> None:
        nonlocal arrived
        arrived += 1
        on_body(message.body)

    def state() -> ConsumerState | None:
        if not queue_name:
            return None
        return ConsumerState(queue=queue_name, arrived=arrived, in_progress=0, free=True)

    async with (
        open_link(
            url, name=f"{name} listener", topology=topology, on_up=on_up, declarations=declarations
        ) as link,
        run_in_background(Watchdog(link, state).run()),
    ):
        yield link
