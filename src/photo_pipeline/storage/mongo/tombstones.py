"""Remove the texts that earlier releases have left in tombstones."""

import asyncio
from typing import Final

from pymongo import DESCENDING

from photo_pipeline.domain.changes import NO_TEXTS
from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.storage.mongo.client import Database, mongo_errors
from photo_pipeline.storage.mongo.paging import read_pages
from photo_pipeline.storage.mongo.photo_changes import changed_keys

_BATCH: Final = 1000
_CLEARED: Final = {**NO_TEXTS, **changed_keys(NO_TEXTS)}


async def clear_texts(database: Database, stop: asyncio.Event) -> int:
    """Clear the texts of all deleted photos, until *stop*; return how many had some."""
    photos, cleared = database["photos"], 0
    deleted, order = {"status": PhotoStatus.DELETED}, [("_id", DESCENDING)]
    # In pages, because a single update of a million tombstones would time out.
    async for page in read_pages(photos, deleted, order, list(NO_TEXTS), size=_BATCH):
        if stop.is_set():
            break
        if ids := [document["_id"] for document in page if any(map(document.get, NO_TEXTS))]:
            with mongo_errors():
                await photos.update_many({"_id": {"$in": ids}}, {"$set": _CLEARED})
            cleared += len(ids)
    return cleared
