"""A process declares each queue once at its start, and again when RabbitMQ has lost it."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import suppress
from typing import Any

import aio_pika
import pytest
from aio_pika.exceptions import ChannelClosed

from photo_pipeline.pipeline.broker.connection import connected
from photo_pipeline.roles import expand_roles, run_roles
from photo_pipeline.runtime.settings import Settings, read_settings
from support.servers.commands import NO_UNDERSTANDING
from support.servers.processes import Space
from support.waiting import until


@pytest.fixture
def declared(monkeypatch: pytest.MonkeyPatch) -> Counter[str]:
    """Count the declarations of each durable queue."""
    counts: Counter[str] = Counter()
    declare_queue = aio_pika.Channel.declare_queue

    async def counting(channel: aio_pika.Channel, name: str | None = None, **options: Any) -> Any:
        if options.get("durable") and not options.get("passive"):
            counts[name] += 1
        return await declare_queue(channel, name, **options)

    monkeypatch.setattr(aio_pika.Channel, "declare_queue", counting)
    return counts


@pytest.fixture
async def all_roles(space: Space, declared: Counter[str]) -> AsyncIterator[None]:
    """Run all roles in this process."""
    settings = read_settings({**space.environment, **NO_UNDERSTANDING, "PHOTO_HEALTH_PORT": "0"})
    stop = asyncio.Event()
    started = asyncio.Event()
    roles = run_roles(expand_roles("all"), settings, stop, lambda _: started.set())
    running = asyncio.create_task(roles)
    await until(lambda: started.is_set() or running.done())
    yield
    stop.set()
    await running


async def _has_consumer(settings: Settings, name: str) -> bool:
    async with connected(settings.broker.amqp_url) as connection:
        channel = await connection.channel()
        with suppress(ChannelClosed):  # the queue does not exist
            queue = await channel.get_queue(name)
            return queue.declaration_result.consumer_count > 0
    return False


@pytest.mark.usefixtures("all_roles")
async def test_queues_are_declared_once_and_return_after_a_deletion(
    space: Space, settings: Settings, declared: Counter[str]
) -> None:
    for name in ("resize", "watermark", "detect", "photos.dead.files", "processed_images.monitor"):
        await until(lambda name=name: _has_consumer(settings, space.prefix + name))
    assert set(declared.values()) == {1}

    stage_queue = f"{space.prefix}resize"
    dead_queue = f"{stage_queue}.dead"
    async with connected(settings.broker.amqp_url) as connection:
        channel = await connection.channel()
        await channel.queue_delete(dead_queue)
        await channel.queue_delete(stage_queue)
        await until(lambda: _has_consumer(settings, stage_queue))
        await channel.get_queue(dead_queue)  # raises if it is missing
