"""Name the index for a list that has at most one indexed term.

That term's index has the photos in the order of the list, so no other is better. MongoDB's planner
does not know that. If many photos in a row do not match, such as a private shoot in a public list,
it prefers to sort all photos in memory, and then keeps that plan for every list of this form.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.texts.fields import TAKEN_AT
from photo_pipeline.storage.mongo.client import Document
from photo_pipeline.storage.mongo.queries.photo_indexes import (
    INDEXES,
    LIST_INDEXES,
    RESTRICTIONS,
    SHORT_SORT_KEY,
    UNRESTRICTED_BY_STATUS,
    VALUES,
)
from photo_pipeline.storage.mongo.queries.public_photos import public_condition

MAX_VALUES: Final = 40
"""MongoDB merges at most 200 ranges of an index, and each value may have one for each status."""

_INDEX_KEYS: Final = frozenset(field for index in INDEXES for field in index.document["key"])
_TERMS: Final = _INDEX_KEYS.union(VALUES).difference(RESTRICTIONS)


def index_for_list(query: Document, sort: Sequence[tuple[str, int]]) -> str | None:
    """Return the name of the best index, or None if the planner must compare several."""
    sort_field, _ = sort[0]
    order = TAKEN_AT if sort_field == "_id" else sort_field  # photos of one date are sorted by id
    indexes = LIST_INDEXES[order]
    terms: list[tuple[str, Any]] = []
    has_done_photos = False
    for field, wanted in _conditions(query):
        if field == "status":
            has_done_photos |= PhotoStatus.DONE in wanted.get("$in", ())
        elif field != order and not (field == sort_field and _is_range(wanted)):
            terms.append((field, wanted))
    is_public = public_condition(public=True) in query.get("$and", ())
    match terms:
        case [] if is_public and order == SHORT_SORT_KEY:
            return UNRESTRICTED_BY_STATUS
        case []:
            index = indexes["status"]
        case [(field, wanted)] if field in indexes and _has_few_values(wanted):
            index = indexes[field]
        case _:
            return None
    # Usually few photos are not done, so such a status is a term too.
    if has_done_photos or "status" in index.document["key"]:
        return str(index.document["name"])
    return None


def _conditions(query: Document) -> Iterator[tuple[str, Any]]:
    """Yield each field and its condition, for which MongoDB could use an index."""
    for field, wanted in query.items():
        if field == "$and":
            for part in wanted:
                yield from _conditions(part)
        elif field == "$or":
            if any(any(_conditions(part)) for part in wanted):
                yield field, wanted
        elif field in _TERMS:
            yield field, wanted


def _is_range(wanted: object) -> bool:
    return isinstance(wanted, dict) and "$in" not in wanted


def _has_few_values(wanted: Any) -> bool:
    """Return whether a condition lists its values; a range or a prefix has no order by time."""
    if _is_range(wanted):
        return False
    values = wanted["$in"] if isinstance(wanted, dict) else [wanted]
    is_exact = all(isinstance(value, str | int | None) for value in values)
    return is_exact and 0 < len(values) <= MAX_VALUES
