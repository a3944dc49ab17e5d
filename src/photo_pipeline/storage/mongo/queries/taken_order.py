"""Read photos by date taken, in either direction: ties by id, and undated photos last.

A burst, the photos of one second, is sorted in memory: by EXIF's fractions of a second, and then by
file name. The fractions are not part of ``taken_at``, because clients rely on its format.

A TakenKey is a position in this order.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Final

from pymongo import ASCENDING, DESCENDING

from photo_pipeline.domain.values.search.taken_order import (
    AFTER_PERIOD,
    FIRST_ID,
    LAST_ID,
    TakenKey,
)
from photo_pipeline.domain.values.texts.fields import EMBEDDED, SUBSECOND, TAKEN_AT
from photo_pipeline.storage.mongo.client import Collection, Document, mongo_errors
from photo_pipeline.storage.mongo.queries.changing_photos import find_photos, index_for_changes
from photo_pipeline.storage.mongo.queries.photo_indexes import NAME_KEY

MAX_BURST: Final = 128  # More photos of one second, such as scans, stay in the order of their ids.

_BEFORE_TIME: Final = ("owner", "folder", "status")  # the fields that precede it in its indexes

type _Sort = list[tuple[str, int]]


@dataclass(frozen=True, slots=True)
class TakenDirection:
    """Whether the earliest or the latest photos come first."""

    sign: int
    first_id: str  # sorts before all ids
    last_id: str  # sorts after all ids

    @property
    def by_id(self) -> _Sort:
        return [("_id", self.sign)]

    @property
    def by_time(self) -> _Sort:
        return [(TAKEN_AT, self.sign), *self.by_id]

    def before(self, taken_at: str) -> TakenKey:
        """Return the position before all photos with this time."""
        return TakenKey(taken_at, self.first_id)

    def after(self, taken_at: str) -> TakenKey:
        """Return the position after all photos with this time."""
        return TakenKey(taken_at, self.last_id)

    def between(self, start: str | None, end: str | None, *, with_end: bool = False) -> Document:
        """Return the condition for the values that follow *start*, and precede *end*."""
        follows, precedes = ("$gt", "$lt") if self.sign == ASCENDING else ("$lt", "$gt")
        if with_end:
            precedes += "e"
        bounds = {follows: start, precedes: end}
        return {operator: value for operator, value in bounds.items() if value}


EARLIEST_FIRST: Final = TakenDirection(ASCENDING, FIRST_ID, LAST_ID)
LATEST_FIRST: Final = TakenDirection(DESCENDING, LAST_ID, FIRST_ID)


async def page_by_taken(
    photos: Collection,
    matching: Document,
    direction: TakenDirection,
    after: TakenKey | None,
    limit: int,
    *,
    fields: Document | None = None,
    until: TakenKey | None = None,
) -> list[Document]:
    """Return at most *limit* matching documents that follow the position *after*, up to *until*."""
    if fields:  # the projection must not exclude what sorts a burst
        fields = {name: shown for name, shown in fields.items() if name not in (EMBEDDED, NAME_KEY)}
    changes_index = await index_for_changes(photos, matching)
    search = _TakenSearch(photos, matching, direction, fields, changes_index)
    page: list[Document] = []
    with mongo_errors():
        if after:  # if the previous page ended within a burst, finish that burst first
            burst = await search.sorted_burst(after.taken_at, [], may_have_more=True)
            if burst:
                page = _following(after.id, burst)
                after = direction.after(after.taken_at)
        free_slots = limit - len(page)
        rest = await search.read(after, until, free_slots)
        is_cut_off = until is not None or len(rest) == free_slots
        for taken_at, group in groupby(rest, lambda document: document.get(TAKEN_AT) or ""):
            tied = list(group)
            # The first and the last second may have more photos outside of this page.
            is_first = after is not None and taken_at == after.taken_at
            is_last = is_cut_off and tied[-1] is rest[-1]
            burst = await search.sorted_burst(taken_at, tied, may_have_more=is_first or is_last)
            page += burst or tied
    return page[:limit]


@dataclass(frozen=True, slots=True)
class _TakenSearch:
    """Reads the *fields* of the *matching* photos."""

    photos: Collection
    matching: Document
    direction: TakenDirection
    fields: Document | None
    changes_index: Sequence[tuple[str, int]]

    async def read(
        self, start: TakenKey | None, end: TakenKey | None, count: int
    ) -> list[Document]:
        documents: list[Document] = []
        for query, order in taken_ranges(self.matching, self.direction, start, end):
            if (free_slots := count - len(documents)) > 0:
                documents += await find_photos(
                    self.photos,
                    query,
                    self.fields,
                    sort=order,
                    limit=free_slots,
                    changes_index=self.changes_index,
                )
        return documents

    async def sorted_burst(
        self, taken_at: str, tied: list[Document], *, may_have_more: bool
    ) -> list[Document]:
        """Return the photos of one second in order; [] if their ids decide the order.

        *tied* has the photos of that second that were already read. With *may_have_more*, its other
        photos are read too.
        """
        if not taken_at or taken_at.endswith("T00:00:00"):  # a day without a time
            return []
        photo_count = len(tied)
        if may_have_more:
            scope: Document = {
                name: self.matching[name] for name in _BEFORE_TIME if name in self.matching
            }
            same_second: Document = {**scope, TAKEN_AT: taken_at}
            ids = await self.photos.find(same_second, ["_id"], limit=MAX_BURST + 1).to_list()
            photo_count = len(ids)
        if photo_count > MAX_BURST:
            return []
        if photo_count > len(tied):
            start = self.direction.before(taken_at)
            tied = await self.read(start, self.direction.after(taken_at), MAX_BURST)
        return sorted(tied, key=_burst_key, reverse=self.direction is LATEST_FIRST)


def _following(photo_id: str, burst: list[Document]) -> list[Document]:
    """Return the photos of *burst* after *photo_id*.

    If that photo is gone, repeat the burst rather than skip a part of it.
    """
    ids = [document["_id"] for document in burst]
    if photo_id not in ids:
        return burst
    return burst[ids.index(photo_id) + 1 :]


def _burst_key(document: Document) -> tuple[str, str, str]:
    """Return the sort key of a photo within its second.

    Only names of one owner are compared. Otherwise a user could find out the file name of another's
    public photo, by uploading photos with the same time.
    """
    return _subsecond(document), document.get("owner") or "", document.get(NAME_KEY) or ""


def _subsecond(document: Document) -> str:
    """Return the decimals, which sort as text; "" if the photo no longer has the file's time."""
    texts = document.get(EMBEDDED) or {}
    is_from_file = document[TAKEN_AT].startswith(texts.get(TAKEN_AT, ""))
    return texts.get(SUBSECOND, "") if is_from_file else ""


def taken_ranges(
    matching: Document,
    direction: TakenDirection,
    after: TakenKey | None,
    until: TakenKey | None = None,
) -> Iterator[tuple[Document, _Sort]]:
    """Yield queries for consecutive ranges of the index.

    A single query would read all photos with the same time again for each page, and thousands of
    scans may have the same date.
    """
    if after and until and _has_reached(after, until, direction):
        return
    any_date = {"$gte": "", "$lt": AFTER_PERIOD}
    bounds = matching.get(TAKEN_AT, any_date)  # None if the query asks for undated photos
    is_past_dated_photos = after is not None and not after.taken_at
    if bounds and not is_past_dated_photos:
        yield from _dated_ranges(matching, bounds, direction, after, until)
        if until and until.taken_at:  # the page ends before the undated photos
            return
    if matching.get(TAKEN_AT) is None:  # no date range excludes the undated photos
        start = after if after and is_past_dated_photos else direction.before("")
        yield _tied(matching, direction, start, until), direction.by_id


def _has_reached(position: TakenKey, end: TakenKey, direction: TakenDirection) -> bool:
    if bool(position.taken_at) != bool(end.taken_at):
        return not position.taken_at  # undated photos are last in both directions
    return position >= end if direction is EARLIEST_FIRST else position <= end


def _dated_ranges(
    matching: Document,
    bounds: Document,
    direction: TakenDirection,
    after: TakenKey | None,
    until: TakenKey | None,
) -> Iterator[tuple[Document, _Sort]]:
    """Yield a query for the remaining photos with the time of *after*, then for the other times."""
    start = after.taken_at if after else None
    end = until.taken_at if until else None
    if after and after.id != direction.last_id and bounds["$gte"] <= after.taken_at < bounds["$lt"]:
        yield _tied(matching, direction, after, until), direction.by_id
    if start and start == end:
        return
    times = {**bounds, **direction.between(start, end)}
    times["$lt"] = min(times["$lt"], bounds["$lt"])
    yield {**matching, TAKEN_AT: times}, direction.by_time


def _tied(
    matching: Document, direction: TakenDirection, after: TakenKey, until: TakenKey | None
) -> Document:
    """Return the query for the photos that follow *after*, and have the same time or no time."""
    last_id = until.id if until and until.taken_at == after.taken_at else None
    ids = direction.between(after.id, last_id, with_end=True)
    return {**matching, TAKEN_AT: after.taken_at or None, "_id": ids}
