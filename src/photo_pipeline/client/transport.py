"""What the client needs from a transport, and what both transports share.

The client awaits nothing but its transport. That lets SyncClient run it without an event loop.
"""

import json
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import quote

from aiohttp import FormData, hdrs
from yarl import URL

from photo_pipeline.client import errors
from photo_pipeline.client.arguments import Id, id_text

CONNECT_S: Final = 10.0
RESPONSE_S: Final = 60.0  # after the whole request is sent
MAX_IDLE_S: Final = 4.0
"""A request fails if a proxy closes its idle connection just then, as Varnish does after 5 s."""
KEY_HEADER: Final = "X-API-Key"
"""A redirect to another origin must lose this header, which neither library knows as a secret."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceRequest:
    """A request, whose body is ``json``, ``form`` or nothing."""

    method: str
    url: URL
    headers: Mapping[str, str]
    json: Mapping[str, object] | None
    form: FormData | None
    allow_redirects: bool


@dataclass(frozen=True, slots=True)
class ServiceResponse:
    """A response, whose body is read either at once or in chunks of at most a given size."""

    status: int
    headers: Mapping[str, str]
    read: Callable[[], Awaitable[bytes]]
    iter_chunked: Callable[[int], AsyncIterator[bytes]]


class Transport(ABC):
    """Sends requests to *url*, without retries. *timeout_s* overrides the default time limits."""

    def __init__(self, url: str, headers: Mapping[str, str], timeout_s: float | None) -> None:
        self.base = base_url(url)
        self._headers = headers
        self._timeout_s = timeout_s
        self._max_silence_s = RESPONSE_S if timeout_s is None else None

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

    def request(
        self,
        method: str,
        url: URL,
        *,
        limit_s: float | None,
        wait_s: float = 0,
        headers: Mapping[str, str] | None = None,
        json: Mapping[str, object] | None = None,
        form: FormData | None = None,
        allow_redirects: bool = True,
    ) -> AbstractAsyncContextManager[ServiceResponse]:
        """Yield the response; raise UnreachableError if it is not complete within *limit_s*.

        The client's ``timeout_s`` overrides *limit_s*. A long poll adds its *wait_s* to either.
        """
        if self._timeout_s is not None:
            limit_s = self._timeout_s
        if limit_s is not None:
            limit_s += wait_s
        request = ServiceRequest(
            method=method.upper(),
            url=url,
            headers=headers or {},
            json=json,
            form=form,
            allow_redirects=allow_redirects,
        )
        return self._send(request, limit_s)

    @abstractmethod
    def _send(
        self, request: ServiceRequest, limit_s: float | None
    ) -> AbstractAsyncContextManager[ServiceResponse]: ...

    @abstractmethod
    def open(self) -> None:
        """Start pooling connections."""

    @abstractmethod
    async def close(self) -> None:
        """Close the pooled connections."""

    @abstractmethod
    def time_limit(self, limit_s: float | None) -> AbstractAsyncContextManager[object]:
        """Raise TimeoutError if the requests and sleeps of a block take longer than *limit_s*."""

    @abstractmethod
    async def sleep(self, seconds: float) -> None: ...

    @abstractmethod
    async def run_file_io[T](self, function: Callable[..., T], *arguments: object) -> T:
        """Return the result of a *function* that may block on a file."""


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


async def raise_unless_status(response: ServiceResponse, *expected: HTTPStatus) -> None:
    if response.status not in expected:
        raise errors.refusal(response.status, response.headers, await response.read())


async def read_object(response: ServiceResponse, *expected: HTTPStatus) -> dict[str, Any]:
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
