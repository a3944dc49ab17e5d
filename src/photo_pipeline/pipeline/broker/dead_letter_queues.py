"""Remove messages from dead-letter queues after they were replayed or discarded."""

import asyncio
from collections.abc import AsyncGenerator, Collection
from contextlib import aclosing
from dataclasses import dataclass
from typing import Final

import structlog
from aio_pika.abc import AbstractChannel, AbstractIncomingMessage

from photo_pipeline.domain.messages.dead_letters.records import dead_letter_id
from photo_pipeline.pipeline.broker.connection import amqp_errors, connected
from photo_pipeline.pipeline.broker.topology import Names

log = structlog.get_logger()

BATCH_SIZE: Final = 1000
TIMEOUT_S: Final = 15.0  # for each request, because a repeated scan starts from the beginning


@dataclass(eq=False, slots=True)
class _Removal:
    """The messages that one caller wants removed, and how many of them a scan has found."""

    key: str
    ids: frozenset[str]
    found_count: int | None = None


class DeadLetterQueues:
    """Remove messages from the dead-letter queues."""

    def __init__(self, url: str, names: Names) -> None:
        self._url = url
        self._names = names
        # A scan keeps the messages that it has read, so a concurrent scan would miss them.
        self._lock = asyncio.Lock()
        self._waiting: set[_Removal] = set()

    async def remove_dead_messages(self, key: str, ids: Collection[str]) -> int:
        """Remove the dead letters *ids* from the queue of *key*; return how many were found.

        A scan reads every older message too, so one scan serves all callers that wait for it. If
        that scan fails, the next caller begins another. Raises BrokerUnavailableError.
        """
        removal = _Removal(key, frozenset(ids))
        self._waiting.add(removal)
        try:
            async with self._lock:
                if removal.found_count is None:
                    await self._serve_waiting(key)
        finally:
            self._waiting.discard(removal)
        return removal.found_count or 0

    async def _serve_waiting(self, key: str) -> None:
        with amqp_errors():
            async with connected(self._url) as connection:
                async with asyncio.timeout(TIMEOUT_S):
                    channel = await connection.channel(publisher_confirms=False)
                removals = {each for each in self._waiting if each.key == key}
                wanted_ids = {id_ for each in removals for id_ in each.ids}
                found_ids = await self._scan(channel, key, wanted_ids)
        self._waiting -= removals
        for removal in removals:
            removal.found_count = len(removal.ids & found_ids)
        log.info("dead_letters.taken_out", key=key, wanted=len(wanted_ids), found=len(found_ids))

    async def _scan(self, channel: AbstractChannel, key: str, wanted_ids: set[str]) -> set[str]:
        """Acknowledge the wanted messages, and return their ids.

        RabbitMQ requeues all other messages when the channel closes.
        """
        found: dict[str, AbstractIncomingMessage] = {}
        async with aclosing(_read(channel, self._names.dead_queue(key))) as messages:
            async for message in messages:
                id_ = dead_letter_id(key, message.message_id, message.body)
                if id_ in wanted_ids:
                    found[id_] = message
                if len(found) == len(wanted_ids):
                    break
        for message in found.values():
            await message.ack()
        return set(found)


async def _read(
    channel: AbstractChannel, queue_name: str
) -> AsyncGenerator[AbstractIncomingMessage]:
    """Yield all messages of a queue. The caller must not settle any before it stops reading.

    A consumer gets messages much faster than ``get``, but cannot tell that the queue is empty. So
    ``get`` finds out how many messages follow, and the prefetch gives a consumer just that many.
    """
    queue = await channel.get_queue(queue_name, ensure=False)
    inbox = asyncio.Queue[AbstractIncomingMessage]()
    while first := await queue.get(fail=False, timeout=TIMEOUT_S):
        yield first
        if count := min(first.message_count or 0, BATCH_SIZE):
            await channel.set_qos(prefetch_count=count, timeout=TIMEOUT_S)
            consumer_tag = await queue.consume(inbox.put, timeout=TIMEOUT_S)
            for _ in range(count):
                async with asyncio.timeout(TIMEOUT_S):
                    message = await inbox.get()
                yield message
            await queue.cancel(consumer_tag, timeout=TIMEOUT_S)
