"""Find the photos that were processed again with success."""

from collections.abc import AsyncIterator
from datetime import datetime

from pymongo import ASCENDING

from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.queries.paging import read_pages


async def successful_reruns(database: Database, since: datetime) -> AsyncIterator[list[str]]:
    """Yield, in batches, the ids of the photos whose second or later run succeeded *since* then."""
    # The index BY_END has all three fields, so MongoDB reads no photo that is in its first run.
    reruns = {"status": PhotoStatus.DONE, "finished_at": {"$gte": since}, "run": {"$gt": 1}}
    async for page in read_pages(database["photos"], reruns, [("finished_at", ASCENDING)], []):
        yield [document["_id"] for document in page]
