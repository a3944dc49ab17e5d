"""Keep erased data out of the events that waited in RabbitMQ during an erasure.

An event contains the status document as it was, and may wait for days if its receiver is down. So
each attempt first checks whether the photo or its owner has been erased since.
"""

from copy import replace
from dataclasses import dataclass

import structlog

from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.photo import Erasure
from photo_pipeline.domain.values.status import REVIEW_EVENTS, EventType
from photo_pipeline.domain.views.document import status_document
from photo_pipeline.errors import UnknownJobError
from photo_pipeline.pipeline.subscribers import Handle
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.stores import Stores

log = structlog.get_logger()


@dataclass(frozen=True, slots=True)
class WithoutErasedData:
    """Pass events to *handle*, without the data that was erased since they were published."""

    handle: Handle
    stores: Stores
    public_url: PublicUrl

    async def __call__(self, event: OutcomeEvent) -> None:
        """Handle or drop *event*; may raise StoreUnavailableError."""
        erasure, owner = await self.stores.erasures.state_of(event.photo_id)
        if erasure is None:
            # The photo is not erased. But the event may name a former owner who has been erased.
            transferred = event.owner is not None and event.owner != owner
            if transferred and await self.stores.owners.get(event.owner or "") is None:
                event = await self._with_current_document(event)
        elif erasure.by_owner and event.type in REVIEW_EVENTS:
            # Deliver the event, so that owners cannot hide a report or a decision by erasing.
            event = await self._with_current_document(event)
        elif event.type is not EventType.PHOTO_DELETED:
            log.info("event.dropped", event_id=event.event_id, reason="the photo was erased")
            return
        elif not await self._is_in_progress(erasure):
            # After the erasure has ended, ``photo.deleted`` must no longer name the owner.
            event = await self._with_current_document(event)
        await self.handle(event)

    async def _is_in_progress(self, erasure: Erasure) -> bool:
        try:
            job = await self.stores.jobs.get(erasure.job)
        except UnknownJobError:
            return False
        return job.finished_at is None and job.left > 0

    async def _with_current_document(self, event: OutcomeEvent) -> OutcomeEvent:
        photo = await self.stores.photos.get(event.photo_id)
        if photo.fully_erased:  # the document may still name the owner if the erasure failed
            photo = replace(photo, owner=None)
            event = replace(event, by=None, key_id=None)
        document = status_document(photo, self.public_url, for_event=True)
        return replace(event, owner=photo.owner, photo=document)
