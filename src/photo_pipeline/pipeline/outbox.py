"""Flush the outbox of a status document: publish its pending messages, and delete its files.

A change and its entry in the outbox are one atomic update of the status document. The API flushes
the outbox at once. If RabbitMQ or the storage is down, or the process dies, ``reconcile`` flushes
it later.
"""

from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import dataclass

import structlog

from photo_pipeline.domain.messages import bodies
from photo_pipeline.domain.messages.dead_letters.records import CaseState, DeadLetterRecord
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.values.status import UNFINISHED, EventType, PhotoStatus
from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.pipeline.broker.publisher import Publisher
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo.events.dead_letters import DeadLetterSelection, MongoDeadLetters
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.operations.file_removal import remove_deleted

log = structlog.get_logger()

type RemoveDeadMessages = Callable[[str, Collection[str]], Awaitable[int]]


@dataclass(frozen=True, slots=True)
class Outbox:
    """Does the work that a change has left, as far as the status document shows it.

    Both methods return the reason if the storage keeps old versions of a deleted photo's files.
    They may raise a RetryableError, and the outbox then stays pending.
    """

    photos: MongoPhotos
    blobs: Blobs
    publisher: Publisher
    dead_letters: MongoDeadLetters

    async def publish(self, photo: Photo) -> str | None:
        """Publish the change that has just led to *photo*, and flush the outbox."""
        await self.publisher.status(bodies.latest_event(photo), trace=photo.trace)
        begins_run = photo.timeline[-1].type is EventType.PHOTO_QUEUED
        return await self.flush(photo, sends_work=begins_run)

    async def flush(self, photo: Photo, *, sends_work: bool) -> str | None:
        """Do the pending work. If the process dies meanwhile, it is repeated with the same ids.

        Without *sends_work*, the outbox of a running photo stays pending, because it may also have
        the first message of the run.
        """
        why_kept = None
        if _deletion_is_pending(photo):
            await self.dead_letters.erase([photo.id], utc_now())
            why_kept = await remove_deleted(photo, self.photos, self.blobs)
        await _publish_events(photo, self.publisher)
        if is_running(photo):
            if sends_work:
                await dispatch(photo, self.photos, self.publisher)
        elif photo.owed_since:
            # After another change, such as a verdict or a restore, the outbox stays pending.
            await self.photos.clear_outbox(photo.id, photo.run, photo.revision)
        return why_kept


def _deletion_is_pending(photo: Photo) -> bool:
    """Return whether the outbox has a deletion, and not only changes in the trash."""
    if photo.status is not PhotoStatus.DELETED:
        return False
    if photo.deletion is photo.timeline[-1]:
        return True
    return photo.owed_since is not None and photo.owed_since <= photo.deletion.at


async def dispatch(photo: Photo, photos: MongoPhotos, publisher: Publisher) -> None:
    """Publish the first message of a run, then clear the outbox.

    If the process dies in between, the message is repeated, which stages tolerate, but never lost.
    Raises BrokerUnavailableError or StoreUnavailableError; the outbox then stays pending.
    """
    await publisher.work(bodies.first_message(photo), trace=photo.trace)
    await photos.clear_outbox(photo.id, photo.run, seen=photo.revision)
    log.info("photo.dispatched", photo_id=photo.id, trace_id=photo.trace.trace_id)


async def start_background(photo: Photo, photos: MongoPhotos, publisher: Publisher) -> bool:
    """Start a background upload; return whether it was still waiting, and unchanged.

    If the process dies after marking the photo as started, ``reconcile`` dispatches the photo.
    Raises BrokerUnavailableError or StoreUnavailableError.
    """
    await _publish_events(photo, publisher)  # the start overwrites the outbox
    started = await photos.end_background(photo, at=utc_now())
    if started is None:
        return False
    await dispatch(started, photos, publisher)
    return True


async def erase_dead_letters(
    photo: Photo,
    dead_letters: MongoDeadLetters,
    erasures: MongoErasures,
    remove: RemoveDeadMessages,
) -> None:
    """Remove the dead letters of an erased photo from RabbitMQ, then their records in MongoDB."""
    selection = DeadLetterSelection(state=CaseState.OPEN, photo_id=photo.id)
    await remove_messages([record async for record in dead_letters.oldest(selection)], remove)
    await erasures.erase_dead_letter_records(photo)


async def remove_messages(records: Sequence[DeadLetterRecord], remove: RemoveDeadMessages) -> None:
    """Remove the messages of *records* from their dead-letter queues; a failure is only logged."""
    for stage in dict.fromkeys(record.stage for record in records):
        await try_to_remove(
            stage, [record.id for record in records if record.stage == stage], remove
        )


async def try_to_remove(
    stage: str, dead_letter_ids: Collection[str], remove: RemoveDeadMessages
) -> bool:
    """Return whether RabbitMQ could be asked to remove the messages."""
    try:
        await remove(stage, dead_letter_ids)
    except BrokerUnavailableError as error:
        # A removed subscriber has no queue any more, which must not block the other stages.
        # A leftover message does no harm, and a repeated discard or a full scan removes it.
        log.warning("dead_letter.not_taken_out", stage=stage, error=error.message)
        return False
    return True


def is_running(photo: Photo) -> bool:
    return photo.status in UNFINISHED and not photo.background


async def _publish_events(photo: Photo, publisher: Publisher) -> None:
    """Publish the pending events in their order, without clearing the outbox."""
    events = []
    if photo.owed_since:
        events += bodies.outbox_events(photo, publisher.public_url, since=photo.owed_since)
    if _deletion_is_pending(photo):
        events.append(bodies.deletion_event(photo, publisher.public_url))
    for event in sorted(events, key=lambda each: each.revision):
        await publisher.outcome(event, trace=photo.trace)
        is_deletion = event.type is EventType.PHOTO_DELETED
        name = "deletion.published" if is_deletion else "verdict.published"
        log.info(name, photo_id=photo.id, event_id=event.event_id, trace_id=photo.trace.trace_id)
