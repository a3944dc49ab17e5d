"""Retry, postpone or dead-letter the events that a subscriber failed to handle."""

import math
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from typing import Final

import structlog

from photo_pipeline import clock
from photo_pipeline.domain.messages.amqp_headers import ATTEMPT, NOT_BEFORE, RECEIVER, RepeatHeaders
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import RetryableError, StoreUnavailableError
from photo_pipeline.pipeline.broker.deliveries import Delivery
from photo_pipeline.pipeline.broker.publisher import Properties, Publisher
from photo_pipeline.pipeline.worker.dead_letter_headers import dead_letter_headers
from photo_pipeline.pipeline.worker.result import AttemptResult
from photo_pipeline.pipeline.worker.retry import GiveUp, Retry, decide
from photo_pipeline.storage.mongo.events.deliveries import MongoRetries

log = structlog.get_logger()

EVERY_RECEIVER: Final = ""
"""The receiver id of a subscriber that has only one handler."""

MAX_WAIT_S: Final = 86_400.0  # caps Retry-After at the longest delay that settings allow

ATTEMPT_MARGIN_S: Final = 60.0
"""After its delay, an event counts as retrying for this long, while it is queued and handled."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EventFailures:
    """Handle the failures of one subscriber.

    *key* is the routing key that brings a retry back to this subscriber alone. An event gets one
    retry for each of *retry_delays_s*. *queue_delays_s* are the delays of all retry queues.
    *retries* counts the events that wait for a retry.
    """

    key: str
    publisher: Publisher
    worker: str
    retry_delays_s: Sequence[float]
    queue_delays_s: Sequence[float] = ()
    retries: MongoRetries | None = None

    async def handle(self, delivery: Delivery, receiver: str, error: Exception) -> AttemptResult:
        attempt = attempt_of(delivery)
        match decide(error, attempt=attempt, crashes=0, delays_s=self.retry_delays_s):
            case Retry() as retry:
                await self._retry(delivery, receiver, retry, error)
                return retry.result
            case GiveUp(reason):
                log.error("event.failed", code=reason.code, error=reason.message)
                await self._dead_letter(delivery, receiver, error, attempt)
                return AttemptResult.FAILED

    async def _retry(
        self, delivery: Delivery, receiver: str, retry: Retry, error: Exception
    ) -> None:
        """Redeliver the event after the retry's delay, or after a longer Retry-After."""
        retry_after_s = _retry_after_s(error)
        wait_s = round(max(retry.delay_s, retry_after_s), 3)
        event = "event.retrying" if retry.result is AttemptResult.RETRYING else "event.postponed"
        log.warning(event, code=retry.error.code, error=retry.error.message, delay_s=wait_s)
        not_before = None
        if retry_after_s > retry.delay_s:
            not_before = math.ceil(clock.unix_time() + retry_after_s)
        if not isinstance(error, StoreUnavailableError):  # counting needs the database
            await self._start_counting(_message_id(delivery, receiver), retry.attempt, wait_s)
        await self._repeat(delivery, receiver, retry.attempt, retry.delay_s, not_before)

    async def _start_counting(self, message_id: str | None, attempt: int, wait_s: float) -> None:
        """Count an event as retrying, until ``stop_counting`` is called or the entry expires."""
        if not self.retries or not message_id:
            return
        # ``stop_counting`` skips first attempts. So a postponed first attempt gets no margin, or it
        # would still be counted after it has been handled.
        margin_s = ATTEMPT_MARGIN_S if attempt > 1 else 0
        expires_at = utc_now() + timedelta(seconds=wait_s + margin_s)
        with suppress(StoreUnavailableError):  # the retry matters more than its count
            await self.retries.add(self.key, message_id, expires_at)

    async def stop_counting(self, delivery: Delivery) -> None:
        """Stop counting *delivery* as retrying, because no further attempt follows."""
        if self.retries and delivery.message_id and attempt_of(delivery) > 1:
            with suppress(StoreUnavailableError):  # the count expires by itself
                await self.retries.remove(self.key, delivery.message_id)

    async def delay_until(self, delivery: Delivery, not_before: int) -> None:
        """Redeliver the event at the Unix time *not_before*, without using up an attempt."""
        receiver = str(delivery.headers.get(RECEIVER, EVERY_RECEIVER))
        await self._repeat(delivery, receiver, attempt_of(delivery), not_before=not_before)

    async def _repeat(
        self,
        delivery: Delivery,
        receiver: str,
        attempt: int,
        delay_s: float = 0,
        not_before: int | None = None,
    ) -> None:
        """Redeliver the event after *delay_s* seconds, or at the Unix time *not_before*.

        Retry queues have fixed delays, so a long wait may take several passes through them.
        """
        if not_before is not None:
            delays_s = self.queue_delays_s or self.retry_delays_s
            left_s = not_before - clock.unix_time()
            delays_that_fit = (each for each in delays_s if each <= left_s)
            delay_s = max(delays_that_fit, default=min(delays_s))
        properties = repeat_properties(delivery, receiver, attempt=attempt, not_before=not_before)
        await self.publisher.resend(delivery.body, key=self.key, delay_s=delay_s, **properties)

    async def _dead_letter(
        self, delivery: Delivery, receiver: str, error: Exception, attempt: int
    ) -> None:
        headers = dead_letter_headers(
            error,
            worker=self.worker,
            trace=delivery.trace,
            attempt=attempt,
            with_traceback=False,  # libraries quote URLs, and webhook URLs contain secrets
        )
        if receiver:
            headers[RECEIVER] = receiver
        await self.publisher.dead_letter(
            delivery.body,
            key=self.key,
            message_id=_message_id(delivery, receiver),
            photo_id=delivery.correlation_id,
            headers=headers,
        )


def _retry_after_s(error: Exception) -> float:
    """Return how long the receiver has asked us to wait."""
    return min(error.wait_s, MAX_WAIT_S) if isinstance(error, RetryableError) else 0


def attempt_of(delivery: Delivery) -> int:
    # Only our own retries carry a valid header; anything else is a first attempt.
    value = delivery.headers.get(ATTEMPT)
    return value if isinstance(value, int) and value >= 1 else 1


def not_before_of(delivery: Delivery) -> int | None:
    """Return the Unix time at which the receiver's Retry-After ends, if it has sent one."""
    value = delivery.headers.get(NOT_BEFORE)
    return value if isinstance(value, int) else None


def repeat_properties(
    delivery: Delivery, receiver: str, *, attempt: int, not_before: int | None
) -> Properties:
    headers = RepeatHeaders(
        attempt=attempt,
        receiver=receiver or None,
        not_before=not_before,
        **delivery.trace.headers(),
    )
    return Properties(
        message_id=_message_id(delivery, receiver),
        photo_id=delivery.correlation_id,
        headers=headers.encode(),
    )


def _message_id(delivery: Delivery, receiver: str) -> str | None:
    """Return a separate id for each receiver, so that their dead letters are stored separately."""
    has_receiver_suffix = receiver == delivery.headers.get(RECEIVER)
    if receiver == EVERY_RECEIVER or has_receiver_suffix:
        return delivery.message_id
    return f"{delivery.message_id}:{receiver}"
