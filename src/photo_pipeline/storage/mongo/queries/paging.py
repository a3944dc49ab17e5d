"""Read any number of documents, with a new query for each page.

MongoDB's time limit adds up over all batches of a cursor, so one cursor cannot read a large result.
"""

from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from functools import reduce
from operator import getitem
from typing import Any, Final

import pymongo
from pymongo import ASCENDING

from photo_pipeline.storage.mongo.client import Collection, Document, find_all

PAGE_SIZE: Final = 200
"""Decoding a page blocks the event loop, and a whole status document has 10 kB."""


async def read_pages(
    collection: Collection,
    query: Document,
    order: Sequence[tuple[str, int]],
    fields: Sequence[str] | None = None,
    *,
    size: int = PAGE_SIZE,
    timeout_s: float | None = None,
    find: Callable[..., Awaitable[list[Document]]] = find_all,
) -> AsyncIterator[list[Document]]:
    """Yield the documents that match *query* in *order*, at most *size* at a time.

    Every document must have the first field of *order*; its values need not be unique.
    *timeout_s* overrides the client's time limit for each page, and *find* reads the page.
    """
    field, direction = order[0]
    projection = None if fields is None else [*fields, field]
    remaining = query
    last_value: Any = None
    tied_ids: list[Any] = []  # the ids of the documents read so far whose value is *last_value*
    while True:
        with pymongo.timeout(timeout_s):
            page = await find(collection, remaining, projection, sort=order, limit=size)
        for document in page:
            value = reduce(getitem, field.split("."), document)  # follow the dotted path
            if value != last_value:
                last_value = value
                tied_ids = []
            tied_ids.append(document["_id"])
        if page:
            yield page
        if len(page) < size:
            return
        # More documents may have the last value. So the next page includes that value, and excludes
        # the documents that were already read.
        comparison = "$gte" if direction == ASCENDING else "$lte"
        from_last = {field: {comparison: last_value}}
        already_read = {field: last_value, "_id": {"$in": tied_ids}}
        remaining = {"$and": [query, from_last], "$nor": [already_read]}
