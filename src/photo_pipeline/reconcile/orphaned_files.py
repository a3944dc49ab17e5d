"""Delete stored files that no status document refers to.

A crash can leave a temporary file, an original without a status document, or renditions that a run
has replaced. Such files are never served, but take up space. The sweep also deletes on-demand sizes
that are not in use, because they can be made again.
"""

import asyncio
from collections.abc import Awaitable, Callable, Container, Mapping, Sequence
from contextlib import aclosing
from datetime import UTC, datetime, timedelta
from typing import Final

import structlog

from photo_pipeline.domain.photo import created_at, utc_now
from photo_pipeline.domain.values.status import UNFINISHED, PhotoStatus
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.periodic import SPREAD
from photo_pipeline.storage.blobs import SHARDS, Blobs, is_size
from photo_pipeline.storage.inventory import aged_pages, has_original, is_photo_id, is_shared
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.size_uses import MongoSizeUses
from photo_pipeline.storage.operations.file_removal import needed_keys
from photo_pipeline.storage.photos import Selection
from photo_pipeline.storage.upload_records import read_upload_record, upload_record_key

log = structlog.get_logger()

AGE: Final = timedelta(days=1)
"""A younger file may belong to an upload or a run in progress, which never takes this long."""

AGE_UNKNOWN: Final = timedelta(days=7)
"""The minimum age of files without a status document. A database from last night's backup
does not contain today's photos; this leaves time to notice and repair that."""

INTERVAL_S: Final = 300.0
"""A round sweeps at most one of the storage's 256 shards, so a small library takes about a day."""

MIN_PAUSE: Final = timedelta(seconds=INTERVAL_S * min(SPREAD))
"""The minimum time between two rounds, however many processes run the sweep."""

PHOTOS_PER_ROUND: Final = 2500
"""With MIN_PAUSE, the sweep looks at less than a million photos a day."""


def sweep_task(
    photos: MongoPhotos,
    blobs: Blobs,
    metrics: Metrics,
    bookmark: MongoBookmark,
    size_uses: MongoSizeUses,
) -> Callable[[asyncio.Event], Awaitable[int]]:
    """Return a periodic task that resumes at *bookmark*; it may raise a RetryableError."""

    async def sweep_next(stop: asyncio.Event) -> int:
        written_before = datetime.now(UTC) - AGE  # file times do not come from MongoDB's clock
        deleted_count = await blobs.drop_stale(before=written_before)
        metrics.reconciled.labels("stale").inc(deleted_count)
        if (position := await bookmark.take(MIN_PAUSE)) is None:
            return deleted_count  # the last round, perhaps of another process, was too recent
        # The position is "<shard>" or "<shard>/<last photo id>", and empty in the first round.
        shard, _, last_photo_id = (position or SHARDS[0]).partition("/")
        next_shard = SHARDS[(SHARDS.index(shard) + 1) % len(SHARDS)]
        # If the listing fails, the next round skips the rest of this shard, so that an unreadable
        # folder cannot block the other shards.
        await bookmark.move(next_shard)
        photos_left = PHOTOS_PER_ROUND
        async with aclosing(aged_pages(blobs, shard, written_before, last_photo_id)) as pages:
            async for page in pages:
                # Move the bookmark first, so that an undeletable file cannot block the sweep.
                await bookmark.move(f"{shard}/{max(page)}")
                size_keys = [key for keys in page.values() for key in keys if is_size(key)]
                used = await size_uses.used(size_keys) if size_keys else set()
                deleted_count += await sweep(page, photos, blobs, metrics, stop, used=used)
                photos_left -= len(page)
                if photos_left <= 0 or stop.is_set():
                    return deleted_count
        await bookmark.move(next_shard)
        return deleted_count

    return sweep_next


async def sweep(
    aged: Mapping[str, Sequence[str]],
    photos: MongoPhotos,
    blobs: Blobs,
    metrics: Metrics,
    stop: asyncio.Event,
    *,
    used: Container[str] = (),
) -> int:
    """Delete the orphans among the *aged* keys, which are grouped by photo id; return how many.

    The *used* on-demand sizes stay, unless their photo is deleted. May raise a RetryableError.
    """
    deleted_count = 0
    picture_keys_by_id = await photos.picture_keys(list(aged))
    has_unknown_photos = len(picture_keys_by_id) < len(aged)
    storage_is_shared = has_unknown_photos and await is_shared(blobs)
    for photo_id, keys in aged.items():
        if stop.is_set():
            break
        if photo_id in picture_keys_by_id:
            picture_keys = picture_keys_by_id[photo_id]  # empty if the photo is deleted
            other_keys = list(keys)
            if picture_keys:
                known_keys = {*picture_keys, upload_record_key(photo_id)}
                other_keys = [key for key in keys if key not in known_keys and key not in used]
            orphans = await _orphans(photo_id, other_keys, photos) if other_keys else []
        elif not storage_is_shared and await _was_never_accepted(photo_id, photos, blobs):
            orphans = list(keys)
        else:
            continue  # it may be a photo of another installation, or of a lost document
        for key in orphans:
            if not is_size(key):
                log.warning("reconcile.orphan", photo_id=photo_id, key=key)
            await blobs.delete(key)
            metrics.reconciled.labels("orphan").inc()
            deleted_count += 1
    return deleted_count


async def _orphans(photo_id: str, keys: list[str], photos: MongoPhotos) -> list[str]:
    found = await photos.get_all([photo_id])
    if not found or found[0].status in UNFINISHED:
        return []  # the document is unreadable, or the run may still write files
    needed = needed_keys(found[0])
    return [key for key in keys if key not in needed]


async def _was_never_accepted(photo_id: str, photos: MongoPhotos, blobs: Blobs) -> bool:
    """Return whether the upload of a photo without a status document has certainly failed.

    A database without any older photo proves nothing: it is probably new, or the wrong database.
    """
    if not is_photo_id(photo_id) or utc_now() - created_at(photo_id) < AGE_UNKNOWN:
        return False
    # Only an accepted upload gets a record, so `recover` can bring this photo back.
    if await read_upload_record(photo_id, blobs) and await has_original(photo_id, blobs):
        return False
    older = await photos.page(Selection(statuses=tuple(PhotoStatus), before=photo_id), limit=1)
    return bool(older)
