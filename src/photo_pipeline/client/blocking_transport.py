"""Send the requests of SyncClient with urllib3. The coroutines here block, and never suspend."""

import os
import socket
import ssl
import time
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Final, cast, override

import urllib3
from aiohttp import FormData, MultipartWriter, hdrs
from urllib3.exceptions import HTTPError, LocationValueError, MaxRetryError
from yarl import URL

from photo_pipeline.client.arguments import to_json
from photo_pipeline.client.blocking_connections import limited_time, new_pool, time_left_s
from photo_pipeline.client.client import Client
from photo_pipeline.client.errors import InvalidUrlError, UnreachableError, connection_error
from photo_pipeline.client.files import FilePart
from photo_pipeline.client.transport import KEY_HEADER, ServiceRequest, ServiceResponse, Transport
from photo_pipeline.runtime.text.connection_errors import plain_reason

UPLOAD_CHUNK_BYTES: Final = 256 * 1024
MAX_TIMER_ERROR_S: Final = 0.02  # a timer of gevent may fire early
DEFAULT_HEADERS: Final = {"Accept": "*/*", "Accept-Encoding": "gzip, deflate"}  # as in aiohttp
ONLY_REDIRECTS: Final = urllib3.Retry(
    total=None,
    connect=False,
    read=False,
    other=0,
    redirect=10,
    respect_retry_after_header=False,
    remove_headers_on_redirect={*urllib3.Retry.DEFAULT_REMOVE_HEADERS_ON_REDIRECT, KEY_HEADER},
)
"""Retries nothing. A redirect to another origin, such as a bucket, loses the credentials."""


class BlockingTransport(Transport):
    """Sends requests from a pool that all threads and greenlets of a process share."""

    def __init__(self, url: str, headers: Mapping[str, str], timeout_s: float | None) -> None:
        super().__init__(url, headers, timeout_s)
        # By process id, because a forked worker must not use the connections of its parent.
        self._pools: dict[int, urllib3.PoolManager] = {}

    @override
    def open(self) -> None:
        """Do nothing, because the first request of each process creates its pool."""

    @override
    async def close(self) -> None:
        if pool := self._pools.pop(os.getpid(), None):
            for host in pool.pools.keys():  # noqa: SIM118  # it refuses direct iteration
                pool.pools[host].close()  # `clear` would leave that to the garbage collector

    @asynccontextmanager
    @override
    async def time_limit(self, limit_s: float | None) -> AsyncIterator[None]:
        with limited_time(limit_s):
            yield

    @override
    async def sleep(self, seconds: float) -> None:
        time.sleep(max(0, min(seconds, time_left_s())))  # noqa: ASYNC251  # there is no event loop
        if time_left_s() <= 0:
            raise TimeoutError

    @override
    async def run_file_io[T](self, function: Callable[..., T], *arguments: object) -> T:
        return function(*arguments)

    @asynccontextmanager
    @override
    async def _send(
        self, request: ServiceRequest, limit_s: float | None
    ) -> AsyncIterator[ServiceResponse]:
        try:
            with limited_time(limit_s, self._max_silence_s):
                response = self._open_response(request)
                try:
                    yield _service_response(response)
                    response.drain_conn()  # or an unread body would cost the connection
                finally:
                    response.close()
                    response.release_conn()
        except (HTTPError, TimeoutError) as error:
            if time_left_s() <= MAX_TIMER_ERROR_S:  # the enclosing time_limit has expired
                raise TimeoutError from error
            raise _unreachable(error, request.url) from error

    def _open_response(self, request: ServiceRequest) -> urllib3.BaseHTTPResponse:
        headers = self._headers_of(request)
        body = _body_of(request)
        if body:
            headers.setdefault(hdrs.CONTENT_TYPE, body.content_type)
            headers[hdrs.CONTENT_LENGTH] = str(body.size)
        return self._pool().urlopen(
            request.method,
            str(request.url.with_user(None)),
            body=body.chunks if body else None,
            headers=headers,
            redirect=request.allow_redirects,
            retries=ONLY_REDIRECTS,
            preload_content=False,
        )

    def _headers_of(self, request: ServiceRequest) -> urllib3.HTTPHeaderDict:
        headers = urllib3.HTTPHeaderDict(DEFAULT_HEADERS)
        for name, value in {**self._headers, **request.headers}.items():
            headers[name] = value.encode().decode("latin-1")  # so that http.client sends UTF-8
        url = request.url
        if url.user or url.password:
            if hdrs.AUTHORIZATION in headers:
                raise ValueError("cannot combine a key with a user or password in the URL")
            login = f"{url.user or ''}:{url.password or ''}"
            headers.update(urllib3.make_headers(basic_auth=login))
        return headers

    def _pool(self) -> urllib3.PoolManager:
        process_id = os.getpid()
        return self._pools.get(process_id) or self._pools.setdefault(process_id, new_pool())


class BlockingClient(Client):
    """The client inside a SyncClient."""

    _transport_class = BlockingTransport


@dataclass(frozen=True, slots=True)
class _RequestBody:
    content_type: str
    size: int
    chunks: Iterable[bytes]


def _body_of(request: ServiceRequest) -> _RequestBody | None:
    if request.form is not None:
        return _form_body(request.form)
    if request.json is not None:
        content = to_json(request.json).encode()
        return _RequestBody("application/json", len(content), [content])
    return None


def _form_body(form: FormData) -> _RequestBody:
    """Stream *form*. urllib3 would hold the file in memory, and aiohttp needs an event loop."""
    multipart = cast("MultipartWriter", form())

    def chunks() -> Iterator[bytes]:
        for part, _, _ in multipart:
            headers = "".join(f"{name}: {value}\r\n" for name, value in part.headers.items())
            yield f"--{multipart.boundary}\r\n{headers}\r\n".encode()
            if isinstance(part, FilePart):
                yield from part.chunks(UPLOAD_CHUNK_BYTES)
            else:
                yield part.decode("latin-1").encode("latin-1")  # its bytes, unchanged
            yield b"\r\n"
        yield f"--{multipart.boundary}--\r\n".encode()

    return _RequestBody(multipart.content_type, cast("int", multipart.size), chunks())


def _service_response(response: urllib3.BaseHTTPResponse) -> ServiceResponse:
    async def read() -> bytes:
        return response.read()

    async def iter_chunked(chunk_bytes: int) -> AsyncIterator[bytes]:
        for chunk in response.stream(chunk_bytes):
            yield chunk

    return ServiceResponse(response.status, response.headers, read, iter_chunked)


def _unreachable(error: Exception, url: URL) -> UnreachableError:
    """Return the error that the other transport raises for the same cause."""
    match _first_cause(error):
        case socket.gaierror():
            return InvalidUrlError(f"unknown host {url.host}")
        case ssl.SSLError() as cause if isinstance(error, MaxRetryError):  # in the handshake
            return InvalidUrlError(plain_reason(str(cause)))
        case LocationValueError() as cause:
            return InvalidUrlError(str(cause))
        case TimeoutError() as cause:
            return connection_error(cause)
        case OSError(errno=int(number)) as cause if not isinstance(cause, ssl.SSLError):
            return UnreachableError(os.strerror(number).lower())
        case cause:
            return connection_error(cause)


def _first_cause(error: Exception) -> Exception:
    """Return the error that urllib3 has wrapped, as a cause or as an argument."""
    if isinstance(error, HTTPError):
        for cause in (error.__cause__, *error.args):
            if isinstance(cause, Exception):
                return _first_cause(cause)
    return error
