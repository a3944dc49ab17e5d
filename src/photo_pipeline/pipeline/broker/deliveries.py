"""Handle deliveries concurrently, and settle each of them once."""

import asyncio
import itertools
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import Any, Final

import aiormq.abc
import structlog
from aio_pika.abc import AbstractIncomingMessage

from photo_pipeline.domain.values.trace_context import Trace, trace_of
from photo_pipeline.pipeline.broker.connection import AMQP_ERRORS
from photo_pipeline.runtime.backoff import backoff_s
from photo_pipeline.runtime.lifecycle import cancel_all, wait_for_stop

log = structlog.get_logger()

FIRST_PAUSE_S: Final = 2.0
MAX_PAUSE_S: Final = 30.0


class Settlement(Enum):
    """How to settle a delivery."""

    ACK = auto()  #: its effects are durable
    REQUEUE = auto()  #: it could not be handled now: try again later


@dataclass(frozen=True, slots=True, kw_only=True)
class Delivery:
    """A received message, independent of aio-pika."""

    body: bytes
    headers: Mapping[str, Any]
    message_id: str | None
    correlation_id: str | None
    redelivered: bool
    routing_key: str = ""
    reply_to: str | None = None

    @property
    def trace(self) -> Trace:
        """The trace (W3C Trace Context) that the message belongs to, or a new one."""
        return trace_of(self.headers)


Handler = Callable[[Delivery], Awaitable[Settlement]]


@dataclass(frozen=True, slots=True, kw_only=True)
class ConsumerLimits:
    """How many deliveries a consumer handles at a time, and for how long.

    *handling_s* limits a single call of the handler. The consumer also retries a failed delivery
    for this long before it requeues the message. So twice *handling_s* must stay below RabbitMQ's
    ``consumer_timeout``.

    Requeueing at once would be worse, because RabbitMQ redelivers immediately. Up to version 4.2,
    each requeue also counts towards the delivery limit. At that limit RabbitMQ dead-letters the
    message, and the photo's status does not show the failure.
    """

    prefetch: int
    handling_s: float
    grace_s: float  # how long deliveries may take to finish when the consumer stops


class InFlight:
    """The deliveries in progress.

    Each runs in a task of our own, because aio-pika cancels its tasks when the channel closes.
    """

    def __init__(self, handler: Handler, limits: ConsumerLimits) -> None:
        self._handler = handler
        self._limits = limits
        self._tasks: set[asyncio.Task[None]] = set()
        self.stopping = asyncio.Event()
        self.arrived = 0

    def __len__(self) -> int:
        return len(self._tasks)

    async def on_message(self, message: AbstractIncomingMessage) -> None:
        self.arrived += 1
        if self.stopping.is_set():
            return  # unsettled, so RabbitMQ redelivers it when the connection closes
        task = asyncio.create_task(self._handle(message))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _handle(self, message: AbstractIncomingMessage) -> None:
        delivery = Delivery(
            body=message.body,
            headers=dict(message.headers),
            message_id=message.message_id,
            correlation_id=message.correlation_id,
            redelivered=bool(message.redelivered),
            routing_key=message.routing_key or "",
            reply_to=message.reply_to,
        )
        settlement = Settlement.REQUEUE
        try:  # message.channel raises too, if the channel has closed since the message arrived
            with structlog.contextvars.bound_contextvars(trace_id=delivery.trace.trace_id):
                settlement = await self._until_handled(delivery, message.channel)
            if settlement is Settlement.ACK:
                await message.ack()
            else:
                await message.nack(requeue=True)
        except AMQP_ERRORS as error:
            # The channel of the delivery is closed, so RabbitMQ redelivers the message.
            log.debug("delivery.stale", settlement=settlement.name, error=str(error))

    async def _until_handled(
        self, delivery: Delivery, channel: aiormq.abc.AbstractChannel
    ) -> Settlement:
        """Call the handler until it acknowledges, the time is over, or the consumer stops."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + self._limits.handling_s
        for attempt in itertools.count(1):
            try:
                async with asyncio.timeout(self._limits.handling_s):
                    settlement = await self._handler(delivery)
            except Exception as error:
                log.exception("delivery.handler_failed", error=str(error))
                settlement = Settlement.REQUEUE
            if settlement is Settlement.ACK or loop.time() > deadline:
                return settlement
            pause_s = backoff_s(attempt, first_s=FIRST_PAUSE_S, longest_s=MAX_PAUSE_S)
            is_stopping = await wait_for_stop(self.stopping, pause_s)
            if is_stopping or channel.is_closed:
                break
            # The handler takes ``redelivered`` as a sign of a crash, but this is only a retry.
            delivery = replace(delivery, redelivered=False)
        return Settlement.REQUEUE

    async def drain(self) -> None:
        """Wait for the deliveries in progress up to the grace period, then cancel the rest."""
        grace_s = self._limits.grace_s
        self.stopping.set()
        if self._tasks:
            await asyncio.wait(set(self._tasks), timeout=grace_s)
        if late := set(self._tasks):
            log.warning("drain.incomplete", deliveries=len(late), grace_s=grace_s)
            await cancel_all(*late)
