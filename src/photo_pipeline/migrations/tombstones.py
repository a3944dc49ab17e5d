"""Remove the texts and vectors that earlier releases have left in tombstones (deleted photos)."""

import asyncio
from collections.abc import Sequence
from datetime import timedelta
from typing import Final

from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.recovery_records import MongoTombstones
from photo_pipeline.storage.photos import Photos

INTERVAL_S: Final = 3600.0

PAGE_SIZE: Final = 1000
PAGES_PER_ROUND: Final = 25
_END: Final = "end"
"""The bookmark after the only pass. A restored backup brings its own bookmark, or none."""


async def clean_tombstones(
    tombstones: MongoTombstones, photos: Photos, bookmark: MongoBookmark, stop: asyncio.Event
) -> int:
    """Clean the tombstones that follow *bookmark*; return how many texts and vectors were found."""
    cleaned = 0
    after = await bookmark.take(pause=timedelta(0))
    for _ in range(PAGES_PER_ROUND):
        if after is None or after == _END or stop.is_set():
            break
        ids = await tombstones.ids(after, PAGE_SIZE)
        cleaned += await tombstones.clear_texts(ids)
        cleaned += await remove_vectors(ids, photos)
        after = ids[-1] if len(ids) == PAGE_SIZE else _END
        await bookmark.move(after)
    return cleaned


async def remove_vectors(deleted: Sequence[str], photos: Photos) -> int:
    """Remove the vectors of the *deleted* photos; return how many had one."""
    with_vector = await photos.vectors.recipes(deleted)  # omits photos without a vector
    if with_vector:
        runs = await photos.runs(list(with_vector))
        for photo_id, (run, _) in runs.items():
            await photos.vectors.remove(photo_id, run)
    return len(with_vector)
