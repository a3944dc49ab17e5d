"""Record every dead letter in MongoDB, and remove those that are obsolete.

A record can be read without RabbitMQ, which routes a copy of each dead letter to our queue.
Several replicas may run, and a copy may arrive twice. The duplicate has the same id, and is
ignored.
"""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from copy import replace
from dataclasses import dataclass
from typing import Final

import structlog
from pydantic import ValidationError

from photo_pipeline.domain.messages.dead_letters.records import (
    CaseEntry,
    CaseState,
    DeadLetterRecord,
    new_record,
    photo_id_of,
)
from photo_pipeline.domain.messages.dead_letters.replay import is_of_deletion, is_of_stage
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.errors import RetryableError
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.outbox import RemoveDeadMessages, try_to_remove
from photo_pipeline.reconcile.deleted_texts import erase_of_deleted
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.mongo.events.dead_letters import DeadLetterSelection, MongoDeadLetters
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import find_photo

log = structlog.get_logger()

PREFETCH: Final = 10  # an outage may cause thousands at once; each takes a few quick queries


@dataclass(frozen=True, slots=True, kw_only=True)
class DeadLetterRecorder:
    """Handle the copies of dead letters; *discard* removes the dead letters of an erased photo."""

    dead_letters: MongoDeadLetters
    photos: MongoPhotos
    remove_dead_messages: RemoveDeadMessages
    metrics: Metrics
    discard: Callable[[Photo], Awaitable[None]] | None = None

    async def __call__(self, delivery: Delivery) -> Settlement:
        try:
            await self._record(delivery)
        except RetryableError as error:
            log.warning("dead_letter.not_filed_yet", code=error.code, error=error.message)
            return Settlement.REQUEUE
        except Exception as error:
            # Only the copy is lost: the dead letter itself stays in its queue.
            log.exception("dead_letter.not_filed", stage=delivery.routing_key, error=str(error))
        return Settlement.ACK

    async def _record(self, delivery: Delivery) -> None:
        photo_id = photo_id_of(delivery.body, delivery.correlation_id)
        photo: Photo | None = None
        with suppress(ValidationError):  # an invalid status document
            photo = await find_photo(self.photos, photo_id)
        record = new_record(
            stage=delivery.routing_key,
            body=delivery.body,
            headers=delivery.headers,
            message_id=delivery.message_id,
            photo_id=photo_id,
            photo=photo,
            at=utc_now(),
        )
        if photo is not None and is_of_deletion(record, photo):
            record = replace(record, is_deletion_event=True)
        is_new = await self.dead_letters.file(record)
        if photo is not None:
            # If the photo was deleted meanwhile, its deletion has missed the new record.
            erased_records = await erase_of_deleted([photo.id], self.dead_letters, self.photos)
            if erased_records and self.discard:
                photo = await self.photos.get(photo.id)
                if photo.erasure:
                    await self.discard(photo)
                    # Report no dead letter of an erased photo, except the event of its deletion.
                    if not is_of_deletion(record, photo):
                        return
            if is_of_stage(record):  # not of a subscriber
                await self._close_earlier(record, photo)
        if is_new:
            self._report(record, photo_id)

    def _report(self, record: DeadLetterRecord, photo_id: str | None) -> None:
        self.metrics.dead_letters.labels(record.stage, record.error.code).inc()
        log.error(
            "dead_letter.filed",
            id=record.id,
            stage=record.stage,
            fingerprint=record.fingerprint,
            photo_id=photo_id,
            code=record.error.code,
            error=record.error.message,
        )

    async def _close_earlier(self, record: DeadLetterRecord, photo: Photo) -> None:
        """Close the records from earlier runs of this stage, so that the photo is counted once."""
        selection = DeadLetterSelection(state=CaseState.OPEN, stage=record.stage, photo_id=photo.id)
        records = [each async for each in self.dead_letters.oldest(selection)]
        records.sort(key=lambda each: each.died_at)
        earlier_ids = [each.id for each in records[:-1]]
        if not earlier_ids:
            return
        entry = CaseEntry(at=utc_now(), action=CaseState.REPLAYED, run=photo.run)
        for dead_letter_id in earlier_ids:
            await self.dead_letters.close(dead_letter_id, entry)
        await try_to_remove(record.stage, earlier_ids, self.remove_dead_messages)
