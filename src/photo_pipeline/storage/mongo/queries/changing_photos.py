"""Read a page of photos that has each photo once, even if its status changes during the read.

A query is no snapshot: MongoDB lets writes interrupt it. Most indexes of photos contain the status,
so a photo can move within the index, and the query then skips or repeats it. In the index of
``updated_at``, photos only move forward, so a second query finds the changed photos there, or
in an owner's index without the status. The read concern "snapshot" would need a replica set.
"""

from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta
from operator import itemgetter
from typing import Final

from pymongo import ASCENDING, DESCENDING

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.publication import PUBLISHED_AT
from photo_pipeline.errors import IndexMissingError
from photo_pipeline.storage.mongo.client import (
    TIMEOUT_MS,
    Collection,
    Document,
    Fields,
    find_all,
    mongo_errors,
)
from photo_pipeline.storage.mongo.queries.index_choice import index_for_list
from photo_pipeline.storage.mongo.queries.recent_changes import BY_CHANGE, smaller_index

_LONGEST_WRITE: Final = timedelta(milliseconds=TIMEOUT_MS)  # ``updated_at`` is set before a write
_IDS_PER_BATCH: Final = 5000

_BY_ID: Final = [("_id", ASCENDING)]

type _Sort = Sequence[tuple[str, int]]


async def find_photos(
    photos: Collection,
    query: Document,
    fields: Fields,
    *,
    sort: _Sort,
    limit: int,
    changes_index: _Sort | None = None,
) -> list[Document]:
    """Return the first *limit* photos that match *query*.

    The fields of *sort* must have one direction, and be among *fields*. Several calls for the
    same owners can share a *changes_index* from ``index_for_changes``.
    """
    if not _photos_can_move(query):
        return await _find(photos, query, fields, sort, limit)
    index = changes_index or await index_for_changes(photos, query)
    size = limit
    while True:
        since = utc_now() - _LONGEST_WRITE
        page = await _find(photos, query, fields, sort, size)
        is_last_page = len(page) < size
        conditions = [query, {"updated_at": {"$gte": since}}]
        if not is_last_page:
            conditions.append(_up_to(page[-1], sort))
        if changed_ids := await _changed_ids(photos, {"$and": conditions}, index):
            skipped_ids = changed_ids.difference(document["_id"] for document in page)
            page += await _read(photos, skipped_ids, query, fields)
            page = _sorted_once_each(page, sort)
        if is_last_page or len(page) >= limit:
            return page[:limit]
        size *= 2  # repeated photos took the place of others, and a short page would end a list


async def _find(
    photos: Collection, query: Document, fields: Fields, sort: _Sort, limit: int
) -> list[Document]:
    if index := index_for_list(query, sort):
        with suppress(IndexMissingError):  # a new database has no indexes yet
            return await find_all(photos, query, fields, sort=sort, limit=limit, hint=index)
    return await find_all(photos, query, fields, sort=sort, limit=limit)


async def index_for_changes(photos: Collection, query: Document) -> _Sort:
    """Return the index in which ``find_photos`` looks for the photos that change meanwhile."""
    if not _photos_can_move(query):  # it does not look, so save the counts
        return BY_CHANGE
    return await smaller_index(photos, query, utc_now() - _LONGEST_WRITE) or BY_CHANGE


def _photos_can_move(query: Document) -> bool:
    match query:
        case {"status": {"$in": [_]}}:  # a photo with a new status no longer matches
            return False
        case {"owner": str(), "folder": str()}:  # the indexes of a folder lack the status
            return PUBLISHED_AT in query  # they lack that order too, so MongoDB may take another
        case _:
            return True


def _up_to(last: Document, sort: _Sort) -> Document:
    """Return the condition for the photos that sort before *last*, and for *last* itself."""
    alternatives = []
    tied: Document = {}
    for field, direction in sort:
        before = "$gt" if direction == DESCENDING else "$lt"
        alternatives.append({**tied, field: {before: last.get(field)}})
        tied[field] = last.get(field)
    itself = {"_id": last["_id"]}
    return {"$or": [*alternatives, itself]}


async def _changed_ids(photos: Collection, query: Document, index: _Sort) -> set[str]:
    """Return the ids of the matching photos; none while a new database has no indexes yet."""
    cursor = photos.find(query, ["_id"], hint=index, batch_size=_IDS_PER_BATCH)
    with suppress(IndexMissingError), mongo_errors():
        return {document["_id"] for document in await cursor.to_list(None)}
    return set()


async def _read(
    photos: Collection, ids: set[str], query: Document, fields: Fields
) -> list[Document]:
    if not ids:
        return []
    still_matching = {"$and": [query, {"_id": {"$in": list(ids)}}]}
    with mongo_errors():
        return await photos.find(still_matching, fields, hint=_BY_ID).to_list(None)


def _sorted_once_each(documents: list[Document], sort: _Sort) -> list[Document]:
    by_id = {document["_id"]: document for document in documents}
    sort_fields = [field for field, _ in sort]
    _, direction = sort[0]
    return sorted(by_id.values(), key=itemgetter(*sort_fields), reverse=direction == DESCENDING)
