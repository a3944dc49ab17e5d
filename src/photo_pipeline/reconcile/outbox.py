"""Flush outboxes that stay pending because of a crash or an outage.

An outbox has the first message of a run, verdicts to publish, or the deletion of a photo's files.
"""

import asyncio
from datetime import timedelta
from typing import Final

import structlog

from photo_pipeline import errors
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.pipeline.broker.publisher import CONFIRM_TIMEOUT_S, MAX_RETRY_S, Publisher
from photo_pipeline.pipeline.outbox import Outbox, is_running
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo.events.dead_letters import MongoDeadLetters
from photo_pipeline.storage.mongo.photos import MongoPhotos

log = structlog.get_logger()

MIN_AGE_S: Final = MAX_RETRY_S + 2 * CONFIRM_TIMEOUT_S
"""The API may still be flushing an outbox that is younger than this."""

INTERVAL_S: Final = 2.0
"""How long an accepted photo waits once RabbitMQ is back."""

RECONNECT_S: Final = 5.0


async def flush_outbox(
    photos: MongoPhotos,
    blobs: Blobs,
    publisher: Publisher,
    metrics: Metrics,
    stop: asyncio.Event,
    *,
    dead_letters: MongoDeadLetters,
) -> int:
    """Flush every outbox older than MIN_AGE_S until *stop*; return how many.

    A photo whose outbox cannot be flushed does not delay the others. While the photo storage is
    down, only one deletion is tried, because each may wait until its time limit. Raises a
    RetryableError when RabbitMQ or MongoDB is unavailable; the other outboxes then stay pending.
    """
    outbox = Outbox(photos, blobs, publisher, dead_letters)
    flushed = 0
    storage_down = False
    before = utc_now() - timedelta(seconds=MIN_AGE_S)
    async for photo in photos.pending_outbox(before=before):
        if stop.is_set():
            break
        if storage_down and photo.status is PhotoStatus.DELETED:
            continue
        fields = {"photo_id": photo.id, "trace_id": photo.trace.trace_id}
        try:
            kind = await _flush(photo, outbox)
        except errors.WrongStorageError:
            continue  # the periodic check of the storage already logs this error
        except errors.BlobUnavailableError as error:
            storage_down = isinstance(error, errors.StorageDownError)
            log.warning("reconcile.not_erased", **fields, error=error.message)
            continue
        except (errors.BrokerUnavailableError, errors.UnroutableError) as error:
            log.warning("reconcile.not_dispatched", **fields, error=error.message)
            await publisher.connected(RECONNECT_S)
            continue
        except errors.RetryableError:
            raise
        except Exception as error:
            # Probably an invalid document. Raising would block all newer outboxes for ever.
            log.exception("reconcile.not_paid", **fields, error=str(error))
            continue
        metrics.reconciled.labels(kind).inc()
        flushed += 1
    return flushed


async def _flush(photo: Photo, outbox: Outbox) -> str:
    """Flush the outbox of *photo*, and return the kind of its work, as a label for the metric."""
    kind = "erase" if photo.status is PhotoStatus.DELETED else "verdict"
    if is_running(photo):
        kind = "dispatch"
        # Record when the message really enters its queue, or it would be considered lost.
        await outbox.photos.queued_again(photo.id, photo.run, at=utc_now())
    await outbox.flush(photo, sends_work=True)
    return kind
