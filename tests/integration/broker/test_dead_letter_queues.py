"""Removing dead letters from their queues, and dry runs, on a real RabbitMQ."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import timedelta

import aio_pika
import pytest
from aio_pika.abc import AbstractChannel
from structlog.testing import capture_logs

from photo_pipeline.domain.messages.bodies import TrialAnswer, TrialMessage
from photo_pipeline.domain.messages.dead_letters.records import dead_letter_id
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.errors import BrokerUnavailableError, TrialUnansweredError
from photo_pipeline.pipeline.broker import dead_letter_queues
from photo_pipeline.pipeline.broker.consumer import consuming
from photo_pipeline.pipeline.broker.dead_letter_queues import DeadLetterQueues
from photo_pipeline.pipeline.broker.deliveries import ConsumerLimits, Delivery, Settlement
from photo_pipeline.pipeline.broker.dry_run import ask_worker
from photo_pipeline.pipeline.broker.publisher import Publisher, open_publisher
from photo_pipeline.pipeline.broker.topology import Names, Topology, build_topology
from photo_pipeline.runtime.settings import Settings
from support.pipeline import TRACE
from support.waiting import until

UNREACHABLE = "amqp://guest:guest@127.0.0.1:1/"


@dataclass
class Dead:
    """The dead letters of one stage, their copies, and the client that handles them."""

    url: str
    names: Names
    topology: Topology
    publisher: Publisher
    channel: AbstractChannel
    queues: DeadLetterQueues

    async def bury(self, body: bytes) -> str:
        await self.publisher.dead_letter(
            body, key="first", message_id="m", photo_id=None, headers={"traceparent": TRACE}
        )
        return dead_letter_id("first", "m", body)

    async def bodies(self, queue: str) -> list[bytes]:
        source = await self.channel.get_queue(queue, ensure=False)
        found = []
        while (message := await source.get(fail=False, no_ack=True)) is not None:
            found.append(message.body)
        return found

    async def count(self) -> int:
        queue = await self.channel.declare_queue(self.names.dead_queue("first"), passive=True)
        return queue.declaration_result.message_count or 0


@asynccontextmanager
async def _opened(settings: Settings) -> AsyncIterator[Dead]:
    names = Names(settings.broker.topology_prefix)
    topology = build_topology(names, stages=("first",), subscribers=(), retry_delays_s=(0.3,))
    url = settings.broker.amqp_url
    async with (
        await aio_pika.connect(url) as connection,
        open_publisher(url, name="test", names=names, topology=topology) as publisher,
    ):
        await publisher.connected(30)
        channel = await connection.channel()
        yield Dead(url, names, topology, publisher, channel, DeadLetterQueues(url, names))
        for queue in topology.queues:
            await channel.queue_delete(queue.name)


@pytest.fixture
async def dead(settings: Settings) -> AsyncIterator[Dead]:
    async with _opened(settings) as dead:
        yield dead


async def test_dead_letters_are_copied_and_only_named_ones_removed(
    dead: Dead,
) -> None:
    bodies = [f"body {number}".encode() for number in range(20)]
    ids = [await dead.bury(body) for body in bodies]
    taken = asyncio.gather(  # at the same time, and yet each finds its own
        *(dead.queues.remove_dead_messages("first", ids[start:12:4]) for start in range(4)),
        dead.queues.remove_dead_messages("first", ["nothing"]),
    )
    assert await taken == [3, 3, 3, 3, 0]

    async def all_back() -> bool:
        return await dead.count() == 8

    assert await until(all_back)
    assert await dead.queues.remove_dead_messages("first", ids[:12]) == 0
    assert await until(all_back)
    # RabbitMQ 4.3 requeues in another order. Scans go by id, so the order does not matter.
    assert sorted(await dead.bodies(dead.names.dead_queue("first"))) == bodies[12:]
    assert await dead.bodies(dead.names.dead_files) == bodies


async def test_concurrent_removals_share_a_scan(dead: Dead) -> None:
    ids = [await dead.bury(f"body {number}".encode()) for number in range(20)]
    with capture_logs() as logs:
        removals = (dead.queues.remove_dead_messages("first", [each]) for each in ids[10:])
        assert await asyncio.gather(*removals) == [1] * 10
    assert [each["found"] for each in logs if each["event"] == "dead_letters.taken_out"] == [10]


async def test_a_cancelled_scan_loses_no_other_removal(dead: Dead) -> None:
    ids = [await dead.bury(f"body {number}".encode()) for number in range(2)]
    first, second = (
        asyncio.create_task(dead.queues.remove_dead_messages("first", [each])) for each in ids
    )
    await asyncio.sleep(0)  # the first removal begins to connect
    first.cancel()
    assert await second == 1
    assert await until(lambda: dead.bodies(dead.names.dead_queue("first"))) == [b"body 0"]


async def test_a_scan_reads_batches_to_the_end_of_the_queue(
    dead: Dead, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(dead_letter_queues, "BATCH_SIZE", 2)
    bodies = [f"body {number}".encode() for number in range(11)]
    ids = [await dead.bury(body) for body in bodies]
    assert await dead.queues.remove_dead_messages("first", [*ids[::2], "nothing"]) == 6

    async def all_back() -> bool:
        return await dead.count() == 5

    assert await until(all_back)
    assert sorted(await dead.bodies(dead.names.dead_queue("first"))) == bodies[1::2]


async def test_a_dead_letter_behind_thousands_is_removed(dead: Dead) -> None:
    for _ in range(11):
        await asyncio.gather(*(dead.bury(b"other") for _ in range(500)))
    last_id = await dead.bury(b"last")
    assert await dead.queues.remove_dead_messages("first", [last_id]) == 1


def _dry_run(seconds: float) -> TrialMessage:
    before = utc_now() + timedelta(seconds=seconds)
    return TrialMessage(photo_id="p", stage="first", answer_before=before)


async def test_dry_run_returns_the_response_of_a_worker(dead: Dead) -> None:
    response = TrialAnswer(
        photo_id="p", stage="first", worker="w", version="1", work_ms=3, error=None
    )

    async def handle(delivery: Delivery) -> Settlement:
        assert TrialMessage.decode(delivery.body).photo_id == delivery.correlation_id
        assert delivery.reply_to is not None
        for _ in range(2):  # a repeat changes nothing
            await dead.publisher.reply(response, to=delivery.reply_to, trace=Trace(TRACE))
        await dead.publisher.reply(response, to="somebody.who.has.gone", trace=Trace(TRACE))
        return Settlement.ACK

    async with consuming(
        dead.url,
        dead.names.stage_queue("first"),
        handle,
        name="test",
        topology=dead.topology,
        limits=ConsumerLimits(prefetch=1, handling_s=10, grace_s=5),
        writable=dead.publisher.connected,
    ):
        assert await ask_worker(dead.url, dead.names, _dry_run(30), Trace(TRACE)) == response


async def test_dry_run_without_a_response_times_out(dead: Dead) -> None:
    with pytest.raises(TrialUnansweredError, match="no worker for stage first responded"):
        await ask_worker(dead.url, dead.names, _dry_run(0.3), Trace(TRACE))
    await dead.channel.queue_delete(dead.names.stage_queue("first"))
    with pytest.raises(TrialUnansweredError, match="no worker is running for stage"):
        await ask_worker(dead.url, dead.names, _dry_run(5), Trace(TRACE))


async def test_broker_outage_raises() -> None:
    with pytest.raises(BrokerUnavailableError):
        await ask_worker(UNREACHABLE, Names(), _dry_run(5), Trace(TRACE))
    with pytest.raises(BrokerUnavailableError):
        await DeadLetterQueues(UNREACHABLE, Names()).remove_dead_messages("first", ["a"])
