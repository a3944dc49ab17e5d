"""Handle the outcome events of a queue.

Each delivery goes through these steps: parse, drop repeats, handle, acknowledge. A subscriber with
several receivers, such as webhooks, has one consumer for each receiver.
"""

import asyncio
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Final
from weakref import WeakValueDictionary

import structlog
from cachetools import FIFOCache

from photo_pipeline import clock
from photo_pipeline.domain.messages.amqp_headers import RECEIVER
from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.domain.values.trace_context import tracing
from photo_pipeline.errors import BrokerUnavailableError, UnroutableError
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.broker.publisher import Publisher
from photo_pipeline.pipeline.subscribers import DEFAULT_EVENTS, Handle
from photo_pipeline.pipeline.worker.events.failures import (
    EVERY_RECEIVER,
    EventFailures,
    attempt_of,
    not_before_of,
    repeat_properties,
)
from photo_pipeline.pipeline.worker.result import AttemptResult
from photo_pipeline.runtime.metrics import Metrics

log = structlog.get_logger()

_MAX_SEEN_EVENTS: Final = 10_000
"""This is enough to drop repeats, which arrive within seconds. To recognise repeats after a
restart, a subscriber must store the event ids with its results."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SubscriberConsumer:
    """Handle the deliveries of a subscriber, or of one *receiver* if it has several."""

    name: str
    handle: Handle
    receiver: str = EVERY_RECEIVER
    events: Collection[EventType] = DEFAULT_EVENTS
    failures: EventFailures
    metrics: Metrics
    _seen: FIFOCache[str, None] = field(default_factory=lambda: FIFOCache(_MAX_SEEN_EVENTS))
    _locks: WeakValueDictionary[str, asyncio.Lock] = field(default_factory=WeakValueDictionary)

    async def __call__(self, delivery: Delivery) -> Settlement:
        with (
            structlog.contextvars.bound_contextvars(
                subscriber=self.name, photo_id=delivery.correlation_id
            ),
            tracing(delivery.trace),
        ):
            try:
                not_before = not_before_of(delivery)
                if not_before is not None and not_before > clock.unix_time():
                    await self.failures.delay_until(delivery, not_before)
                    return Settlement.ACK
                result = await self._handle(delivery)
                if result not in (AttemptResult.RETRYING, AttemptResult.POSTPONED):
                    await self.failures.stop_counting(delivery)
                self.metrics.subscriber_events.labels(self.name, result).inc()
            except Exception as failure:  # noqa: BLE001  # never lose the event
                log.warning("event.returned", error=str(failure))
                return Settlement.REQUEUE
            return Settlement.ACK

    async def _handle(self, delivery: Delivery) -> AttemptResult:
        try:
            event = OutcomeEvent.decode(delivery.body)
            # After a lost publisher confirm, two copies of an event arrive together.
            async with self._locks.setdefault(event.event_id, asyncio.Lock()):
                if event.event_id in self._seen:
                    log.info("event.repeated", event_id=event.event_id)
                    return AttemptResult.REPEATED
                if event.type not in self.events:
                    return AttemptResult.IGNORED
                await self.handle(event)
                self._seen[event.event_id] = None
                return AttemptResult.HANDLED
        except Exception as error:  # noqa: BLE001  # failures.handle decides
            return await self.failures.handle(delivery, self.receiver, error)


@dataclass(frozen=True, slots=True, kw_only=True)
class EventDistributor:
    """Copy each event to the queues of its receivers; *keys* has their routing keys by id.

    A slow receiver then delays only its own events. An event that waits too long in a receiver's
    queue returns to the subscriber's queue, and is distributed again.
    """

    keys: Mapping[str, str]
    publisher: Publisher

    async def __call__(self, delivery: Delivery) -> Settlement:
        """Distribute one delivery; if that fails halfway, the receivers drop the repeats."""
        receiver_id = delivery.headers.get(RECEIVER)
        # An event for a removed receiver goes to all receivers: one may be its replacement.
        is_configured = isinstance(receiver_id, str) and receiver_id in self.keys
        receivers = [str(receiver_id)] if is_configured else list(self.keys)
        try:
            await asyncio.gather(*(self._pass_on(delivery, receiver) for receiver in receivers))
        except (BrokerUnavailableError, UnroutableError) as error:
            log.warning("event.returned", photo_id=delivery.correlation_id, error=error.message)
            return Settlement.REQUEUE
        return Settlement.ACK

    async def _pass_on(self, delivery: Delivery, receiver: str) -> None:
        attempt = attempt_of(delivery)
        not_before = not_before_of(delivery)
        properties = repeat_properties(delivery, receiver, attempt=attempt, not_before=not_before)
        await self.publisher.resend(delivery.body, key=self.keys[receiver], **properties)
