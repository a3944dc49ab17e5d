"""Keep the events that a listener refuses, and publish them again when it accepts events.

RabbitMQ refuses an event if any queue of the exchange is full or lacks a leader. It does not name
that queue, and still delivers to all others. So each repetition is a duplicate for them. While the
refusal lasts, one process therefore probes with one event.

A process that has kept an event tries to become that process, and so does ``reconcile``.
"""

import asyncio
from dataclasses import dataclass, field
from typing import Final, Never

import structlog

from photo_pipeline.domain.messages.bodies import OutcomeEvent, event_of_revision
from photo_pipeline.errors import RetryableError
from photo_pipeline.pipeline.broker.publisher import EventRefusedError, Publisher
from photo_pipeline.runtime.backoff import backoff_s
from photo_pipeline.storage.mongo.events.refused import MongoRefusedEvents, RefusedEvent
from photo_pipeline.storage.mongo.photos import MongoPhotos

log = structlog.get_logger()

INTERVAL_S: Final = 10.0  # how often `reconcile` looks for events that other processes have kept
FIRST_PAUSE_S: Final = 2.0  # a queue usually has a new leader by then
MAX_PAUSE_S: Final = 60.0
LEASE_S: Final = 15.0  # for one page of events, even with slow servers
PAGE_SIZE: Final = 10


@dataclass(slots=True, kw_only=True)
class RefusedEvents:
    """The events that a queue at *exchange* has refused."""

    store: MongoRefusedEvents
    photos: MongoPhotos
    publisher: Publisher
    exchange: str
    process: str
    _are_kept: asyncio.Event = field(default_factory=asyncio.Event)
    _were_found: bool = False
    _tries: int = 0  # since an event was last accepted

    async def keep(self, event: OutcomeEvent) -> None:
        """Store *event* durably. Raises StoreUnavailableError."""
        await self.store.add(RefusedEvent(event.photo_id, event.revision, event.event_id))
        self._are_kept.set()

    async def find(self, _: asyncio.Event) -> int:
        """Look for the events of all processes, because those may have ended."""
        self._were_found = bool(await self.store.first(1))
        if self._were_found:
            self._are_kept.set()
        return 0

    async def check(self) -> None:
        """Raise a RetryableError if the latest call of ``find`` has found events."""
        if self._were_found:
            raise RetryableError(
                f"a queue at the exchange {self.exchange} has refused events, which wait in "
                "MongoDB; find the full queue with rabbitmqctl list_queues name messages, "
                "and start its consumer or delete it"
            )

    async def run(self) -> Never:
        """Publish the kept events. Without any, this sends no query."""
        pause_s = FIRST_PAUSE_S
        while True:
            await self._are_kept.wait()
            await asyncio.sleep(pause_s)
            self._are_kept.clear()  # before the query, so that a concurrent `keep` is noticed
            try:
                pause_s = await self.resend()
            except RetryableError as error:
                log.warning("events.not_resent", error=error.message)
                self._are_kept.set()
            except Exception as error:
                # A single invalid document must not end the process.
                log.exception("events.not_resent", error=str(error))
                self._are_kept.set()
                pause_s = MAX_PAUSE_S

    async def resend(self) -> float:
        """Publish the kept events until one is refused; return the pause before the next call."""
        while page := await self.store.first(PAGE_SIZE):
            if not await self.store.lead(self.process, LEASE_S):
                self._are_kept.set()  # the other process may end before it has sent them
                return LEASE_S
            try:
                await self._publish(page)
            except EventRefusedError:
                self._are_kept.set()
                self._tries += 1
                pause_s = backoff_s(self._tries, first_s=FIRST_PAUSE_S, longest_s=MAX_PAUSE_S)
                await self.store.lead(self.process, pause_s + LEASE_S)
                return pause_s
        return FIRST_PAUSE_S

    async def _publish(self, page: list[RefusedEvent]) -> None:
        found = await self.photos.get_all(list({each.photo_id for each in page}))
        photos = {photo.id: photo for photo in found}
        for refused in page:
            photo = photos.get(refused.photo_id)
            event = photo and event_of_revision(photo, refused.revision, self.publisher.public_url)
            if photo and event and event.event_id == refused.event_id:
                await self.publisher.offer_outcome(event, trace=photo.trace)
                self._tries = 0
            else:  # after an erasure, or the restore of an older backup
                log.info("event.dropped", event_id=refused.event_id, reason="the change is unknown")
            await self.store.remove(refused)
