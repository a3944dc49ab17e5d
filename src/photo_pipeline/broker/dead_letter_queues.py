"""Remove messages from dead-letter queues after they were replayed or discarded."""

import asyncio
from collections.abc import Collection
from typing import Final

import structlog
from aio_pika.abc import AbstractChannel

from photo_pipeline.broker.connection import amqp_errors, connected
from photo_pipeline.broker.topology import Names
from photo_pipeline.domain.dead_letters.case_file import case_id

log = structlog.get_logger()

MAX_MESSAGES: Final = 5000
"""A removal scans at most this many messages, so that the user does not wait too long. Later
messages stay in the queue, and can be found once the messages before them are removed."""

TIMEOUT_S: Final = 15.0  # for each request, because a repeated scan starts from the beginning


class DeadLetterQueues:
    """Remove messages from the dead-letter queues."""

    def __init__(self, url: str, names: Names) -> None:
        self._url = url
        self._names = names
        # A scan keeps the messages that it has read, so a concurrent scan would miss them.
        self._lock = asyncio.Lock()

    async def remove_dead_messages(self, key: str, ids: Collection[str]) -> int:
        """Remove the dead letters *ids* from the queue of *key*; return how many were found.

        Only the matching messages are acknowledged. RabbitMQ requeues all others in order when the
        channel closes. Raises BrokerUnavailableError.
        """
        async with self._lock:
            with amqp_errors():
                async with connected(self._url) as connection:
                    async with asyncio.timeout(TIMEOUT_S):
                        channel = await connection.channel(publisher_confirms=False)
                    removed_count = await self._remove(channel, key, set(ids))
        log.info("dead_letters.taken_out", key=key, wanted=len(ids), found=removed_count)
        return removed_count

    async def _remove(self, channel: AbstractChannel, key: str, remaining_ids: set[str]) -> int:
        queue = await channel.get_queue(self._names.dead_queue(key), ensure=False)
        initial_count = len(remaining_ids)
        for _ in range(MAX_MESSAGES):
            if not remaining_ids:
                break
            message = await queue.get(fail=False, timeout=TIMEOUT_S)
            if message is None:
                break
            id_ = case_id(key, message.message_id, message.body)
            if id_ in remaining_ids:
                await message.ack()
                remaining_ids.discard(id_)
        return initial_count - len(remaining_ids)
