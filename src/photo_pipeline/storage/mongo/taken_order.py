"""Read photos in the order of ``domain/search/taken_order.py``."""

from collections.abc import Iterator
from typing import Final

from pymongo import DESCENDING

from photo_pipeline.domain.search.taken_order import AFTER_PERIOD, TakenKey
from photo_pipeline.domain.texts import TAKEN_AT
from photo_pipeline.storage.mongo.client import Collection, Document, mongo_errors

_BY_ID: Final = [("_id", DESCENDING)]
_BY_TIME: Final = [(TAKEN_AT, DESCENDING), *_BY_ID]


async def page_by_taken(
    photos: Collection,
    matching: Document,
    after: TakenKey | None,
    limit: int,
    fields: Document | None = None,
) -> list[Document]:
    """Return at most *limit* matching documents that follow the position *after*."""
    documents: list[Document] = []
    for query, order in _ranges(matching, after):
        if (missing := limit - len(documents)) > 0:
            with mongo_errors():
                found = photos.find(query, fields, sort=order, limit=missing)
                documents += await found.to_list(missing)
    return documents


def _ranges(
    matching: Document, after: TakenKey | None
) -> Iterator[tuple[Document, list[tuple[str, int]]]]:
    """Yield queries for consecutive ranges of the index.

    A single query would read all photos with the same time again for each page, and thousands of
    scans may have the same date.
    """
    bounds = matching.get(TAKEN_AT, {"$gte": "", "$lt": AFTER_PERIOD})  # None: only undated photos
    if bounds and (after is None or after.taken_at):
        if after is not None:
            if bounds["$gte"] <= after.taken_at < bounds["$lt"]:
                yield {**matching, TAKEN_AT: after.taken_at, "_id": {"$lt": after.id}}, _BY_ID
            bounds = {**bounds, "$lt": min(after.taken_at, bounds["$lt"])}
        yield {**matching, TAKEN_AT: bounds}, _BY_TIME
    if matching.get(TAKEN_AT) is None:
        following = {"_id": {"$lt": after.id}} if after and not after.taken_at else {}
        yield {**matching, TAKEN_AT: None, **following}, _BY_ID
