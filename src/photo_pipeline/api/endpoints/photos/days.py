"""Count the photos of each day, for a calendar or a long gallery.

A page is counted in steps. Each step ends at a horizon: the oldest position that MongoDB can reach
quickly. If the time is up before the page is full, the page is marked ``incomplete``.

Photo ids sort by upload time, so a day of uploads is a range of ids. In the order by date taken,
a position is a ``TakenKey``.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from datetime import date, datetime, time, timedelta
from functools import cache, partial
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
from photo_pipeline.api.services.search.ordered_pages import INCOMPLETE, TAKEN, OrderedPageQuery
from photo_pipeline.api.services.search.photo_query import (
    ambiguous_words_field,
    selection_of,
)
from photo_pipeline.api.services.search.visitor_search import ViewedTerms, read_search
from photo_pipeline.domain.photo import created_at, first_id
from photo_pipeline.domain.search.taken_order import AFTER_PERIOD, TakenKey
from photo_pipeline.domain.texts.capture_time import local_time
from photo_pipeline.http.validation import OneOf, Several
from photo_pipeline.storage.photos import ScopedPhotos, Selection
from photo_pipeline.text.user_input import clean, find_word

UPLOADED: Final = "uploaded"
_DAY: Final = timedelta(days=1)

MAX_COUNTED: Final = 1_000_000
"""A step ends once its days have this many photos, which take about a second to count."""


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
        UPLOADED,
        description="With `taken`, photos are grouped by the local date taken, and `zone` "
        "has no effect. "
        "The cursors are for `GET /photos?order=taken`.",
    )
    zone: Annotated[str, BeforeValidator(_parse_zone)] = Field(
        "UTC",
        description="The time zone in which days begin, by its name in the IANA database.",
        examples=["Europe/Berlin"],
    )
    day: Several[date] = Field(
        (), description="Only these days, such as `2026-12-24`.", examples=["2026-12-24"]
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
        None,
        exclude_if=lambda undated: undated is None,
        description="Only on the last page of `by=taken`, if there are such photos.",
    )


_Step = Callable[[DayQuery], Awaitable[DayPage]]


@Endpoint("GET /days", for_visitors(for_owners(READ)), PHOTOS)
async def list_days(request: web.Request) -> web.Response:
    """Count the photos of each day."""
    query = read_search(request, DayQuery)
    services = request.app[SERVICES]
    _check_cursor(query)
    step = _choose_step(query, services)
    cache_key = ("days", request.query_string, query.view)
    read = services.recent.get if query.may_use_recent_counts else services.recent.share
    page = await read(cache_key, lambda: _fill_page(query, step))
    return page_response(request, "/days", page, page.next_cursor)


def _check_cursor(query: DayQuery) -> None:
    """Raise InvalidQueryError if the cursor is malformed, or belongs to the other order."""
    query.position(by_taken=query.by == TAKEN)


def _choose_step(query: DayQuery, services: Services) -> _Step:
    """Return the function that counts the next days for *query*."""
    photos = services.stores.photos
    if query.by == TAKEN:
        taken_selection = replace(selection_of(query, services), by_taken=True)
        count_taken = _requested_taken_days if query.day else _scan_taken_days
        return partial(count_taken, photos, taken_selection)
    selection = selection_of(query, services) if query.has_terms else None
    count_uploaded = _requested_upload_days if query.day else _scan_upload_days
    return partial(count_uploaded, photos, selection)


async def _fill_page(query: DayQuery, step: _Step) -> DayPage:
    """Call *step* repeatedly and join its results, until the page is complete or time is up."""
    deadline = query.deadline()
    page = await step(query)
    while page.incomplete and monotonic() < deadline:
        # If the page is already full, the limit is 0: the step only looks for a following day.
        rest = {"cursor": page.next_cursor, "limit": query.limit - len(page.items)}
        more = await step(query.model_copy(update=rest))
        page = more.model_copy(update={"items": [*page.items, *more.items]})
    page.ambiguous_words = query.ambiguous_words()
    return page


async def _scan_upload_days(
    photos: ScopedPhotos, selection: Selection | None, query: DayQuery
) -> DayPage:
    """Take one step: count the days of upload, from the cursor back to the horizon."""
    zone = ZoneInfo(query.zone)
    before = query.cursor
    days: list[Day] = []
    horizon = None
    up_to_horizon = None
    if selection:
        horizon = await photos.horizon(replace(selection, before=before))
        up_to_horizon = replace(selection, until=horizon)
    # Jump from one day with photos to the next. An index serves both the jump and the count.
    while newest := await _newest_key(photos, up_to_horizon, before):
        if _is_full(days, query.limit):
            return DayPage(items=days, next_cursor=before, incomplete=len(days) < query.limit)
        day = created_at(newest).astimezone(zone).date()
        days.append(await _count_upload_day(photos, selection, day, zone))
        before = _first_id_of_day(day, zone)
    if not isinstance(horizon, str):  # there is no horizon, so all days are counted
        return DayPage(items=days, next_cursor=None, incomplete=False)
    # The next step begins at the horizon or after the last counted day, whichever is older.
    next_start = min(horizon, before or horizon)
    return DayPage(items=days, next_cursor=next_start, incomplete=True)


def _is_full(days: Sequence[Day], limit: int) -> bool:
    """Return whether the step must end, because it has *limit* days or too many photos."""
    # A count of None means that the day has too many photos to count.
    photo_count = sum(MAX_COUNTED if day.photos is None else day.photos for day in days)
    return len(days) == limit or photo_count >= MAX_COUNTED


async def _requested_upload_days(
    photos: ScopedPhotos, selection: Selection | None, query: DayQuery
) -> DayPage:
    """Count the uploads of the days that the query lists in ``day``; omit empty days."""
    # Omit 9999-12-31, which has no uploads. Its end cannot be computed, because no date follows.
    days = sorted(set(query.day) - {date.max}, reverse=True)
    zone = ZoneInfo(query.zone)
    counted = await asyncio.gather(
        *(_count_upload_day(photos, selection, day, zone) for day in days)
    )
    return DayPage(items=[day for day in counted if day.photos != 0], next_cursor=None)


async def _requested_taken_days(
    photos: ScopedPhotos, selection: Selection, query: DayQuery
) -> DayPage:
    """Count the photos taken on the days that the query lists in ``day``; omit empty days."""
    days = sorted(set(query.day), reverse=True)
    counted = await asyncio.gather(*(_count_taken_day(photos, selection, day) for day in days))
    return DayPage(items=[day for day in counted if day.photos != 0], next_cursor=None)


async def _scan_taken_days(photos: ScopedPhotos, selection: Selection, query: DayQuery) -> DayPage:
    """Take one step: count the days taken, from the cursor back to the horizon."""
    days: list[Day] = []
    _, after = query.position(by_taken=True)
    horizon = await photos.horizon(replace(selection, after_taken=after))
    while latest := await photos.page(replace(selection, after_taken=after, until=horizon), 1):
        taken_at = latest[0].taken_at
        if taken_at is None:  # photos without a date come last
            count = await photos.counts.selected(replace(selection, undated=True))
            undated = Undated(photos=count, cursor=TakenKey("").cursor)
            return DayPage(items=days, next_cursor=None, undated=undated)
        day = local_time(taken_at).date()
        if _is_full(days, query.limit):
            start = TakenKey.before_day(day).cursor
            return DayPage(items=days, next_cursor=start, incomplete=len(days) < query.limit)
        days.append(await _count_taken_day(photos, selection, day))
        after = TakenKey.before_day(day - _DAY)  # continue with the next older day
    if not isinstance(horizon, TakenKey):  # there is no horizon, so all days are counted
        return DayPage(items=days, next_cursor=None, incomplete=False)
    # The next step begins at the horizon or after the last counted day, whichever is older.
    next_start = min(horizon, after or horizon)
    return DayPage(items=days, next_cursor=next_start.cursor, incomplete=True)


async def _count_taken_day(photos: ScopedPhotos, selection: Selection, day: date) -> Day:
    iso_day = day.isoformat()
    first = selection.taken_from or ""
    last = selection.taken_to or ""
    # *first* and *last* are prefixes of times, such as "2024" or "2024-06-20T10:42"; "" means no
    # limit. Count only the part of the day that is within them.
    first = max(first, iso_day)
    last = min(last, iso_day, key=lambda period: period + AFTER_PERIOD)
    if first < last + AFTER_PERIOD:
        one_day = replace(selection, taken_from=first, taken_to=last)
        photo_count = await photos.counts.selected(one_day)
    else:
        photo_count = 0
    return Day(day=day, photos=photo_count, cursor=TakenKey.before_day(day).cursor)


def _first_id_of_day(day: date, zone: ZoneInfo) -> str:
    return first_id(datetime.combine(day, time(), zone))


async def _newest_key(
    photos: ScopedPhotos, selection: Selection | None, before: str | None
) -> str | None:
    if selection is None:
        return await photos.newest_id(before)
    found = await photos.page(replace(selection, before=before), 1)
    return found[0].sort_key if found else None


async def _count_upload_day(
    photos: ScopedPhotos, selection: Selection | None, day: date, zone: ZoneInfo
) -> Day:
    begin = _first_id_of_day(day, zone)
    end = _first_id_of_day(day + _DAY, zone)
    if selection is None:
        photo_count = await photos.counts.between(begin, end)
    else:
        # Count only the part of the day that is within the period of the search.
        first = max(begin, selection.begin or begin)
        last = min(end, selection.end or end)
        photo_count = await photos.counts.selected(replace(selection, begin=first, end=last))
    return Day(day=day, photos=photo_count, cursor=end)


API_DOCS[list_days] = EndpointDoc(
    "Return the days on which photos were uploaded or taken, newest first, with the number of "
    "photos that are not deleted. Continue until `next_cursor` is null. Only the last page is "
    "short, unless a page has `incomplete`. With search terms, only matching photos count.",
    query=DayQuery,
    responses={200: documented_page(DayPage, "/days")},
)
