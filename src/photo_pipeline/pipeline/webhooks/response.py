"""Read what matters of a receiver's response: the status, two headers, and why it failed."""

import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus
from typing import Final
from urllib.parse import unquote

import aiohttp
from aiohttp.http import HttpProcessingError

from photo_pipeline.runtime.text.user_input import printable

SUCCESS: Final = range(200, 300)  # RFC 9110, 15.3
REDIRECTION: Final = range(300, 400)  # RFC 9110, 15.4
MAX_QUOTED_BYTES: Final = 200  # from an error response: enough to recognize the cause

_WORD: Final = re.compile(r"[^\W_]+")


@dataclass(frozen=True, slots=True)
class ReceiverResponse:
    """The status of a response; for failures also ``Retry-After`` and the start of the body."""

    status: int
    retry_after: str | None = None
    text: str = ""
    purge_batch: int | None = None  # how many ids a cache accepts in one purge request


async def read_response(
    response: aiohttp.ClientResponse, *, secrets: Sequence[str]
) -> ReceiverResponse:
    """Return what matters of *response*; its text quotes none of the request's *secrets*."""
    text = ""
    if response.status >= HTTPStatus.BAD_REQUEST:
        body = await _read_start(response.content)
        text = _quote(body, secrets)
    batch = response.headers.get("Purge-Batch", "")
    return ReceiverResponse(
        status=response.status,
        retry_after=response.headers.get("Retry-After"),
        text=text,
        purge_batch=int(batch) if re.fullmatch(r"[1-9][0-9]{0,8}", batch) else None,
    )


async def _read_start(content: aiohttp.StreamReader) -> bytes:
    """Return the start of a body. The status counts even if the body is late, cut or malformed."""
    body = b""
    with suppress(TimeoutError, aiohttp.ClientError, HttpProcessingError):
        while part := await content.read(MAX_QUOTED_BYTES - len(body)):
            body += part
    return body


def _quote(body: bytes, secrets: Sequence[str]) -> str:
    """Return *body* as one line, without the words of *secrets*.

    Error pages often repeat the URL, decoded or escaped, so this compares word by word. The last
    word may be cut off, and is hidden if a secret word begins with it.
    """
    secret_words = set(_WORD.findall(unquote(" ".join(secrets))))
    text = unquote(body)

    def hide(found: re.Match[str]) -> str:
        word = found[0]
        is_last = found.end() == len(text)
        is_cut_secret = is_last and any(secret.startswith(word) for secret in secret_words)
        return "…" if word in secret_words or is_cut_secret else word

    words = printable(_WORD.sub(hide, text)).split()
    return " ".join(words)
