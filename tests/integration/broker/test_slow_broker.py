"""A RabbitMQ that responds to each request in time is usable, however many requests it gets."""

from collections.abc import AsyncIterator

import pytest

from photo_pipeline.domain.messages.dead_letters.records import dead_letter_id
from photo_pipeline.pipeline.broker import connection, dead_letter_queues, queue_counts, topology
from photo_pipeline.runtime.settings import Settings
from support.servers.delay import delaying
from support.servers.rabbitmq import Broker, open_broker
from support.waiting import DEADLINE_S

LIMIT_S = 2.0
REQUESTS = 22  # together, they exceed the limit
DELAY_S = 0.1


@pytest.fixture
async def broker(settings: Settings) -> AsyncIterator[Broker]:
    async with open_broker(settings) as broker:
        yield broker


@pytest.fixture
async def slow_url(
    broker: Broker, settings: Settings, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[str]:
    monkeypatch.setattr(topology, "_DECLARE_TIMEOUT_S", LIMIT_S)
    monkeypatch.setattr(connection, "SET_UP_TIMEOUT_S", LIMIT_S)
    monkeypatch.setattr(queue_counts, "TIMEOUT_S", LIMIT_S)
    monkeypatch.setattr(dead_letter_queues, "TIMEOUT_S", LIMIT_S)
    async with delaying(settings.broker.amqp_url, DELAY_S) as slow:
        yield slow.url


async def test_link_connects_and_counts(broker: Broker, slow_url: str) -> None:
    exchanges = (topology.Exchange(broker.names.work, "direct"),) * REQUESTS
    large = topology.Topology(exchanges, queues=())
    queue = broker.names.stage_queue("first")
    async with connection.open_link(slow_url, name="slow", topology=large) as link:
        await link.channel(DEADLINE_S)
        assert queue in await queue_counts.count_messages(link, [queue] * REQUESTS)
    assert queue in await queue_counts.count_existing(slow_url, [queue] * (REQUESTS // 3))


async def test_last_of_many_dead_letters_is_removed(broker: Broker, slow_url: str) -> None:
    for body in (*[b"other"] * REQUESTS, b"last"):
        await broker.publisher.dead_letter(body, key="first", message_id="m")
    queues = dead_letter_queues.DeadLetterQueues(slow_url, broker.names)
    assert await queues.remove_dead_messages("first", [dead_letter_id("first", "m", b"last")]) == 1
