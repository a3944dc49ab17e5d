"""Count the photos of each day, for a calendar or a long gallery.

A page is counted in steps. Each step ends at a horizon: the oldest position that MongoDB can reach
quickly. If the time is up before the page is full, the page is marked ``incomplete``.

Small days are counted from the cursors of their photos, many days with one query. A large day is
counted in an index, which is cheaper than reading its photos.
"""

import asyncio
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from copy import replace
from datetime import date
from functools import cache
from statistics import fmean
from time import monotonic
from typing import Annotated, Final
from zoneinfo import ZoneInfo, available_timezones

from aiohttp import web
from pydantic import BaseModel, BeforeValidator, Field

from photo_pipeline.api.access.rules import READ, for_owners, for_visitors
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.contract.parts import PHOTOS, documented_page, optional_flag
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http.paging import page_response
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.search.calendars import Calendar, TakenCalendar, UploadCalendar
from photo_pipeline.api.services.search.ordered_pages import INCOMPLETE, TAKEN, OrderedPageQuery
from photo_pipeline.api.services.search.photo_query import (
    ambiguous_words_field,
    selection_of,
)
from photo_pipeline.api.services.search.visitor_search import ViewedTerms, read_search
from photo_pipeline.domain.values.search.taken_order import TakenKey
from photo_pipeline.runtime.http.validation import OneOf, Several
from photo_pipeline.runtime.omitted_fields import is_none
from photo_pipeline.runtime.text.user_input import clean, find_word

UPLOADED: Final = "uploaded"

MAX_COUNTED: Final = 1_000_000
"""A step ends once its days have this many photos, which take about a second to count."""

EXPECTED_DAY: Final = 20  # photos, until the first days are counted
MAX_CURSORS: Final = 5000  # in one read
LARGE_DAY: Final = 1000
"""After a day with this many photos, expect another, and read only the cursor that finds it."""


@cache
def _zones() -> frozenset[str]:
    return frozenset(available_timezones())


def _parse_zone(text: str) -> str:
    if zone := find_word(clean(text), _zones()):
        return zone
    raise ValueError("must be a time zone, such as Europe/Berlin")


class DayQuery(ViewedTerms, OrderedPageQuery):
    """The query parameters of the list of days."""

    by: Annotated[str, OneOf((UPLOADED, TAKEN))] = Field(
        default=UPLOADED,
        description="With `taken`, photos are grouped by the local date taken, and `zone` "
        "has no effect. "
        "The cursors are for `GET /photos?order=taken`.",
    )
    zone: Annotated[str, BeforeValidator(_parse_zone)] = Field(
        default="UTC",
        description="The time zone in which days begin, by its name in the IANA database.",
        examples=["Europe/Berlin"],
    )
    day: Several[date] = Field(
        default=(), description="Only these days, such as `2026-12-24`.", examples=["2026-12-24"]
    )


class Day(BaseModel):
    """A day on which photos were uploaded or taken."""

    day: date = Field(description="The date, such as `2019-07-14`.")
    photos: int | None = Field(description="Null if there are too many to count quickly.")
    cursor: str = Field(description="Pass it to `GET /photos` to begin with this day.")


class Undated(BaseModel):
    """The photos without a date taken."""

    photos: int | None = Field(description="Null if there are too many to count quickly.")
    cursor: str = Field(description="Pass it to `GET /photos?order=taken` to begin with them.")


class DayPage(BaseModel):
    """A page of days, newest first; ``next_cursor`` leads to the next page."""

    items: list[Day] = Field(description="The days that have photos.")
    next_cursor: str | None = Field(description="Null on the last page.")
    incomplete: bool = optional_flag(INCOMPLETE)
    ambiguous_words: list[str] = ambiguous_words_field()
    undated: Undated | None = Field(
        default=None,
        exclude_if=is_none,
        description="Only on the last page of `by=taken`, if there are such photos.",
    )


@Endpoint("GET /days", for_visitors(for_owners(READ)), PHOTOS)
async def list_days(request: web.Request) -> web.Response:
    """Count the photos of each day."""
    query = read_search(request, DayQuery)
    services = request.app[SERVICES]
    _check_cursor(query)
    calendar = _calendar(query, services)
    cache_key = ("days", request.query_string, query.view)
    read = services.recent.get if query.may_use_recent_counts else services.recent.share
    page = await read(cache_key, lambda: _fill_page(calendar, query))
    return page_response(request, "/days", page, page.next_cursor)


def _check_cursor(query: DayQuery) -> None:
    """Raise InvalidQueryError if the cursor is malformed, or belongs to the other order."""
    query.position(by_taken=query.by == TAKEN)


def _calendar(query: DayQuery, services: Services) -> Calendar:
    photos = services.stores.photos
    selection = selection_of(query, services)
    if query.by == TAKEN:
        return TakenCalendar(photos, selection)
    return UploadCalendar(photos, selection, query.has_terms, ZoneInfo(query.zone))


async def _fill_page(calendar: Calendar, query: DayQuery) -> DayPage:
    """Take steps and join their results, until the page is complete or time is up."""
    deadline = query.deadline()
    if query.day:
        page = await _requested_days(calendar, query.day)
    else:
        page = await _step(calendar, query.cursor, query.limit)
    while page.incomplete and monotonic() < deadline:
        # If the page is already full, the limit is 0: the step only looks for a following day.
        more = await _step(calendar, page.next_cursor, query.limit - len(page.items))
        page = replace(more, items=[*page.items, *more.items])
    page.ambiguous_words = query.ambiguous_words()
    return page


async def _requested_days(calendar: Calendar, requested: Sequence[date]) -> DayPage:
    """Count the photos of the *requested* days; omit empty days."""
    days = sorted(set(requested), reverse=True)
    counts = await asyncio.gather(*map(calendar.count, days))
    items = [
        Day(day=day, photos=count, cursor=calendar.cursor_before(day))
        for day, count in zip(days, counts, strict=True)
        if count != 0
    ]
    return DayPage(items=items, next_cursor=None)


async def _step(calendar: Calendar, cursor: str | None, limit: int) -> DayPage:
    """Count at most *limit* days, from *cursor* back to the horizon."""
    photos = calendar.photos
    horizon = await photos.horizon(calendar.after(cursor))
    days: list[Day] = []
    size = _read_size(days, limit)
    while found := await photos.cursors(replace(calendar.after(cursor), until=horizon), size):
        last_day = calendar.day_at(found[-1])
        is_cut = len(found) == size or horizon is not None  # the last day may have more photos
        for day, count in _count_by_day(calendar, found):
            if day is None:
                return DayPage(items=days, next_cursor=None, undated=await _undated(calendar))
            start = calendar.cursor_before(day)
            if _is_full(days, limit):
                return DayPage(items=days, next_cursor=start, incomplete=len(days) < limit)
            photo_count = await calendar.count(day) if is_cut and day == last_day else count
            days.append(Day(day=day, photos=photo_count, cursor=start))
            cursor = calendar.cursor_after(day)
        if len(found) < size:
            break
        size = _read_size(days, limit)
    if horizon is None:  # all days are counted
        return DayPage(items=days, next_cursor=None)
    # The next step begins at the horizon or after the last counted day, whichever is older.
    at_horizon = horizon if isinstance(horizon, str | None) else horizon.cursor
    next_cursor = calendar.older(at_horizon, cursor or at_horizon)
    return DayPage(items=days, next_cursor=next_cursor, incomplete=True)


def _read_size(days: Sequence[Day], limit: int) -> int:
    """Return how many cursors to read, so that they probably reach the day after a full page."""
    if days and _photo_count(days[-1]) >= LARGE_DAY:
        return 1
    day_size = fmean(map(_photo_count, days)) if days else EXPECTED_DAY
    expected_count = round(day_size * (limit - len(days)))
    return min(expected_count + 1, MAX_CURSORS)


def _count_by_day(calendar: Calendar, cursors: Sequence[str]) -> Iterator[tuple[date | None, int]]:
    """Yield each day with the number of its *cursors*. Parsing all of them would be slow."""
    start = 0
    while start < len(cursors):
        day = calendar.day_at(cursors[start])
        end = _end_of_day(calendar, cursors, start)
        yield day, end - start
        start = end


def _end_of_day(calendar: Calendar, cursors: Sequence[str], start: int) -> int:
    """Return the index of the first cursor whose day follows that of ``cursors[start]``."""
    day = calendar.day_at(cursors[start])
    return bisect_left(cursors, x=True, lo=start, key=lambda each: calendar.day_at(each) != day)


async def _undated(calendar: Calendar) -> Undated:
    count = await calendar.photos.counts.selected(replace(calendar.selection, undated=True))
    return Undated(photos=count, cursor=TakenKey("").cursor)


def _is_full(days: Sequence[Day], limit: int) -> bool:
    """Return whether the step must end, because it has *limit* days or too many photos."""
    return len(days) == limit or sum(map(_photo_count, days)) >= MAX_COUNTED


def _photo_count(day: Day) -> int:
    return MAX_COUNTED if day.photos is None else day.photos  # None: too many to count


API_DOCS[list_days] = EndpointDoc(
    "Return the days on which photos were uploaded or taken, newest first, with the number of "
    "photos that are not deleted. Continue until `next_cursor` is null. Only the last page is "
    "short, unless a page has `incomplete`. With search terms, only matching photos count.",
    query=DayQuery,
    responses={200: documented_page(DayPage, "/days")},
)
