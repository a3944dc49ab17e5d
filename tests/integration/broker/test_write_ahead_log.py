"""RabbitMQ limits the log of its quorum queues, although the setting differs between versions."""

from pathlib import Path
from uuid import uuid4

import aio_pika
import pytest

from photo_pipeline.embedded.rabbitmq import RabbitMQ, start_rabbitmq
from photo_pipeline.embedded.rabbitmq_node import MAX_WAL_BYTES
from photo_pipeline.embedded.servers import EmbeddedServers
from support.servers.cluster import find_rabbitmq_4
from support.waiting import until

BODY = bytes(2**20)


async def _overfill_and_wait_for_small_log(rabbitmq: RabbitMQ) -> None:
    def is_small() -> bool:
        try:
            sizes = [file.stat().st_size for file in rabbitmq.launch.database.rglob("*.wal")]
        except FileNotFoundError:  # RabbitMQ has just removed a full file
            return False
        return bool(sizes) and max(sizes) <= MAX_WAL_BYTES + len(BODY)

    async with await aio_pika.connect(rabbitmq.url) as connection:
        channel = await connection.channel()
        queue = await channel.declare_queue(
            uuid4().hex, durable=True, arguments={"x-queue-type": "quorum"}
        )
        for _ in range(MAX_WAL_BYTES // len(BODY) + 8):
            await channel.default_exchange.publish(aio_pika.Message(BODY), queue.name)
        await until(is_small)
        await channel.queue_delete(queue.name)


async def test_log_is_limited(servers: EmbeddedServers) -> None:
    await _overfill_and_wait_for_small_log(servers.rabbitmq)


@pytest.mark.long
async def test_log_is_limited_on_the_version_from_conda_forge(tmp_path: Path) -> None:
    rabbitmq = await start_rabbitmq(await find_rabbitmq_4(), tmp_path)
    try:
        await _overfill_and_wait_for_small_log(rabbitmq)
    finally:
        await rabbitmq.stop()
