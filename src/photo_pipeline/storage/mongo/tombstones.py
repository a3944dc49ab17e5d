"""Remove edited texts that earlier releases have left in tombstones."""

import asyncio
from typing import Final

from pymongo import DESCENDING

from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.storage.mongo.client import Database, mongo_errors
from photo_pipeline.storage.mongo.paging import read_pages

_BATCH: Final = 1000


async def clear_texts(database: Database, stop: asyncio.Event) -> int:
    """Clear ``texts`` of all deleted photos, until *stop*; return how many had some."""
    photos, cleared = database["photos"], 0
    deleted, order = {"status": PhotoStatus.DELETED}, [("_id", DESCENDING)]
    # In pages, because a single update of a million tombstones would time out.
    async for page in read_pages(photos, deleted, order, ["texts"], size=_BATCH):
        if stop.is_set():
            break
        if ids := [document["_id"] for document in page if document.get("texts")]:
            with mongo_errors():
                await photos.update_many({"_id": {"$in": ids}}, {"$set": {"texts": {}}})
            cleared += len(ids)
    return cleared
