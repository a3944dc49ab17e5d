"""Sort photos by the time of their upload.

An id begins with its time, so the order of the ids is that of the uploads. Only the photo of a
one-time address gets its id earlier, with the address. Its place among the others is the id in its
field ``listed_as``, which was made when the photo was uploaded.
"""

from collections.abc import Mapping
from typing import Any, Final

from pymongo import DESCENDING
from pymongo.errors import OperationFailure

from photo_pipeline.storage.mongo.client import Database, Document, mongo_errors
from photo_pipeline.storage.mongo.photo_changes import short_place
from photo_pipeline.storage.mongo.photo_indexes import KEYS, LATE_PHOTOS, SHORT_PLACE

_ID: Final = "_id"
_PLACE: Final = "listed_as"


def place_of(document: Mapping[str, Any]) -> str:
    """Return the place of a photo in lists; *document* has ``_id`` and ``listed_as``."""
    place: str = document.get(_PLACE) or document[_ID]
    return place


def _has_keys(matching: Document) -> bool:
    """Return whether a query is for whole search keys, whose index has all photos in order.

    For beginnings of keys that index has no order. But photos with them are so many that the
    newest ones are found soon in the order of their ids.
    """
    wanted = [condition[KEYS] for condition in matching.get("$and", ()) if KEYS in condition]
    return any(not isinstance(each, dict) or "$in" in each for each in wanted)


def _shortened(places: Document) -> Document:
    return {condition: short_place(place) for condition, place in places.items()}


class UploadOrder:
    """The collection ``photos`` in the order of the uploads."""

    def __init__(self, database: Database) -> None:
        self._collection = database["photos"]
        self._indexed = False

    async def page(
        self,
        matching: Document,
        places: Document,
        limit: int,
        fields: Document | None = None,
        *,
        direction: int = DESCENDING,
    ) -> list[Document]:
        """Return at most *limit* documents whose places meet the conditions *places*, in order."""
        if _has_keys(matching):
            places = _shortened(places)
            return await self._sorted(SHORT_PLACE, matching, places, limit, fields, direction)
        if not await self._is_indexed():
            return await self._sorted(_ID, matching, places, limit, fields, direction)
        late = await self._sorted(_PLACE, matching, {"$gt": "", **places}, limit, fields, direction)
        if len(late) == limit:  # what comes after these would not be returned
            places = {**places, "$gt" if direction == DESCENDING else "$lt": late[-1][_PLACE]}
        by_id = {**matching, _PLACE: None}  # or without the field
        others = await self._sorted(_ID, by_id, places, limit, fields, direction)
        return sorted([*late, *others], key=place_of, reverse=direction == DESCENDING)[:limit]

    @staticmethod
    def queries(matching: Document, places: Document) -> list[tuple[Document, str]]:
        """Return queries that together find every document whose place meets *places*, once.

        Each has the field by which its index sorts.
        """
        if _has_keys(matching):
            bounds = {SHORT_PLACE: _shortened(places)} if places else {}
            return [({**matching, **bounds}, SHORT_PLACE)]
        if not places:
            return [(matching, _ID)]
        late = {**matching, _PLACE: places}
        return [(late, _PLACE), ({**matching, _PLACE: None, _ID: places}, _ID)]

    async def place(self, cursor: str) -> str:
        """Return the place of a photo; anything else than the id of a late photo is a place."""
        if not await self._is_indexed():
            return cursor
        with mongo_errors():
            late = await self._collection.find_one({_ID: cursor, _PLACE: {"$gt": ""}}, {_PLACE: 1})
        return place_of(late) if late else cursor

    async def count_between(self, matching: Document, begin: str, end: str) -> int:
        """Count the documents from the place *begin* to just before *end*."""
        between = {"$gte": begin, "$lt": end}
        count = await self._count({**matching, _ID: between})
        if await self._is_indexed():
            count += await self._count({**matching, _PLACE: between})
            count -= await self._count({**matching, _PLACE: {"$gt": ""}, _ID: between})
        return count

    async def _sorted(
        self,
        field: str,
        matching: Document,
        places: Document,
        limit: int,
        fields: Document | None,
        direction: int,
    ) -> list[Document]:
        if places:
            matching = {**matching, field: places}
        with mongo_errors():
            found = self._collection.find(matching, fields).sort(field, direction).limit(limit)
            return await found.to_list(limit)

    async def _count(self, matching: Document) -> int:
        with mongo_errors():
            return await self._collection.count_documents(matching)

    async def _is_indexed(self) -> bool:
        """Return whether late photos can be found quickly.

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
