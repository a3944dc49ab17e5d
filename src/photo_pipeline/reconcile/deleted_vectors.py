"""Remove the vectors of photos that an earlier release has deleted, as in a rolling upgrade."""

import asyncio
from typing import Final

from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.storage.photos import Photos, Selection

INTERVAL_S: Final = 6 * 3600.0


async def remove_deleted_vectors(photos: Photos, stop: asyncio.Event) -> int:
    """Remove the vectors of deleted photos until *stop*; return how many."""
    removed = 0
    async for deleted in photos.ids(Selection(statuses=(PhotoStatus.DELETED,))):
        if stop.is_set():
            break
        if left := await photos.vectors.recipes(deleted):
            for photo_id, (run, _) in (await photos.runs(list(left))).items():
                await photos.vectors.remove(photo_id, run)
            removed += len(left)
    return removed
