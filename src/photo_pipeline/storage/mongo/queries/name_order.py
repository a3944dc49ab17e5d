"""Read the photos of one folder by file name, and ties by id.

The position of a photo would reveal a name that guests must not see. So such photos come last, by
id, together with those that the migration has not given a sort key yet.
"""

from typing import Final

from pymongo import ASCENDING

from photo_pipeline.domain.rules.index_keys import HIDDEN_NAME
from photo_pipeline.domain.values.search.name_order import NamePosition
from photo_pipeline.storage.mongo.client import Collection, Document, find_all
from photo_pipeline.storage.mongo.queries.photo_indexes import KEYS, NAME_KEY
from photo_pipeline.storage.mongo.queries.visitor_texts import SHOWS_FILENAME

_BY_ID: Final = [("_id", ASCENDING)]
_BY_NAME: Final = [(NAME_KEY, ASCENDING), *_BY_ID]
_IS_NAMED: Final[Document] = {NAME_KEY: {"$gt": ""}, **SHOWS_FILENAME}
_IS_NAMELESS: Final[Document] = {
    "$nor": [_IS_NAMED],
    "$or": [{KEYS: HIDDEN_NAME}, {NAME_KEY: None}],  # the same photos, but indexes serve this
}


async def page_by_name(
    photos: Collection,
    matching: Document,
    after: NamePosition | None,
    limit: int,
    fields: Document | None = None,
) -> list[Document]:
    """Return the first *limit* matching documents that follow the position *after*."""
    page: list[Document] = []
    nameless = {**matching, "$and": [*matching.get("$and", ()), _IS_NAMELESS]}
    if after and not after.key:
        nameless["_id"] = {"$gt": after.id}
    else:
        page = await find_all(photos, _named(matching, after), fields, sort=_BY_NAME, limit=limit)
    if (free_slots := limit - len(page)) > 0:
        page += await find_all(photos, nameless, fields, sort=_BY_ID, limit=free_slots)
    return page


def _named(matching: Document, after: NamePosition | None) -> Document:
    """Return the query for the photos with a name that follow *after*."""
    conditions = [*matching.get("$and", ()), _IS_NAMED]
    if after:
        already_listed = {NAME_KEY: after.key, "_id": {"$lte": after.id}}
        conditions += [{NAME_KEY: {"$gte": after.key}}, {"$nor": [already_listed]}]
    return {**matching, "$and": conditions}
