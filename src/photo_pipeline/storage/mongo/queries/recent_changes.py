"""Choose the index for the recently changed photos of some owners.

No index has both ``owner`` and ``updated_at``. So such a query examines either all photos of these
owners, or the recent changes of the whole site. Counts on the indexes show which are fewer.
"""

from datetime import datetime
from typing import Final

from pymongo import ASCENDING

from photo_pipeline.errors import IndexMissingError
from photo_pipeline.storage.mongo.client import Collection, Document, Order, mongo_errors
from photo_pipeline.storage.mongo.queries.sharding import for_counting

BY_CHANGE: Final = [("updated_at", ASCENDING)]
BY_OWNER: Final = [("owner", ASCENDING), ("batch", ASCENDING), ("_id", ASCENDING)]
"""This index lacks the status, so a photo that progresses does not move within it."""

FEW_CHANGES: Final = 50  # examining these photos costs less than a second count
MAX_COUNTED: Final = 1000


async def smaller_index(photos: Collection, query: Document, since: datetime) -> Order:
    """Return BY_OWNER or BY_CHANGE for the photos of *query* that have changed *since*.

    Return None if *query* names no owner, both ranges are large, or an index does not exist yet.
    """
    if "owner" not in query:
        return None
    count = for_counting(photos).count_documents
    try:
        with mongo_errors():
            recent = {"updated_at": {"$gte": since}}
            changed = await count(recent, hint=BY_CHANGE, limit=MAX_COUNTED)
            if changed <= FEW_CHANGES:
                return BY_CHANGE
            owned = await count({"owner": query["owner"]}, hint=BY_OWNER, limit=changed)
    except IndexMissingError:
        return None
    if owned < changed:
        return BY_OWNER
    return BY_CHANGE if changed < MAX_COUNTED else None
