"""Read the parts of a multipart/form-data body (RFC 7578) while it arrives.

Chunks are passed on as the network delivers them, so hardly a byte of a photo is copied here.

The library ``multipart`` (2.0) does not replace this reader. It refuses spaces after a boundary
(RFC 2046) and parts with a wrong Content-Length (RFC 7578: ignore it), cuts unquoted file names at
a space, and keeps reading after the last boundary for as long as a client sends.
"""

import asyncio
import re
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Final

from photo_pipeline.api.uploading.file_names import decode_file_name
from photo_pipeline.api.uploading.incoming import Body
from photo_pipeline.errors import InvalidRequestError

STALL_S: Final = 60.0  # a client that sends nothing for this long has disconnected
HEADER_BYTES: Final = 16 * 1024  # per part; browsers send about 200
MAX_BOUNDARY_LENGTH: Final = 70  # characters (RFC 2046, 5.1.1)

_CRLF: Final = b"\r\n"
_FOLD: Final = re.compile(rb"\r\n[ \t]+")  # a header that continues on the next line
# Matches a header parameter. The groups are its name, a quoted value and a bare value.
_PARAMETER: Final = re.compile(r';\s*([^\s;=]+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|([^;]*))')
_ESCAPED: Final = re.compile(r'\\(["\\])')  # other backslashes are literal, as in a Windows path


@dataclass(frozen=True, slots=True)
class Part:
    """One part of a form. Read all *chunks* before asking for the next part."""

    name: str
    filename: str
    chunks: AsyncIterator[bytes]


class MultipartReader:
    """Reads a body part by part; raises InvalidRequestError, or TimeoutError after STALL_S."""

    def __init__(self, content_type: str, body: Body) -> None:
        boundary = _parameters(content_type).get("boundary", "")
        if not 1 <= len(boundary) <= MAX_BOUNDARY_LENGTH:
            raise InvalidRequestError("the Content-Type has no valid boundary")
        self._delimiter = _CRLF + b"--" + boundary.encode(errors="surrogateescape")
        self._body = body
        self._started = False
        self._has_received = False
        self._buffer = _CRLF  # lets the delimiter match a boundary at the very start of the body

    async def next(self) -> Part | None:
        """Return the next part, or None after the last one."""
        if not self._started:
            self._started = True
            await self._read_until(self._delimiter)  # skip the preamble
        while len(self._buffer) < len(b"--"):
            await self._receive()
        if self._buffer.startswith(b"--"):  # these two characters follow the last boundary
            return None
        headers = await self._read_headers()
        if headers.get("content-type", "").lower().startswith("multipart/"):
            raise InvalidRequestError("nested multipart is not supported")
        disposition = _parameters(headers.get("content-disposition", ""))
        filename = decode_file_name(
            disposition.get("filename", ""), disposition.get("filename*", "")
        )
        return Part(name=disposition.get("name", ""), filename=filename, chunks=self._chunks())

    async def _read_headers(self) -> dict[str, str]:
        """Read the headers that follow a boundary, and return them by lower-case name."""
        folded_head = await self._read_until(2 * _CRLF)
        head = _FOLD.sub(b" ", folded_head)
        padding, *lines = head.split(_CRLF)  # padding is the rest of the boundary's line
        if padding.strip():
            raise InvalidRequestError("malformed multipart body: wrong boundary")
        headers = {}
        for line in lines:
            name, _, value = line.decode(errors="surrogateescape").partition(":")
            headers[name.lower()] = value.strip()
        return headers

    async def _read_until(self, terminator: bytes) -> bytes:
        """Return the text before *terminator*, and skip *terminator*."""
        terminator_at = self._buffer.find(terminator)
        while terminator_at < 0 and len(self._buffer) <= HEADER_BYTES:
            await self._receive()
            terminator_at = self._buffer.find(terminator)
        if not 0 <= terminator_at <= HEADER_BYTES:
            raise InvalidRequestError("malformed multipart body: no boundary or no end of headers")
        return self._take(terminator_at, skip=len(terminator))

    async def _chunks(self) -> AsyncIterator[bytes]:
        """Yield the bytes before the next boundary, and skip the boundary."""
        delimiter = self._delimiter
        while (delimiter_at := self._buffer.find(delimiter)) < 0:
            # The buffer may end with the start of a delimiter. Keep those bytes until more arrive.
            max_tail_bytes = len(delimiter) - 1
            tail_at = self._buffer.rfind(b"\r", -max_tail_bytes)
            may_be_delimiter = tail_at >= 0 and delimiter.startswith(self._buffer[tail_at:])
            safe_size = tail_at if may_be_delimiter else len(self._buffer)
            if safe_size:
                yield self._take(safe_size)
            await self._receive()
        if chunk := self._take(delimiter_at, skip=len(delimiter)):
            yield chunk

    def _take(self, size: int, skip: int = 0) -> bytes:
        data = self._buffer[:size]
        self._buffer = self._buffer[size + skip :]
        return data

    async def _receive(self) -> None:
        received = self._body.read_nowait()
        if not received:
            async with asyncio.timeout(STALL_S):
                received = await self._body.readany()
        if not received and not self._has_received:
            raise InvalidRequestError("the body is empty; send the form again, with the photo")
        if not received:
            raise InvalidRequestError("malformed multipart body: the last boundary is missing")
        self._has_received = True
        self._buffer = self._buffer + received if self._buffer else received


def _parameters(header: str) -> dict[str, str]:
    """Return the parameters of a header (RFC 9110, 5.6.6) by lower-case name."""
    return {
        name.lower(): _ESCAPED.sub(r"\1", quoted) or bare.strip()
        for name, quoted, bare in _PARAMETER.findall(header)
    }
