"""Evaluate conditional requests and range requests (RFC 9110, 13 and 14).

Stored files have a strong ETag and no date, so conditions on dates are ignored. A request for one
range of bytes gets this range; any other range request gets the whole file.

aiohttp evaluates these headers only in ``FileResponse``, which needs a local path and derives its
ETag from the file's time.
"""

import re
from dataclasses import dataclass
from typing import Final

from aiohttp import hdrs, web
from aiohttp.helpers import ETAG_ANY

from photo_pipeline.errors import PreconditionFailedError, RangeNotSatisfiableError

_MAX_DIGITS: Final = 15  # enough for any file size, and quick to parse
_ONE_RANGE: Final = re.compile(
    rf"bytes\s*=\s*(?P<first>[0-9]{{0,{_MAX_DIGITS}}})-(?P<last>[0-9]{{0,{_MAX_DIGITS}}})\s*",
    re.IGNORECASE,
)


@dataclass(frozen=True, slots=True)
class ByteRange:
    """The slice ``[start:stop]`` of a file; *partial* is true if the client asked for a range."""

    start: int
    stop: int
    size: int
    partial: bool


def not_modified(request: web.Request, etag: str) -> bool:
    """Return whether the client's copy is current; raise PreconditionFailedError for If-Match."""
    if request.if_match is not None:
        strong_tags = {tag.value for tag in request.if_match if not tag.is_weak}
        if strong_tags.isdisjoint((etag, ETAG_ANY)):
            raise PreconditionFailedError("the file does not match If-Match")
    # Weak comparison (RFC 9110, 13.1.2), because a proxy that compresses makes an ETag weak.
    return any(tag.value in (etag, ETAG_ANY) for tag in request.if_none_match or ())


def requested_part(request: web.Request, etag: str, size: int) -> ByteRange:
    """Return the requested part of the file, or raise RangeNotSatisfiableError."""
    whole_file = ByteRange(0, size, size, partial=False)
    found = _ONE_RANGE.fullmatch(request.headers.get(hdrs.RANGE, ""))
    if request.method != hdrs.METH_GET or found is None:
        return whole_file
    if_range = request.headers.get(hdrs.IF_RANGE)
    if if_range is not None and if_range != f'"{etag}"':
        return whole_file  # the file has changed since the client got its part
    first, last = found["first"], found["last"]
    if first:
        if last and int(last) < int(first):
            return whole_file  # an invalid range is ignored (RFC 9110, 14.2)
        start = int(first)
        stop = min(int(last) + 1, size) if last else size
    elif last:  # "bytes=-500" means the last 500 bytes
        start = max(size - int(last), 0)
        stop = size
    else:
        return whole_file
    if start >= size:
        raise RangeNotSatisfiableError(size)
    return ByteRange(start, stop, size, partial=True)
