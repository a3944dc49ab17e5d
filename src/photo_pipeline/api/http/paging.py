"""Cursor pagination: query parameters, reading a page, and the link to the next one."""

import re
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Annotated, Final
from urllib.parse import urlencode

from aiohttp import hdrs, web
from pydantic import BaseModel, BeforeValidator, Field, WithJsonSchema

from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import WHOLE_NUMBER, matching

DEFAULT_PAGE: Final = 50
MAX_PAGE: Final = 200
MIN_COMPRESSED_BYTES: Final = 10_000  # a smaller page fits into a few packets
CURSOR: Final = "The `next_cursor` of the previous page."
EXPECTED_CURSOR: Final = "the next_cursor of an earlier page"
_PHOTO_ID: Final = "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"


class PageQuery(BaseModel, extra="forbid"):
    """The query parameter that every list has."""

    limit: Annotated[int, WHOLE_NUMBER] = Field(
        default=DEFAULT_PAGE, ge=1, le=MAX_PAGE, description="The maximum number of entries."
    )


class PhotoPageQuery(PageQuery):
    """The query parameters of a list of photos; a cursor is the id of its last photo."""

    cursor: Annotated[
        str | None,
        matching(_PHOTO_ID, EXPECTED_CURSOR),
        WithJsonSchema({"type": "string", "format": "uuid"}),
    ] = Field(default=None, description=CURSOR)


_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)


def time_cursor(at: datetime, entry_id: str) -> str:
    """Return ``<Unix milliseconds>-<id>``, the cursor of an entry in a list sorted by time."""
    unix_ms = (at - _EPOCH) // timedelta(milliseconds=1)
    return f"{unix_ms}-{entry_id}"


def _parse_time_cursor(value: str) -> tuple[datetime, str]:
    found = re.fullmatch("([0-9]{1,15})-([0-9a-f-]{32,36})", value)
    if found:
        unix_ms, entry_id = found.groups()
        with suppress(OverflowError):  # after the year 9999
            return _EPOCH + timedelta(milliseconds=int(unix_ms)), entry_id
    raise ValueError(f"must be {EXPECTED_CURSOR}")


TimeCursor = Annotated[
    tuple[datetime, str] | None,
    BeforeValidator(_parse_time_cursor),
    WithJsonSchema({"type": "string"}),
]


async def read_page[T](
    read: Callable[[int], Awaitable[Sequence[T]]],
    limit: int,
    cursor_of: Callable[[T], str | None],
) -> tuple[Sequence[T], str | None]:
    """Return at most *limit* entries from *read*, and the cursor of the next page, if any."""
    found = await read(limit + 1)  # the extra entry shows whether there is a next page
    next_cursor = cursor_of(found[limit - 1]) if len(found) > limit else None
    return found[:limit], next_cursor


def page_response(
    request: web.Request, path: str, page: BaseModel, cursor: str | None
) -> web.Response:
    """Return a page of the list at *path*; *cursor* leads to the next one."""
    response = json_response(page, headers={hdrs.CACHE_CONTROL: "no-cache"})
    if cursor is not None:
        others = [(name, value) for name, value in request.query.items() if name != "cursor"]
        query = urlencode([*others, ("cursor", cursor)])
        url = request.app[PUBLIC_URL].http(f"{path}?{query}")
        response.headers[hdrs.LINK] = f'<{url}>; rel="next"'  # RFC 8288
    if response.content_length and response.content_length >= MIN_COMPRESSED_BYTES:
        response.enable_compression()  # if the client accepts it
    response.headers[hdrs.VARY] = hdrs.ACCEPT_ENCODING
    return response
