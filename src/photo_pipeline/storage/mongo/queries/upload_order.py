"""Sort photos by the time of their upload.

An id begins with its time, so sorting by id gives the upload order. Only a direct upload gets its
id earlier, with its upload URL. Its sort key is the id in its field ``listed_as``, which was made
when the photo was uploaded.

*Search keys* are unrelated to sort keys: they are the indexed words and values of a photo. Their
index is ordered by SHORT_SORT_KEY, a short form of the sort key.
"""

from collections.abc import Mapping
from typing import Any, Final

from pymongo import ASCENDING, DESCENDING
from pymongo.errors import OperationFailure

from photo_pipeline.domain.values.search.taken_order import FIRST_ID
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.storage.mongo.client import Database, Document, find_all, find_one, mongo_errors
from photo_pipeline.storage.mongo.photo_changes import short_sort_key
from photo_pipeline.storage.mongo.queries.changing_photos import find_photos, index_for_changes
from photo_pipeline.storage.mongo.queries.photo_indexes import KEYS, LATE_PHOTOS, SHORT_SORT_KEY
from photo_pipeline.storage.mongo.queries.sharding import for_counting

_ID: Final = "_id"
_LISTED: Final = "listed_as"
_IS_SET: Final[Document] = {"$gt": ""}  # matches any id, but no missing field
_BY_ID: Final = [(_ID, ASCENDING)]
_BY_STATUS: Final = [("status", ASCENDING), (_ID, DESCENDING)]
_MAX_FOLDER_STEP: Final = 5000  # the ids of a folder in one query


def sort_key_of(document: Mapping[str, Any]) -> str:
    sort_key: str = document.get(_LISTED) or document[_ID]
    return sort_key


def has_keys(matching: Document) -> bool:
    """Return whether a query asks for exact search keys, whose index is then in upload order.

    A query for a prefix scans by id instead. That is fast, because many words match the prefix.
    """
    terms = [condition[KEYS] for condition in matching.get("$and", ()) if KEYS in condition]
    return any(map(_is_value_or_list, terms))


def _is_value_or_list(term: object) -> bool:
    return not isinstance(term, dict) or "$in" in term


def shortened(bounds: Document) -> Document:
    """Convert *bounds* on the sort key into bounds on SHORT_SORT_KEY."""
    return {condition: short_sort_key(sort_key) for condition, sort_key in bounds.items()}


class UploadOrder:
    """The collection ``photos`` in the order of the uploads."""

    def __init__(self, database: Database) -> None:
        self._collection = database["photos"]
        self._indexed = False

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
        index = await index_for_changes(self._collection, matching)

        async def read(field: str, query: Document, within: Document) -> list[Document]:
            if within:
                query = {**query, field: within}
            order = [(field, direction)]
            return await find_photos(
                self._collection, query, fields, sort=order, limit=limit, changes_index=index
            )

        if has_keys(matching):
            return await read(SHORT_SORT_KEY, matching, shortened(bounds))
        if not await self._is_indexed():
            return await read(_ID, matching, bounds)
        # Read the direct uploads and the other photos from separate indexes, and merge them.
        direct_bounds = {**_IS_SET, **bounds}  # only direct uploads have the field
        direct_page = await read(_LISTED, matching, direct_bounds)
        if len(direct_page) == limit:  # the page cannot reach beyond the last direct upload
            comparison = "$gt" if direction == DESCENDING else "$lt"
            bounds = {**bounds, comparison: direct_page[-1][_LISTED]}
        not_direct = {**matching, _LISTED: None}  # also matches a missing field
        other_page = await read(_ID, not_direct, bounds)
        if not direct_page:
            return other_page  # already in order; reading the sort keys would decode raw documents
        newest_first = direction == DESCENDING
        merged = sorted([*direct_page, *other_page], key=sort_key_of, reverse=newest_first)
        return merged[:limit]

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
        remaining = shortened({"$gte": FIRST_ID, **bounds})  # omits photos without a sort key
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

    @staticmethod
    def queries(matching: Document, bounds: Document) -> list[tuple[Document, str]]:
        """Return disjoint queries that together find all documents within *bounds*.

        Each query comes with the field by which its index sorts.
        """
        if has_keys(matching):
            within_bounds = {SHORT_SORT_KEY: shortened(bounds)} if bounds else {}
            return [({**matching, **within_bounds}, SHORT_SORT_KEY)]
        if not bounds:
            return [(matching, _ID)]
        direct = {**matching, _LISTED: bounds}
        not_direct = {**matching, _LISTED: None, _ID: bounds}
        return [(direct, _LISTED), (not_direct, _ID)]

    async def sort_key(self, cursor: str) -> str:
        """Return the sort key for *cursor*; they differ only if it is a direct upload's id."""
        if not await self._is_indexed():
            return cursor
        direct = await find_one(self._collection, {_ID: cursor, _LISTED: _IS_SET}, [_LISTED])
        return sort_key_of(direct) if direct else cursor

    async def count_between(self, begin: str, end: str) -> int:
        """Count the photos from the sort key *begin* to just before *end*, except deleted ones."""
        between = {"$gte": begin, "$lt": end}
        if not await self._is_indexed():
            return await self._count({_ID: between})
        # Without the hint, MongoDB may take the index of the ids, and read every document.
        count = await self._count({_ID: between}, hint=_BY_STATUS)
        # Count direct uploads by sort key instead of by id.
        count += await self._count({_LISTED: between})
        count -= await self._count({_LISTED: _IS_SET, _ID: between})
        return count

    async def _count(self, matching: Document, **options: Any) -> int:
        query = {"status": {"$in": list(NOT_DELETED)}, **matching}
        with mongo_errors():
            return await for_counting(self._collection).count_documents(query, **options)

    async def _is_indexed(self) -> bool:
        """Return whether the index of direct uploads exists.

        After an upgrade it takes a while until ``reconcile`` has created the index. Until then,
        lists follow the ids alone.
        """
        if not self._indexed:
            with mongo_errors():
                try:
                    await self._collection.find_one({}, {_ID: 1}, hint=LATE_PHOTOS)
                except OperationFailure:  # there is no such index, or it is not complete
                    return False
            self._indexed = True
        return True
