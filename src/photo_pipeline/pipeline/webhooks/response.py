"""Parse the response to a webhook, of which only the status matters.

Any 2xx status means that the receiver has accepted the event. Even with raised limits, aiohttp
rejects six kinds of such responses: a body longer than announced, a negative or a duplicate
Content-Length, a Content-Length with chunked encoding, an invalid chunk, an invalid header name.
"""

import re
from dataclasses import dataclass
from http import HTTPStatus
from typing import Final

SUCCESS: Final = range(200, 300)  # RFC 9110, 15.3
REDIRECTION: Final = range(300, 400)  # RFC 9110, 15.4
QUOTED_BYTES: Final = 200  # from an error response: enough to recognize the cause

_STATUS_LINE: Final = re.compile(rb"HTTP/\d(?:\.\d)? +(?P<status>\d{3})(?!\d)[^\n]*\n")
_CHUNK_HEADER: Final = re.compile(rb"(?P<size>[0-9a-fA-F]{1,8})[^\r\n]*\r\n")
_END_OF_HEADERS: Final = re.compile(rb"\r?\n\r?\n")
_LAST_CHUNK: Final = b"0\r\n\r\n"


@dataclass(frozen=True, slots=True)
class ReceiverResponse:
    """The status of a response; for failures also ``Retry-After`` and the start of the body."""

    status: int
    retry_after: str | None = None
    text: str = ""
    purge_batch: int | None = None  # how many ids a cache accepts in one purge request


def read_response(received: bytes, *, ended: bool) -> ReceiverResponse | None:
    """Return the response in *received*, or None if more must arrive first.

    *ended* means that nothing more will arrive. Raises ValueError if this is not HTTP.
    """
    while True:
        received = received.lstrip(b"\r\n")
        status_line = _STATUS_LINE.match(received)
        if status_line is None:
            if b"\n" in received or ended:
                raise ValueError("the response is not HTTP" if received else "no response")
            return None
        status = int(status_line["status"])
        head, *rest = _END_OF_HEADERS.split(received, maxsplit=1)
        has_all_headers = bool(rest)
        body = b"".join(rest)
        if status >= HTTPStatus.OK:
            break
        # Skip an interim response, such as 103 Early Hints: the final response follows it.
        received = body
        if not has_all_headers and not ended:
            return None
    if status in SUCCESS:
        return ReceiverResponse(status, purge_batch=_purge_batch(head))
    if not ended and not (has_all_headers and _has_enough(status, head, body)):
        return None
    return _failure(status, head, body)


def _failure(status: int, head: bytes, body: bytes) -> ReceiverResponse:
    transfer_encoding = _header(head, b"Transfer-Encoding") or b""
    if b"chunked" in transfer_encoding.lower():
        body = _join_chunks(body)
    retry_after = _header(head, b"Retry-After")
    return ReceiverResponse(
        status=status,
        retry_after=None if retry_after is None else retry_after.decode("latin-1"),
        text=_one_line(body[:QUOTED_BYTES]),
    )


def _purge_batch(head: bytes) -> int | None:
    value = _header(head, b"Purge-Batch") or b""
    return int(value) if re.fullmatch(rb"[1-9]\d{0,8}", value) else None


def _has_enough(status: int, head: bytes, body: bytes) -> bool:
    """Return whether *body* is complete, or long enough to quote it."""
    is_long_enough = len(body) >= 2 * QUOTED_BYTES  # doubled, because chunk headers add bytes
    if status in REDIRECTION or is_long_enough:  # the body of a redirect is not quoted
        return True
    length = _header(head, b"Content-Length") or b""
    has_announced_length = length.isdigit() and len(body) >= int(length)
    return has_announced_length or body.endswith(_LAST_CHUNK)


def _header(head: bytes, name: bytes) -> bytes | None:
    pattern = rb"^" + name + rb"[ \t]*:[ \t]*(?P<value>[^\r\n]*)"
    found = re.search(pattern, head, re.IGNORECASE | re.MULTILINE)
    return found["value"].rstrip() if found else None


def _join_chunks(body: bytes) -> bytes:
    """Join the chunks of *body* (RFC 9112, 7.1), as far as they are valid."""
    text = b""
    while header := _CHUNK_HEADER.match(body):
        start = header.end()
        end = start + int(header["size"], 16)
        text += body[start:end]
        body = body[end + len(b"\r\n") :]
    return text


def _one_line(text: bytes) -> str:
    words = " ".join(text.decode("utf-8", "replace").split())
    return "".join(character for character in words if character.isprintable())
