"""Detect a consumer that is connected but receives nothing.

Usually RabbitMQ notifies a client whose consumer ends, and the link reconnects. But RabbitMQ may
fail to notify, or the driver may lose the notification. So the watchdog compares RabbitMQ's count
of waiting messages with the deliveries that arrive here.

The watchdog ignores RabbitMQ's count of consumers. In a cluster that mixes version 4.2 with 4.3.0
to 4.3.4, that count may be 0 for a queue that has consumers.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final, Never

import structlog

from photo_pipeline.errors import BrokerUnavailableError, ConsumerStuckError
from photo_pipeline.pipeline.broker.connection import Link
from photo_pipeline.pipeline.broker.queue_counts import QueueCount, count_messages
from photo_pipeline.runtime.periodic import align_to_tick

log = structlog.get_logger()

CHECK_INTERVAL_S: Final = 5.0  # a check is cheap for RabbitMQ, even from 200 processes
MIN_OBSERVATIONS: Final = 3
"""A fault must show in this many observations in a row. A single observation may happen while a
delivery is in transit, or while a restarted RabbitMQ elects a leader."""

MAX_REBUILDS: Final = 5
"""After this many reconnects without a single delivery, the process exits, so that the orchestrator
starts a new process."""

MAX_IDLE_S: Final = 300.0
"""An idle consumer reconnects after this time as a precaution, which affects no photo.

This works around a fault of RabbitMQ 3.10. If a queue is deleted and redeclared within
milliseconds, RabbitMQ still hands messages to its consumers, but they never receive them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ConsumerState:
    """What a consumer knows about itself."""

    queue: str
    arrived: int  # deliveries so far
    in_progress: int
    free: bool  # whether the consumer has room for another delivery


@dataclass(frozen=True, slots=True)
class Observation:
    """The consumer's state and RabbitMQ's counts; *counted* is None if RabbitMQ did not respond."""

    own: ConsumerState
    counted: QueueCount | None


def diagnosis(observations: Sequence[Observation]) -> str | None:
    """Return the fault that the latest observations have in common, or None."""
    recent = observations[-MIN_OBSERVATIONS:]
    if len(recent) < MIN_OBSERVATIONS:
        return None
    counts = [each.counted for each in recent if each.counted is not None]
    if not counts:
        return "RabbitMQ does not respond on this channel"
    has_received = recent[0].own.arrived != recent[-1].own.arrived
    if len(counts) < MIN_OBSERVATIONS or has_received:
        return None
    has_messages = all(count.ready for count in counts)
    has_room = all(each.own.free for each in recent)
    if has_messages and has_room:
        return "messages are waiting but none arrives"
    return None


class Watchdog:
    """Watch one consumer on *link*; *state* returns None while it does not consume."""

    def __init__(self, link: Link, state: Callable[[], ConsumerState | None]) -> None:
        self._link = link
        self._state = state
        self._observations: deque[Observation] = deque(maxlen=MIN_OBSERVATIONS)
        self._rebuilds = 0
        self._arrived = 0
        self._last_busy_at = 0.0

    async def run(self) -> Never:
        """Check the consumer regularly, and reconnect when it is stuck.

        Raises ConsumerStuckError if MAX_REBUILDS new connections have not helped.
        """
        loop = asyncio.get_running_loop()
        self._last_busy_at = loop.time()
        while True:
            await asyncio.sleep(align_to_tick(CHECK_INTERVAL_S))
            await self._observe(loop.time())
            if (fault := diagnosis(tuple(self._observations))) is not None:
                self._rebuild(fault)
            elif self._observations and loop.time() - self._last_busy_at > MAX_IDLE_S:
                self._last_busy_at = loop.time()
                self._observations.clear()
                self._link.rebuild(quietly=True)

    async def _observe(self, now: float) -> None:
        state = self._state()
        try:
            await self._link.check()
        except BrokerUnavailableError:
            state = None  # the link is already reconnecting
        if state is None:
            self._observations.clear()
            return
        has_received = state.arrived != self._arrived
        if state.in_progress or has_received:
            self._last_busy_at = now
        if has_received:
            self._arrived = state.arrived
            self._rebuilds = 0
        queue_count = None
        try:
            count_by_queue = await count_messages(self._link, [state.queue])
            queue_count = count_by_queue[state.queue]
        except BrokerUnavailableError as error:
            log.debug("consumer.not_seen", queue=state.queue, error=error.message)
        self._observations.append(Observation(state, queue_count))

    def _rebuild(self, fault: str) -> None:
        queue = self._observations[-1].own.queue
        self._observations.clear()
        self._rebuilds += 1
        if self._rebuilds > MAX_REBUILDS:
            raise ConsumerStuckError(f"{queue}: {fault}, after {MAX_REBUILDS} new connections")
        log.error("consumer.dead", queue=queue, reason=fault, rebuilds=self._rebuilds)
        self._link.rebuild()
