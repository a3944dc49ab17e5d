"""Read the parts of a multipart/form-data body (RFC 7578) while it arrives.

python-multipart parses the bytes. This module turns its callbacks into parts that can be awaited.
Chunks are passed on as the network delivers them, so hardly a byte of a photo is copied here.

aiohttp's own reader loses a part whose file is called ``a;b;c.jpg``, and fails on the field
``_charset_``.
"""

import asyncio
from collections import deque
from collections.abc import AsyncIterator
from dataclasses import dataclass
from enum import Enum, auto
from typing import Final

import webencodings
from python_multipart import MultipartParser
from python_multipart.exceptions import FormParserError
from python_multipart.multipart import parse_options_header

from photo_pipeline.api.uploading.file_names import decode_file_name, extended_file_name
from photo_pipeline.api.uploading.incoming import Body
from photo_pipeline.errors import InvalidRequestError

STALL_S: Final = 60.0  # a client that sends nothing for this long has disconnected
MAX_HEADER_BYTES: Final = 16 * 1024  # per header of a part; browsers send about 100
MAX_FRAMING_BYTES: Final = 64 * 1024
"""All bytes of a body that are not the content of a part. The parser itself would read a preamble,
or spaces after a boundary, for as long as a client sends."""

_Headers = dict[bytes, bytes]  # by lower-case name


class _EndOf(Enum):
    PART = auto()
    BODY = auto()


@dataclass(frozen=True, slots=True)
class Part:
    """One part of a form. Read all *chunks* before asking for the next part."""

    name: str
    filename: str
    chunks: AsyncIterator[bytes]
    charset: str = ""  # as its Content-Type declares it

    def decode(self, content: bytes) -> str:
        """Decode *content* as UTF-8, or else in the declared charset; raise UnicodeError.

        UTF-8 takes precedence, because some clients declare ISO-8859-1 for every text.
        """
        try:
            return content.decode()
        except UnicodeDecodeError:
            encoding = webencodings.lookup(self.charset)
            if encoding is None:
                raise
        text: str
        text, _ = encoding.codec_info.decode(content)
        return text


class MultipartReader:
    """Reads a body part by part; raises InvalidRequestError, or TimeoutError after STALL_S."""

    def __init__(self, content_type: str, body: Body) -> None:
        self._body = body
        self._received_bytes = 0
        boundary = _boundary(content_type)
        self._parsed = _ParsedItems(boundary)
        self._parser = _new_parser(boundary, self._parsed)
        # The parser would skip a preamble unseen. As the content of a first part, it is checked.
        self._parser.write(b"--" + boundary + b"\r\n\r\n\r\n")
        self._parsed.items.clear()

    async def next(self) -> Part | None:
        """Return the next part, or None after the last one."""
        while (item := await self._next_item()) is not _EndOf.BODY:
            if isinstance(item, dict):
                return self._part(item)
        self._check_framing()
        return None

    def _part(self, headers: _Headers) -> Part:
        content_type = headers.get(b"content-type", b"").lower()
        if content_type.startswith(b"multipart/"):
            raise InvalidRequestError("nested multipart is not supported")
        disposition = headers.get(b"content-disposition", b"")
        _, parameters = parse_options_header(disposition)
        if b"name" not in parameters and b"name*=" not in disposition:
            # Such a part cannot be ignored, because it may be a damaged ``private``.
            raise InvalidRequestError("malformed multipart body: a part has no name")
        name = parameters.get(b"name", b"").decode(errors="surrogateescape")
        filename = parameters.get(b"filename", b"").decode(errors="surrogateescape")
        decoded_name = extended_file_name(disposition) or decode_file_name(filename)
        _, type_parameters = parse_options_header(content_type)
        charset = type_parameters.get(b"charset", b"").decode(errors="replace")
        return Part(name, decoded_name, self._chunks(), charset)

    async def _chunks(self) -> AsyncIterator[bytes]:
        while isinstance(item := await self._next_item(), bytes):
            yield item

    async def _next_item(self) -> _Headers | bytes | _EndOf:
        while not self._parsed.items:
            self._check_framing()
            self._parse(await self._receive())
        return self._parsed.items.popleft()

    async def _receive(self) -> bytes:
        data = self._body.read_nowait()
        if not data:
            async with asyncio.timeout(STALL_S):
                data = await self._body.readany()
        if not data and not self._received_bytes:
            raise InvalidRequestError("the body is empty; send the form again, with the photo")
        if not data:
            raise InvalidRequestError(
                "malformed multipart body: the last boundary is missing or wrong"
            )
        self._received_bytes += len(data)
        return data

    def _parse(self, data: bytes) -> None:
        try:
            self._parser.write(data)
        except FormParserError as error:
            raise InvalidRequestError(
                f"malformed multipart body: invalid boundary or headers of a part: {error}"
            ) from None

    def _check_framing(self) -> None:
        """Call this only when all parsed parts are read, so that the limit of parts comes first."""
        if self._received_bytes - self._parsed.content_bytes > MAX_FRAMING_BYTES:
            raise InvalidRequestError(
                f"malformed multipart body: more than {MAX_FRAMING_BYTES} bytes are not the "
                "content of a part; check the boundary in Content-Type"
            )


class _ParsedItems:
    """Queues what the parser reports: for each part its headers, its chunks, and its end."""

    def __init__(self, boundary: bytes) -> None:
        self.items = deque[_Headers | bytes | _EndOf]()
        self.content_bytes = 0
        self._boundary_line = b"\n--" + boundary
        self._is_preamble = True
        self._tail = b""  # the last bytes of the current part, which may begin a boundary line
        self._headers: _Headers = {}
        self._name = b""  # of the current header, which may arrive in pieces
        self._value = b""

    def on_header_field(self, data: bytes, start: int, end: int) -> None:
        self._name += data[start:end]

    def on_header_value(self, data: bytes, start: int, end: int) -> None:
        self._value += data[start:end]

    def on_header_end(self) -> None:
        self._headers[self._name.lower()] = self._value.strip()
        self._name = b""
        self._value = b""

    def on_headers_finished(self) -> None:
        self.items.append(self._headers)
        self._headers = {}
        self._tail = b"\n"  # the content begins a line

    def on_part_data(self, data: bytes, start: int, end: int) -> None:
        chunk = data[start:end]
        self._refuse_boundary_line(chunk)
        if not self._is_preamble:
            self.items.append(chunk)
            self.content_bytes += len(chunk)

    def _refuse_boundary_line(self, chunk: bytes) -> None:
        """Refuse content with a line that begins with the boundary (RFC 2046, 5.1.1).

        The parser takes a damaged boundary line for content. The field after it would be lost, and
        that field may be ``private``.
        """
        line = self._boundary_line
        if line in self._tail + chunk[: len(line)] or line in chunk:
            raise InvalidRequestError(
                "malformed multipart body: each boundary needs a line of its own, with CRLF before "
                "and after it"
            )
        self._tail = (self._tail + chunk[-len(line) :])[-len(line) :]

    def on_part_end(self) -> None:
        self.items.append(_EndOf.PART)
        self._is_preamble = False

    def on_end(self) -> None:
        self.items.append(_EndOf.BODY)


def _boundary(content_type: str) -> bytes:
    _, parameters = parse_options_header(content_type.encode(errors="surrogateescape"))
    boundary = parameters.get(b"boundary")
    if not boundary:
        raise InvalidRequestError("the Content-Type has no boundary")
    return boundary


def _new_parser(boundary: bytes, parsed: _ParsedItems) -> MultipartParser:
    try:
        return MultipartParser(
            boundary,
            {
                "on_header_field": parsed.on_header_field,
                "on_header_value": parsed.on_header_value,
                "on_header_end": parsed.on_header_end,
                "on_headers_finished": parsed.on_headers_finished,
                "on_part_data": parsed.on_part_data,
                "on_part_end": parsed.on_part_end,
                "on_end": parsed.on_end,
            },
            max_header_size=MAX_HEADER_BYTES,
        )
    except FormParserError as error:
        raise InvalidRequestError(f"the Content-Type has no valid boundary: {error}") from None
