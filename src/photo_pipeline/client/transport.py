"""Send HTTP requests to the service, without retries."""

import asyncio
import json
from collections.abc import AsyncIterator, Iterable, Mapping
from contextlib import asynccontextmanager, nullcontext
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import quote

import aiohttp
from aiohttp import hdrs
from yarl import URL

from photo_pipeline.client import errors
from photo_pipeline.client.arguments import Id, id_text, to_json

CONNECT_S: Final = 10.0
RESPONSE_S: Final = 60.0  # after the whole request is sent


class Transport:
    """Sends requests to *url*: from a connection pool while open, else on new connections."""

    def __init__(self, url: str, headers: Mapping[str, str]) -> None:
        self.base = base_url(url)
        self._headers = headers
        self._pool: aiohttp.ClientSession | None = None
        self._open_count = 0

    def open(self) -> None:
        """Start pooling connections. Calls may be nested, and each needs its own ``close``."""
        self._pool = self._pool or self._new_session()
        self._open_count += 1

    async def close(self) -> None:
        self._open_count -= 1
        if self._pool and not self._open_count:
            pool, self._pool = self._pool, None
            await pool.close()

    def url(self, *path: Id, query: Mapping[str, str] | Iterable[tuple[str, str]] = ()) -> URL:
        """Return the URL of *path*, whose segments may contain any character."""
        segments = [str(self.base).rstrip("/")]
        for part in map(id_text, path):
            if part.strip("."):
                segments.append(quote(part, safe=""))
            else:  # encode "." and "..", which would otherwise be resolved as relative segments
                segments.append("%2E" * len(part))
        url = URL("/".join(segments), encoded=True)
        return url.with_query(query if isinstance(query, Mapping) else list(query))

    def with_own_host(self, url: str) -> URL:
        """Return *url* with the host of this client, because the public host may be unreachable."""
        parsed = URL(url)
        if parsed.absolute:
            return self.base.join(parsed.relative())
        return URL(f"{self.base}".rstrip("/") + url)

    @asynccontextmanager
    async def request(
        self, method: str, url: URL, *, limit_s: float | None, **options: Any
    ) -> AsyncIterator[aiohttp.ClientResponse]:
        """Yield the response; raise UnreachableError if it is not complete within *limit_s*."""
        try:
            async with (
                nullcontext(self._pool) if self._pool else self._new_session() as session,
                asyncio.timeout(limit_s),
                session.request(method, url, **options) as response,
            ):
                yield response
        except (aiohttp.ClientError, TimeoutError) as error:
            raise errors.connection_error(error) from error

    def _new_session(self) -> aiohttp.ClientSession:
        return aiohttp.ClientSession(
            timeout=aiohttp.ClientTimeout(total=None, sock_connect=CONNECT_S, sock_read=RESPONSE_S),
            # No limit here, because a long poll must never block an upload.
            connector=aiohttp.TCPConnector(limit=0),
            headers=self._headers,
            json_serialize=to_json,
            requote_redirect_url=False,  # requoting would break the signature of a redirect to S3
        )


def base_url(url: str) -> URL:
    """Parse the URL of a service; the scheme defaults to http."""
    text = url if "://" in url else f"http://{url}"
    try:
        parsed = URL(text.rstrip("/"))
    except ValueError as error:
        raise errors.InvalidUrlError(f"not an HTTP URL ({error})") from error
    if parsed.scheme not in {"http", "https"} or not parsed.host:
        raise errors.InvalidUrlError("not an HTTP URL")
    return parsed.with_query(None).with_fragment(None)


async def raise_unless_status(response: aiohttp.ClientResponse, *expected: HTTPStatus) -> None:
    if response.status not in expected:
        raise errors.refusal(response.status, response.headers, await response.read())


async def read_object(response: aiohttp.ClientResponse, *expected: HTTPStatus) -> dict[str, Any]:
    """Return the JSON object of an *expected* response, or raise its error."""
    await raise_unless_status(response, *expected)
    try:
        content = json.loads(await response.read())
    except ValueError as error:
        kind = response.headers.get(hdrs.CONTENT_TYPE, "no content type")
        raise errors.UnexpectedAnswerError(f"JSON expected, got {kind}") from error
    if not isinstance(content, dict):
        raise errors.UnexpectedAnswerError("JSON object expected")
    return content
