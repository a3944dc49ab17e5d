"""Flush the outbox of a status document: publish its pending messages, and delete its files.

A change and its entry in the outbox are one atomic update of the status document. The API flushes
the outbox at once. If RabbitMQ or the storage is down, or the process dies, ``reconcile`` flushes
it later.
"""

from collections.abc import Awaitable, Callable, Collection, Sequence

import structlog

from photo_pipeline.broker.publisher import Publisher
from photo_pipeline.domain import messages
from photo_pipeline.domain.dead_letters.case_file import CaseFile, CaseState
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.status import UNFINISHED
from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.file_removal import remove_deleted
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo.events.dead_letters import CaseSelection, MongoDeadLetters
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from photo_pipeline.storage.photos import Photos

log = structlog.get_logger()

RemoveDeadMessages = Callable[[str, Collection[str]], Awaitable[int]]


async def begin_run(photo: Photo, photos: Photos, publisher: Publisher) -> None:
    """Publish that a run of *photo* begins; flush its outbox unless it is a background upload.

    Raises BrokerUnavailableError or StoreUnavailableError; the outbox then stays pending.
    """
    await publisher.status(messages.latest_event(photo), trace=photo.trace)
    if photo.background:
        return  # reconcile starts it when no other photo waits
    # Publish pending moderation verdicts first, because dispatch clears the whole outbox.
    await publish_verdicts(photo, publisher)
    await dispatch(photo, photos, publisher)


async def dispatch(photo: Photo, photos: Photos, publisher: Publisher) -> None:
    """Publish the first message of a run, then clear the outbox.

    If the process dies in between, the message is repeated, which stages tolerate, but never lost.
    Raises BrokerUnavailableError or StoreUnavailableError; the outbox then stays pending.
    """
    await publisher.work(messages.first_message(photo), trace=photo.trace)
    await photos.clear_outbox(photo.id, photo.run, seen=photo.revision)
    log.info("photo.dispatched", photo_id=photo.id)


async def start_background(photo: Photo, photos: Photos, publisher: Publisher) -> bool:
    """Start a background upload; return whether it was still waiting.

    If the process dies after marking the photo as started, ``reconcile`` dispatches the photo.
    Raises BrokerUnavailableError or StoreUnavailableError.
    """
    await publish_verdicts(photo, publisher)  # first, because the start overwrites the outbox
    started = await photos.end_background(photo, at=utc_now())
    if started is None:
        return False
    await dispatch(started, photos, publisher)
    return True


async def erase_deleted(
    photo: Photo, photos: Photos, blobs: Blobs, publisher: Publisher, dead_letters: MongoDeadLetters
) -> str | None:
    """Publish that *photo* was marked as deleted, then ``erase`` it."""
    await publisher.status(messages.latest_event(photo), trace=photo.trace)
    return await erase(photo, photos, blobs, publisher, dead_letters)


async def erase(
    photo: Photo, photos: Photos, blobs: Blobs, publisher: Publisher, dead_letters: MongoDeadLetters
) -> str | None:
    """Erase the dead letters, vector and blobs of a deleted photo, and publish the deletion.

    A photo in the trash keeps its vector and blobs.

    Return the reason if the storage keeps old versions of the blobs. Raises BlobUnavailableError,
    BrokerUnavailableError or StoreUnavailableError; the outbox then stays pending.
    """
    await dead_letters.erase([photo.id], utc_now())
    why_kept = await remove_deleted(photo, photos, blobs)
    await publisher.outcome(messages.deletion_event(photo, publisher.public_url), trace=photo.trace)
    # If the photo was restored meanwhile, its revision differs, and the outbox stays pending.
    await photos.clear_outbox(photo.id, photo.run, photo.revision)
    log.info("photo.erased", photo_id=photo.id)
    return why_kept


async def publish_review(photo: Photo, photos: Photos, publisher: Publisher) -> None:
    """Publish the latest change of *photo*, such as a report or a decision."""
    await publisher.status(messages.latest_event(photo), trace=photo.trace)
    await send_verdicts(photo, photos, publisher)


async def publish_restore(photo: Photo, photos: Photos, publisher: Publisher) -> None:
    """Publish that *photo* was restored from the trash, and resume its run if it has one."""
    if is_running(photo):
        await begin_run(photo, photos, publisher)
    else:
        await publish_review(photo, photos, publisher)


async def erase_dead_letters(
    photo: Photo,
    dead_letters: MongoDeadLetters,
    erasures: MongoErasures,
    remove: RemoveDeadMessages,
) -> None:
    """Remove the dead letters of an erased photo from RabbitMQ, then their records in MongoDB."""
    selection = CaseSelection(state=CaseState.OPEN, photo_id=photo.id)
    await remove_messages([case async for case in dead_letters.oldest(selection)], remove)
    await erasures.erase_case_files(photo)


async def remove_messages(cases: Sequence[CaseFile], remove: RemoveDeadMessages) -> None:
    """Remove the messages of *cases* from their dead-letter queues; a failure is only logged."""
    for stage in dict.fromkeys(case.stage for case in cases):
        await try_to_remove(stage, [case.id for case in cases if case.stage == stage], remove)


async def try_to_remove(stage: str, case_ids: Collection[str], remove: RemoveDeadMessages) -> None:
    try:
        await remove(stage, case_ids)
    except BrokerUnavailableError as error:
        # A removed subscriber has no queue any more, which must not block the other stages.
        # A leftover message does no harm, and a repeated discard or a full scan removes it.
        log.warning("dead_letter.not_taken_out", stage=stage, error=error.message)


async def send_verdicts(photo: Photo, photos: Photos, publisher: Publisher) -> None:
    """Publish the pending verdicts on a photo, then clear the outbox.

    If the process dies in between, the events are repeated with the same ids. The outbox stays
    pending if another verdict was given meanwhile, or if it may also hold the first message of a
    run. Raises BrokerUnavailableError or StoreUnavailableError.
    """
    await publish_verdicts(photo, publisher)
    if not is_running(photo):
        await photos.clear_outbox(photo.id, photo.run, photo.revision)


def is_running(photo: Photo) -> bool:
    return photo.status in UNFINISHED and not photo.background


async def publish_verdicts(photo: Photo, publisher: Publisher) -> None:
    """Publish pending verdicts without clearing the outbox; may raise BrokerUnavailableError."""
    if photo.owed_since is None:
        return
    for event in messages.verdict_events(photo, publisher.public_url, since=photo.owed_since):
        await publisher.outcome(event, trace=photo.trace)
        log.info("verdict.published", photo_id=photo.id, event_id=event.event_id)
