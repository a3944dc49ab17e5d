"""Delete stored files that no status document refers to.

A process that dies during an upload leaves a temporary file. If it dies before it inserts the
status document, it leaves an original; between record and deletion of replaced renditions, it
leaves those. Such files are never served, but take up space. On-demand sizes are deleted in the
same way, and made again on request.
"""

import asyncio
import itertools
import random
from collections.abc import Awaitable, Callable
from datetime import timedelta
from typing import Final

import structlog

from photo_pipeline.domain.photo import created_at, utc_now
from photo_pipeline.domain.status import UNFINISHED, PhotoStatus
from photo_pipeline.errors import UnknownPhotoError
from photo_pipeline.metrics import Metrics
from photo_pipeline.storage.blobs import SHARDS, Blobs, is_size
from photo_pipeline.storage.inventory import is_photo_id, is_shared, recorded_files
from photo_pipeline.storage.photos import Photos, Selection

log = structlog.get_logger()

AGE: Final = timedelta(days=1)
"""A younger file may belong to an upload or a run in progress; none takes this long."""

AGE_UNKNOWN: Final = timedelta(days=7)
"""The minimum age of files without a status document. A database restored from last night's backup
does not contain today's photos; this leaves time to notice and repair that."""

INTERVAL_S: Final = 300.0
"""Sweeps the 256 shards one by one within a day, without load peaks on a large storage."""


def sweep_task(
    photos: Photos, blobs: Blobs, metrics: Metrics
) -> Callable[[asyncio.Event], Awaitable[int]]:
    """Return a periodic task that sweeps another shard each time; it may raise a RetryableError.

    Their order is random, so that several replicas, or one that restarts often, cover them all.
    """
    shards = itertools.cycle(random.sample(SHARDS, len(SHARDS)))

    async def sweep_next(stop: asyncio.Event) -> int:
        stale = await blobs.drop_stale(before=utc_now() - AGE)
        metrics.reconciled.labels("stale").inc(stale)
        return stale + await sweep(next(shards), photos, blobs, metrics, stop)

    return sweep_next


async def sweep(
    shard: str, photos: Photos, blobs: Blobs, metrics: Metrics, stop: asyncio.Event
) -> int:
    """Delete the orphaned files of *shard*; return how many. May raise a RetryableError."""
    deleted = 0
    shared = await is_shared(blobs)
    async for photo_id, keys in blobs.aged(shard, before=utc_now() - AGE):
        if stop.is_set():
            break
        for key in await _orphans(photo_id, keys, photos, shared=shared):
            if not is_size(key):
                log.warning("reconcile.orphan", photo_id=photo_id, key=key)
            await blobs.delete(key)
            metrics.reconciled.labels("orphan").inc()
            deleted += 1
    return deleted


async def _orphans(photo_id: str, keys: list[str], photos: Photos, *, shared: bool) -> list[str]:
    try:
        photo = await photos.get(photo_id)
    except UnknownPhotoError:
        if shared or not await _was_never_accepted(photo_id, photos):
            return []  # it may be a photo of another installation, or of a lost document
        return keys
    if photo.status in UNFINISHED:
        return []  # the run may still write files
    recorded = {} if photo.status is PhotoStatus.DELETED else recorded_files(photo)
    return [key for key in keys if key not in recorded]


async def _was_never_accepted(photo_id: str, photos: Photos) -> bool:
    """Return whether the upload of a photo without a status document has certainly failed.

    If the database knows no older photo either, it is probably empty or the wrong one.
    """
    if not is_photo_id(photo_id) or utc_now() - created_at(photo_id) < AGE_UNKNOWN:
        return False
    older = await photos.page(Selection(statuses=tuple(PhotoStatus), before=photo_id), limit=1)
    return bool(older)
