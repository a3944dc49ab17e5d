"""Remove edited texts that earlier releases have left in tombstones."""

import asyncio
from typing import Final

from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.storage.mongo.client import Database, translated

_BATCH: Final = 1000


async def clear_texts(database: Database, stop: asyncio.Event) -> int:
    """Clear ``texts`` of all deleted photos, until *stop*; return how many had some."""
    photos, cleared = database["photos"], 0
    with translated():
        # In batches, because a single update of a million tombstones would time out.
        found = photos.find({"status": PhotoStatus.DELETED}, {"texts": True}).batch_size(_BATCH)
        while not stop.is_set() and (documents := await found.to_list(_BATCH)):
            if ids := [document["_id"] for document in documents if document.get("texts")]:
                await photos.update_many({"_id": {"$in": ids}}, {"$set": {"texts": {}}})
                cleared += len(ids)
    return cleared
