"""Bound the work of a search in a large library.

MongoDB reads the photos of one search term from an index, and checks each photo against the other
terms. If all terms are common but rarely occur together, it reads nearly all these photos. So a
query stops at the *horizon*: the position at which the rarest term has matched MAX_CANDIDATES
photos. Finding the horizon reads only index keys. MongoDB's planner then uses that term's index, or
a better one.
"""

import asyncio
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

from pymongo import ASCENDING, DESCENDING, IndexModel

from photo_pipeline.domain.rules.publication import PUBLISHED_AT
from photo_pipeline.domain.values.search.published_order import EPOCH, PublishedKey
from photo_pipeline.domain.values.search.taken_order import FIRST_ID, TakenKey
from photo_pipeline.domain.values.texts.fields import TAKEN_AT
from photo_pipeline.errors import IndexMissingError
from photo_pipeline.storage.mongo.client import Collection, Document, mongo_errors
from photo_pipeline.storage.mongo.queries.photo_indexes import (
    LIST_INDEXES,
    SHORT_SORT_KEY,
)
from photo_pipeline.storage.mongo.queries.sharding import count_stages, for_counting
from photo_pipeline.storage.mongo.queries.taken_order import TakenDirection, taken_ranges
from photo_pipeline.storage.mongo.queries.upload_order import within

MAX_CANDIDATES: Final = 5000
"""Checking this many photos takes 30 ms from the cache, and up to ten times as long from disk."""

_WITH_STATUS: Final = ("owner", "position.stage")  # their indexes also contain the status
_INDEXED: Final = frozenset({*LIST_INDEXES[SHORT_SORT_KEY], TAKEN_AT, "sha256", "_id"})
_TIME_DIGITS: Final = 12  # a sort key begins with the time in hex


async def upload_horizon(
    photos: Collection, matching: Document, bounds: Document, *, oldest_first: bool
) -> str | None:
    """Return the sort key at which a search within *bounds* stops, or None if it need not stop."""
    if matching.keys() <= {"status", "owner"}:  # one index has exactly these photos
        return None
    order = SHORT_SORT_KEY, ASCENDING if oldest_first else DESCENDING
    sort_key = await _farthest(photos, list(_terms(matching)), within({}, bounds), order)
    if sort_key is None:
        return None
    hex_time = str(sort_key)[:_TIME_DIGITS]
    # Build a UUID from the time alone, because the real id may be that of another owner's photo.
    rest_of_id = "ffff-ffff-ffffffffffff" if oldest_first else "0000-0000-000000000000"
    return f"{hex_time[:8]}-{hex_time[8:]}-{rest_of_id}"


def up_to(bounds: Document, horizon: str, *, oldest_first: bool) -> Document:
    """Return the part of *bounds* that ends with *horizon*."""
    if oldest_first:
        return {**bounds, "$lte": horizon}
    return {**bounds, "$gte": max(horizon, bounds.get("$gte", ""))}


async def taken_horizon(
    photos: Collection,
    matching: Document,
    bounds: Document,
    direction: TakenDirection,
    after: TakenKey | None,
) -> TakenKey | None:
    """Return the position at which a search by date taken stops, or None if it need not stop."""
    indexed_fields = {"owner", "status", TAKEN_AT}
    index_query = {name: value for name, value in matching.items() if name in indexed_fields}
    other_terms = [term for term in _terms(matching) if not term.keys() <= index_query.keys()]
    if bounds:
        other_terms.append(_period_term(matching, bounds))
    index_suffices = index_query == matching and not bounds
    if index_suffices or await _any_rare(photos, other_terms):
        return None
    index = LIST_INDEXES[TAKEN_AT]["owner" if "owner" in index_query else "status"]
    for query, order in taken_ranges(index_query, direction, after):
        if candidate := await _last_candidate(photos, query, order, index):
            sort_field, _ = order[0]
            if sort_field == TAKEN_AT:  # stop before this time; the next page begins with it
                return direction.before(candidate[TAKEN_AT])
            # This range is sorted by id, because its photos have the same time, or no time.
            return TakenKey(query[TAKEN_AT] or "", candidate["_id"])
    return None


async def published_horizon(
    photos: Collection, matching: Document, bounds: Document, after: PublishedKey | None
) -> PublishedKey | None:
    """Return the position at which a search by publication stops, or None if it need not stop."""
    if matching.keys() <= {"status", "owner", PUBLISHED_AT} and not bounds:
        return None
    terms = list(_terms(matching))
    if bounds:
        terms.append(_period_term(matching, bounds))
    times = {"$gte": EPOCH, "$lt": after.published_at} if after else {"$gte": EPOCH}
    time = await _farthest(photos, terms, {PUBLISHED_AT: times}, (PUBLISHED_AT, DESCENDING))
    return None if time is None else PublishedKey(time, FIRST_ID)  # after all photos of that time


def _terms(matching: Document) -> Iterator[Document]:
    """Yield each condition that an index serves, with its fields in the order of that index."""
    conditions = [
        *({field: wanted} for field, wanted in matching.items()),
        *matching.get("$and", ()),
    ]
    for condition in conditions:
        if not condition.keys() <= _INDEXED:
            continue
        if any(field in condition for field in (*_WITH_STATUS, TAKEN_AT)):
            yield {**condition, "status": matching["status"]}
        else:
            yield condition


def _period_term(matching: Document, bounds: Document) -> Document:
    """Return the term for *bounds* on the upload time, whose index begins with the status."""
    return within({"status": matching["status"]}, bounds)


async def _any_rare(photos: Collection, terms: list[Document]) -> bool:
    """Return whether one of *terms* has so few photos that MongoDB can read and sort them all."""
    cursors = (for_counting(photos).aggregate(count_stages(term, MAX_CANDIDATES)) for term in terms)
    with mongo_errors():
        counts = await asyncio.gather(*(cursor.to_list(1) for cursor in cursors))
    # Each result is ``[{"photos": number}]``, or ``[]`` if no photo matches.
    return any(not count or count[0]["photos"] < MAX_CANDIDATES for count in counts)


async def _farthest(
    photos: Collection, terms: list[Document], remaining: Document, order: tuple[str, int]
) -> Any:
    """Return the value of the sort field at which the rarest term has MAX_CANDIDATES photos.

    Only the *remaining* photos count. Return None if the search need not stop.
    """
    sort_field, direction = order
    indexes = LIST_INDEXES[sort_field]
    ordered_terms = [term for term in terms if term.keys() <= indexes.keys()]
    if await _any_rare(photos, [term for term in terms if term not in ordered_terms]):
        return None
    searches = []
    for term in ordered_terms:
        field, *_ = term
        searches.append(_last_candidate(photos, term | remaining, [order], indexes[field]))
    values = [each[sort_field] for each in await asyncio.gather(*searches) if each]
    if len(values) < len(searches):  # a term has few enough photos, or its index is not built yet
        return None
    return max(values) if direction == ASCENDING else min(values)


async def _last_candidate(
    photos: Collection, query: Document, order: list[tuple[str, int]], index: IndexModel
) -> Document | None:
    """Return the sort fields of photo number MAX_CANDIDATES; None also if *index* is not built."""
    fields = {"_id": False} | {field: True for field, _ in order}
    photos = for_counting(photos)
    with suppress(IndexMissingError), mongo_errors():
        hint = index.document["name"]
        return await photos.find_one(query, fields, sort=order, skip=MAX_CANDIDATES, hint=hint)
    return None
