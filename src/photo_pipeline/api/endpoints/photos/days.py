"""Count the photos of each day, for a calendar or a long gallery."""

import asyncio
from dataclasses import replace
from datetime import date, datetime, time, timedelta
from functools import cache
from typing import Annotated, Final
from zoneinfo import ZoneInfo, available_timezones

from aiohttp import web
from pydantic import BaseModel, BeforeValidator, Field

from photo_pipeline.api.access.rules import READ
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.contract.parts import PHOTOS, documented_page
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.photo_query import PhotoTerms, selection_of
from photo_pipeline.domain.photo import created_at, first_id
from photo_pipeline.http.paging import PhotoPageQuery, page_response
from photo_pipeline.http.validation import Several, read_query
from photo_pipeline.storage.photos import Photos, Selection
from photo_pipeline.text.typed_text import clean, find_word

_DAY: Final = timedelta(days=1)


@cache
def _zones() -> frozenset[str]:
    return frozenset(available_timezones())


def _parse_zone(text: str) -> str:
    if zone := find_word(clean(text), _zones()):
        return zone
    raise ValueError("must be a time zone, such as Europe/Berlin")


class DayQuery(PhotoTerms, PhotoPageQuery):
    """The query parameters of the list of days."""

    zone: Annotated[str, BeforeValidator(_parse_zone)] = Field(
        "UTC",
        description="The time zone in which days begin, by its name in the IANA database.",
        examples=["Europe/Berlin"],
    )
    day: Several[date] = Field(
        (), description="Only these days, such as `2026-12-24`.", examples=["2026-12-24"]
    )


class Day(BaseModel):
    """A day on which photos were uploaded."""

    day: date
    photos: int | None = Field(description="Null if a search matches too many to count quickly.")
    cursor: str = Field(description="Pass it to `GET /photos` to begin with this day.")


class DayPage(BaseModel):
    """A page of days, newest first; ``next_cursor`` leads to the next page."""

    items: list[Day]
    next_cursor: str | None


@Endpoint(
    "GET /days",
    READ,
    PHOTOS,
    "Return the days on which photos were uploaded, newest first, with the number of photos that "
    "are not deleted. While `next_cursor` is not null there are more. With search terms, only "
    "matching photos count.",
    query=DayQuery,
    responses={200: documented_page(DayPage, "/days")},
)
async def list_days(request: web.Request) -> web.Response:
    """Count the photos of each day."""
    query, services = read_query(request, DayQuery), request.app[SERVICES]
    selection = selection_of(query, services) if query.has_terms else None
    find = _count_some if query.day else _count_days
    page = await services.recent.get(
        ("days", request.query_string), lambda: find(services.stores.photos, query, selection)
    )
    return page_response(request, "/days", page, page.next_cursor)


async def _count_days(photos: Photos, query: DayQuery, selection: Selection | None) -> DayPage:
    zone, before = ZoneInfo(query.zone), query.cursor
    days: list[Day] = []
    # Skip from one day with photos to the next: an index serves both queries.
    while newest := await _newest(photos, selection, before):
        if len(days) == query.limit:
            return DayPage(items=days, next_cursor=before)
        day = created_at(newest).astimezone(zone).date()
        days.append(await _count(photos, selection, day, zone))
        before = _begin(day, zone)
    return DayPage(items=days, next_cursor=None)


async def _count_some(photos: Photos, query: DayQuery, selection: Selection | None) -> DayPage:
    """Count the photos of the requested days."""
    days, zone = sorted(set(query.day), reverse=True), ZoneInfo(query.zone)
    counted = await asyncio.gather(*(_count(photos, selection, day, zone) for day in days))
    return DayPage(items=[day for day in counted if day.photos != 0], next_cursor=None)


def _begin(day: date, zone: ZoneInfo) -> str:
    return first_id(datetime.combine(day, time(), zone))


async def _newest(photos: Photos, selection: Selection | None, before: str | None) -> str | None:
    if selection is None:
        return await photos.newest_id(before)
    found = await photos.page(replace(selection, before=before), 1)
    return found[0].sort_key if found else None


async def _count(photos: Photos, selection: Selection | None, day: date, zone: ZoneInfo) -> Day:
    begin, end = _begin(day, zone), _begin(day + _DAY, zone)
    if selection is None:
        found: int | None = await photos.counts.between(begin, end)
    else:
        begin, last = max(begin, selection.begin or begin), min(end, selection.end or end)
        found = await photos.counts.selected(replace(selection, begin=begin, end=last))
    return Day(day=day, photos=found, cursor=end)
