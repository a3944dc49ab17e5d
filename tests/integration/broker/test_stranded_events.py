"""Events that wait in queues of an earlier topology prefix."""

import asyncio
from functools import partial

import aio_pika
import pytest
import structlog
from aio_pika.abc import AbstractIncomingMessage

from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.pipeline.broker import queue_counts
from photo_pipeline.pipeline.broker.queue_counts import count_stranded
from photo_pipeline.pipeline.broker.topology import Names, build_topology, declare
from photo_pipeline.reconcile.stranded_events import warn_of_stranded_events
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.installation.state import MongoTopologyPrefixes
from support.waiting import until


async def test_stranded_events_are_reported_by_queue(
    settings: Settings, database: Database
) -> None:
    url, new = settings.broker.amqp_url, settings.broker.topology_prefix
    old = f"{new}old."
    topologies = {
        prefix: build_topology(Names(prefix), stages=(), subscribers=("one",), retry_delays_s=(60,))
        for prefix in (new, old)
    }
    prefixes = MongoTopologyPrefixes(database)
    count = partial(count_stranded, url, topologies[new])

    async def warnings(prefix: str) -> list[dict[str, int]]:
        with structlog.testing.capture_logs() as lines:
            assert await warn_of_stranded_events(prefix, prefixes, count, asyncio.Event()) == 0
        return [line["queues"] for line in lines]

    async with await aio_pika.connect(url) as connection:
        channel = await connection.channel()
        await declare(channel, topologies[old])
        for exchange, key in (("photos", "processed_images.one"), ("photos.retry.60", "any")):
            target = await channel.get_exchange(f"{old}{exchange}", ensure=False)
            await target.publish(aio_pika.Message(b"{}"), key)
        assert await warnings(old) == [], "its own queues"
        expected = [{f"{old}processed_images.one": 1, f"{old}photos.retry.60": 1}]

        async def reported() -> bool:  # the counts of quorum queues lag behind
            return await warnings(new) == expected

        await until(reported)

        queue = await channel.get_queue(f"{old}processed_images.one", ensure=False)
        received = asyncio.Event()

        async def receive(_: AbstractIncomingMessage) -> None:
            received.set()

        await queue.consume(receive)
        await received.wait()
        assert await warnings(new) == [{f"{old}photos.retry.60": 1}], "a process takes the others"


async def test_a_frozen_rabbitmq_does_not_delay_a_stop(
    settings: Settings, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def never(_: aio_pika.Connection) -> None:
        await asyncio.Event().wait()

    monkeypatch.setattr(queue_counts, "TIMEOUT_S", 0.5)
    monkeypatch.setattr(aio_pika.Connection, "channel", never)
    topology = build_topology(Names(), stages=(), subscribers=("one",), retry_delays_s=())
    async with asyncio.timeout(20):
        with pytest.raises(BrokerUnavailableError):
            await count_stranded(settings.broker.amqp_url, topology, ["old."])
