"""Consume a queue, pause while RabbitMQ blocks publishers, and drain at the end."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Final, Never

import structlog
from aio_pika.abc import AbstractChannel

from photo_pipeline.errors import BrokerUnavailableError, RetryableError
from photo_pipeline.pipeline.broker.connection import AMQP_ERRORS, Link, amqp_errors, open_link
from photo_pipeline.pipeline.broker.deliveries import ConsumerLimits, Handler, InFlight
from photo_pipeline.pipeline.broker.topology import Declarations, Topology
from photo_pipeline.pipeline.broker.watchdog import CHECK_INTERVAL_S, ConsumerState, Watchdog
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.periodic import align_to_tick

log = structlog.get_logger()

CONSUME_TIMEOUT_S: Final = 5.0
CANCEL_TIMEOUT_S: Final = 2.0  # while disconnected, a cancel waits for the reconnect
PAUSE_AFTER_S: Final = 5.0  # pause only if publishing is blocked for this long

type Writable = Callable[[float], Awaitable[None]]
"""Wait until RabbitMQ accepts messages; raise BrokerUnavailableError after the timeout."""

type Usable = Callable[[], Awaitable[None]]
"""Raise a RetryableError if a dependency of the handler, such as the storage, is unusable."""


class QueuePausedError(RetryableError):
    """The queue was paused on purpose, so a consumer that takes nothing from it is healthy."""


@asynccontextmanager
async def consuming(
    url: str,
    queue: str,
    handler: Handler,
    *,
    name: str,
    topology: Topology,
    limits: ConsumerLimits,
    writable: Writable,
    usable: Usable | None = None,
    declarations: Declarations | None = None,
) -> AsyncIterator[Consumer]:
    """Consume *queue* while the block runs, and drain at its end.

    A draining consumer takes no new deliveries, and lets those in progress finish within the grace
    period. RabbitMQ redelivers the rest to another consumer. Raises ConsumerStuckError if no
    deliveries arrive although messages are waiting.
    """
    deliveries = InFlight(handler, limits)
    consumer = Consumer(queue, deliveries, limits.prefetch, usable)
    async with open_link(
        url,
        name=f"{name} consumer",
        topology=topology,
        on_up=consumer.on_up,
        declarations=declarations,
    ) as link:
        consumer.link = link
        try:
            async with (
                run_in_background(Watchdog(link, consumer.state).run()),
                run_in_background(consumer.pause_while_blocked(writable, link)),
            ):
                yield consumer
        finally:
            await consumer.stop()
            await deliveries.drain()


class Consumer:
    """Consume one queue, except while paused or stopping."""

    def __init__(
        self, queue: str, deliveries: InFlight, prefetch: int, usable: Usable | None
    ) -> None:
        self._queue = queue
        self._deliveries = deliveries
        self._prefetch = prefetch
        self._usable = usable
        self.link: Link  # set before the first connection
        self._tags: dict[AbstractChannel, str] = {}  # the consumer tag, while consuming
        self._pause_reason: RetryableError | None = None

    async def on_up(self, _: Link, channel: AbstractChannel) -> None:
        await channel.set_qos(prefetch_count=self._prefetch)
        self._tags.clear()
        if not self._pause_reason:
            self._set_pause_reason(await self._unusable())
        await self._consume(channel)

    async def check(self) -> None:
        """Raise BrokerUnavailableError while disconnected, or paused because of a fault."""
        await self.link.check()
        if self._pause_reason and not isinstance(self._pause_reason, QueuePausedError):
            raise BrokerUnavailableError(f"paused: {self._pause_reason.message}")

    def state(self) -> ConsumerState | None:
        """Return the state for the watchdog, or None while no deliveries are expected."""
        if self._pause_reason or self._deliveries.stopping.is_set():
            return None
        in_progress = len(self._deliveries)
        return ConsumerState(
            queue=self._queue,
            arrived=self._deliveries.arrived,
            in_progress=in_progress,
            free=in_progress < self._prefetch,
        )

    async def pause_while_blocked(self, writable: Writable, link: Link) -> Never:
        """Stop consuming while the queue is paused, or while every delivery would fail.

        During a memory or disk alarm, for example, no photo can be forwarded. Its message would be
        requeued and redelivered at once. Up to RabbitMQ 4.2, an alarm of some hours would use up
        the message's delivery limit.
        """
        while True:
            await asyncio.sleep(align_to_tick(CHECK_INTERVAL_S))
            pause_reason = await self._unusable()
            if pause_reason is None:
                pause_reason = await _failure(writable(PAUSE_AFTER_S))
            try:
                channel = await link.channel(timeout_s=0)
            except BrokerUnavailableError:
                continue  # disconnected altogether: the link reconnects
            self._set_pause_reason(pause_reason)
            try:
                with amqp_errors():
                    if pause_reason:
                        await self._cancel()
                    else:
                        await self._consume(channel)
            except BrokerUnavailableError as error:
                log.warning("consumer.not_switched", queue=self._queue, error=error.message)
                link.rebuild()  # it is unknown whether the channel still consumes

    async def _unusable(self) -> RetryableError | None:
        """Return why a dependency of the handler is unusable, or None."""
        if self._usable is None:
            return None
        return await _failure(self._usable())

    def _set_pause_reason(self, reason: RetryableError | None) -> None:
        """Record the *reason* to pause, or None to resume, and log a change."""
        if reason and not self._pause_reason:
            report = log.info if isinstance(reason, QueuePausedError) else log.warning
            report("consumer.paused", queue=self._queue, reason=reason.message)
        elif self._pause_reason and not reason:
            log.info("consumer.resumed", queue=self._queue)
        self._pause_reason = reason

    async def stop(self) -> None:
        """Take no more deliveries; deliveries in progress can still be settled."""
        self._deliveries.stopping.set()
        try:
            await self._cancel()
        except AMQP_ERRORS as error:
            log.debug("consumer.cancel_failed", queue=self._queue, error=str(error))

    async def _consume(self, channel: AbstractChannel) -> None:
        # A reconnect may happen while paused or stopping.
        if self._pause_reason or self._deliveries.stopping.is_set() or channel in self._tags:
            return
        async with asyncio.timeout(CONSUME_TIMEOUT_S):
            queue = await channel.get_queue(self._queue, ensure=False)
            self._tags[channel] = await queue.consume(self._deliveries.on_message)
        log.info("consumer.started", queue=self._queue)

    async def _cancel(self) -> None:
        while self._tags:
            channel, tag = self._tags.popitem()
            async with asyncio.timeout(CANCEL_TIMEOUT_S):
                queue = await channel.get_queue(self._queue, ensure=False)
                await queue.cancel(tag)


async def _failure(check: Awaitable[None]) -> RetryableError | None:
    """Await *check*, and return its RetryableError instead of raising it."""
    try:
        await check
    except RetryableError as error:
        return error
    return None
