"""Send the requests of Client with aiohttp."""

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext
from typing import override

import aiohttp

from photo_pipeline.client.arguments import to_json
from photo_pipeline.client.errors import connection_error
from photo_pipeline.client.transport import (
    CONNECT_S,
    KEY_HEADER,
    MAX_IDLE_S,
    ServiceRequest,
    ServiceResponse,
    Transport,
)


class AsyncTransport(Transport):
    """Sends requests from a connection pool while it is open, and else on new connections."""

    def __init__(self, url: str, headers: Mapping[str, str], timeout_s: float | None) -> None:
        super().__init__(url, headers, timeout_s)
        self._pool: aiohttp.ClientSession | None = None
        self._open_count = 0

    @override
    def open(self) -> None:
        """Start pooling connections. Calls may be nested, and each needs its own ``close``."""
        self._pool = self._pool or self._new_session()
        self._open_count += 1

    @override
    async def close(self) -> None:
        self._open_count -= 1
        if self._pool and not self._open_count:
            pool, self._pool = self._pool, None
            await pool.close()

    @override
    def time_limit(self, limit_s: float | None) -> AbstractAsyncContextManager[object]:
        return asyncio.timeout(limit_s)

    @override
    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    @override
    async def run_file_io[T](self, function: Callable[..., T], *arguments: object) -> T:
        return await asyncio.to_thread(function, *arguments)

    @asynccontextmanager
    @override
    async def _send(
        self, request: ServiceRequest, limit_s: float | None
    ) -> AsyncIterator[ServiceResponse]:
        try:
            async with (
                nullcontext(self._pool) if self._pool else self._new_session() as session,
                asyncio.timeout(limit_s),
                session.request(
                    request.method,
                    request.url,
                    headers=request.headers,
                    json=request.json,
                    data=request.form,
                    allow_redirects=request.allow_redirects,
                ) as response,
            ):
                yield ServiceResponse(
                    response.status, response.headers, response.read, response.content.iter_chunked
                )
        except (aiohttp.ClientError, TimeoutError) as error:
            raise connection_error(error) from error

    def _new_session(self) -> aiohttp.ClientSession:
        return aiohttp.ClientSession(
            timeout=aiohttp.ClientTimeout(
                total=None, sock_connect=CONNECT_S, sock_read=self._max_silence_s
            ),
            # No limit here, because a long poll must never block an upload.
            connector=aiohttp.TCPConnector(limit=0, keepalive_timeout=MAX_IDLE_S),
            headers=self._headers,
            json_serialize=to_json,
            middlewares=[self._keep_key_at_service],
            requote_redirect_url=False,  # requoting would break the signature of a redirect to S3
        )

    async def _keep_key_at_service(
        self, request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType
    ) -> aiohttp.ClientResponse:
        """Send *request*, which may follow a redirect, without the key if its origin is another."""
        if request.url.origin() != self.base.origin():
            request.headers.popall(KEY_HEADER, None)
        return await send(request)
