"""Sort photos by the time of their upload.

An id begins with its time, so sorting by id gives the upload order. Only a direct upload gets its
id earlier, with its upload URL. Its sort key is the id in its field ``listed_as``, which was made
when the photo was uploaded.

Queries use SHORT_SORT_KEY, the short form of the sort key. Stored photos may lack that field, and
would then be missing from lists and jobs. So ``MigrationGuard`` first calls ``complete``.
"""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

import pymongo
from pymongo import ASCENDING, DESCENDING

from photo_pipeline.domain.values.search.taken_order import FIRST_ID
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import IndexMissingError
from photo_pipeline.storage.mongo.client import (
    INDEXING_TIMEOUT_S,
    Database,
    Document,
    find_all,
    find_one,
    mongo_errors,
)
from photo_pipeline.storage.mongo.photo_changes import short_sort_key
from photo_pipeline.storage.mongo.queries.changing_photos import find_photos
from photo_pipeline.storage.mongo.queries.library import Library
from photo_pipeline.storage.mongo.queries.photo_indexes import BY_STATUS, SHORT_SORT_KEY

_ID: Final = "_id"
_LISTED: Final = "listed_as"
_BY_ID: Final = [(_ID, ASCENDING)]
_MAX_FOLDER_STEP: Final = 5000  # the ids of a folder in one query

_WITHOUT_SORT_KEY: Final[Document] = {"status": {"$in": list(PhotoStatus)}, SHORT_SORT_KEY: None}
_SORT_KEY: Final[Document] = {"$ifNull": [f"${_LISTED}", f"${_ID}"]}
_HEX_DIGITS: Final[Document] = {"$replaceAll": {"input": _SORT_KEY, "find": "-", "replacement": ""}}
_SHORTENED: Final[Document] = {  # the rule of ``short_sort_key``
    "$convert": {
        "input": {"$substrCP": [_HEX_DIGITS, 0, 24]},
        "to": "objectId",
        "onError": short_sort_key(FIRST_ID),  # a damaged document must not stop the others
    }
}


def sort_key_of(document: Mapping[str, Any]) -> str:
    sort_key: str = document.get(_LISTED) or document[_ID]
    return sort_key


def within(matching: Document, bounds: Document) -> Document:
    """Add *bounds* on the sort key to a query."""
    return {**matching, SHORT_SORT_KEY: _shortened(bounds)} if bounds else matching


def _shortened(bounds: Document) -> Document:
    return {condition: short_sort_key(sort_key) for condition, sort_key in bounds.items()}


class UploadOrder:
    """The collection ``photos`` in the order of the uploads."""

    def __init__(self, database: Database) -> None:
        self._collection = database["photos"]
        self._library = Library(database)

    async def is_complete(self) -> bool:
        """Return whether the indexes of lists are built, and show every photo with a sort key."""
        with suppress(IndexMissingError):
            photos = self._collection
            return not await find_all(photos, _WITHOUT_SORT_KEY, [_ID], limit=1, hint=BY_STATUS)
        return False

    async def complete(self, *, may_take_long: bool) -> bool:
        """Give every photo its sort key; return whether all have it now.

        That takes minutes in a large library, which stays incomplete unless it *may_take_long*.
        """
        if await self.is_complete():
            return True
        if not may_take_long and await self._library.is_large():
            return False
        update = [{"$set": {SHORT_SORT_KEY: _SHORTENED}}]
        with mongo_errors(), pymongo.timeout(INDEXING_TIMEOUT_S if may_take_long else None):
            await self._collection.update_many(_WITHOUT_SORT_KEY, update)
        return True

    async def page(
        self,
        matching: Document,
        bounds: Document,
        limit: int,
        fields: Document | None = None,
        *,
        direction: int = DESCENDING,
    ) -> list[Document]:
        """Return at most *limit* documents whose sort keys are within *bounds*, in order."""
        if "folder" in matching:  # the query of a share
            return await self._page_of_folder(matching, bounds, limit, fields, direction)
        query = within(matching, bounds)
        order = [(SHORT_SORT_KEY, direction)]
        return await find_photos(self._collection, query, fields, sort=order, limit=limit)

    async def _page_of_folder(
        self,
        matching: Document,
        bounds: Document,
        limit: int,
        fields: Document | None,
        direction: int,
    ) -> list[Document]:
        """Return a page of one owner's folder, which no index has in this order.

        One query would read and sort all documents of the folder. So sort only its index keys, and
        then read the first documents. Neither index has the status, so no photo moves in them.
        """
        in_folder = {"owner": matching["owner"], "folder": matching["folder"]}
        order = [(SHORT_SORT_KEY, direction)]
        following = "$lt" if direction == DESCENDING else "$gt"
        remaining = _shortened({"$gte": FIRST_ID, **bounds})
        step = limit
        page: list[Document] = []
        while len(page) < limit:
            query = {**in_folder, SHORT_SORT_KEY: remaining}
            keys = await find_all(
                self._collection, query, [_ID, SHORT_SORT_KEY], sort=order, limit=step
            )
            candidates = {**matching, _ID: {"$in": [key[_ID] for key in keys]}}
            page += await find_all(
                self._collection, candidates, fields, sort=order, limit=limit, hint=_BY_ID
            )
            if len(keys) < step:
                break
            remaining = {**remaining, following: keys[-1][SHORT_SORT_KEY]}
            step = min(4 * step, _MAX_FOLDER_STEP)
        return page[:limit]

    async def sort_key(self, cursor: str) -> str:
        """Return the sort key for *cursor*; they differ only if it is a direct upload's id."""
        photo = await find_one(self._collection, {_ID: cursor}, [_LISTED])
        return sort_key_of(photo) if photo else cursor
