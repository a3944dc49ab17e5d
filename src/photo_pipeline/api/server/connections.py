"""Track connections and requests, and limit how long clients can keep an unused or stalled one."""

import asyncio
import fcntl
import sys
import termios
from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple, Never

from aiohttp import web
from aiohttp.typedefs import Handler

from photo_pipeline.runtime.periodic import align_to_tick
from photo_pipeline.runtime.settings import MIB

FIRST_REQUEST_S: Final = 30.0
"""The first request's headers must arrive within this time. aiohttp only has a keep-alive timeout
of an hour, and shortening it would also close the idle connections of proxies."""
MAX_STALL_S: Final = 120.0
"""A client that takes no byte of its response for this long is disconnected. Until then, it keeps
a buffer and perhaps an open file."""
CHECK_INTERVAL_S: Final = 1.0

DRAIN_S: Final = 60.0
DRAIN_BYTES: Final = 256 * MIB
"""The limits for reading a refused body. They suffice for a one-minute video sent at 3 MB/s."""


class Connections:
    """Closes connections that send no request, and drains the bodies of refused requests."""

    def __init__(self) -> None:
        self._used: set[web.RequestHandler] = set()  # connections that have sent a request
        self._draining: set[asyncio.Timeout] = set()

    @web.middleware
    async def track(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Mark the connection as used, and drain the body after the response.

        Many clients send the whole body before they read. If the API closed the connection
        meanwhile, they would see a reset instead of the error response.
        """
        self._used.add(request.protocol)
        response = await handler(request)
        if request.content.exception():
            # After a malformed body aiohttp closes the connection. Without "Connection: close",
            # the client could send its next request on it, and lose that request.
            response.force_close()
        transport = request.transport
        body_is_incomplete = not request.content.is_eof()
        if body_is_incomplete and transport is not None and not transport.is_closing():
            await self._drain(request, response)
        return response

    async def _drain(self, request: web.Request, response: web.StreamResponse) -> None:
        timeout = asyncio.timeout(DRAIN_S)
        self._draining.add(timeout)
        try:
            async with timeout:
                await response.prepare(request)
                await response.write_eof()
                drained_bytes = 0
                while drained_bytes < DRAIN_BYTES:
                    data = await request.content.readany()
                    if not data:
                        break
                    drained_bytes += len(data)
        except TimeoutError, OSError, web.RequestPayloadError:
            pass  # aiohttp closes the connection, because its request is incomplete
        finally:
            self._draining.discard(timeout)

    def stop_draining(self) -> None:
        """End every drain by making its timeout expire now; aiohttp then closes the connection."""
        for timeout in self._draining:
            if not timeout.expired():
                timeout.reschedule(0)

    async def close_unused(self, runner: web.AppRunner) -> Never:
        """Keep closing the connections that have sent no request within FIRST_REQUEST_S."""
        unused_since: dict[web.RequestHandler, float] = {}
        while True:
            await asyncio.sleep(align_to_tick(CHECK_INTERVAL_S))
            now = asyncio.get_running_loop().time()
            open_connections = set(runner.server.connections) if runner.server else set()
            self._used &= open_connections  # forget closed connections
            unused = open_connections - self._used
            unused_since = {each: unused_since.get(each, now) for each in unused}
            for connection, since in unused_since.items():
                if now - since >= FIRST_REQUEST_S:
                    connection.force_close()


class _Backlog(NamedTuple):
    """How many bytes have waited for a client since a time."""

    size: int
    since: float


async def abort_stalled(runner: web.AppRunner) -> Never:
    """Keep aborting the connections whose clients have taken no byte within MAX_STALL_S.

    A timeout around each write would also drop slow clients: the kernel buffers megabytes, and
    takes more only after the client has read a third of them.
    """
    backlogs: Mapping[asyncio.Transport, _Backlog] = {}
    while True:
        await asyncio.sleep(align_to_tick(CHECK_INTERVAL_S))
        now = asyncio.get_running_loop().time()
        backlogs = {
            transport: _backlog(transport, backlogs.get(transport), now)
            for transport in _blocked_transports(runner)
        }
        for transport, backlog in backlogs.items():
            if now - backlog.since >= MAX_STALL_S:
                transport.abort()


def _blocked_transports(runner: web.AppRunner) -> Iterable[asyncio.Transport]:
    for connection in runner.server.connections if runner.server else ():
        if connection.transport and connection.transport.get_write_buffer_size():
            yield connection.transport


def _backlog(transport: asyncio.Transport, earlier: _Backlog | None, now: float) -> _Backlog:
    """Count the bytes in the transport, and those in the kernel that are not acknowledged."""
    socket = transport.get_extra_info("socket")
    in_kernel = fcntl.ioctl(socket.fileno(), termios.TIOCOUTQ, bytes(4))
    size = transport.get_write_buffer_size() + int.from_bytes(in_kernel, sys.byteorder)
    return earlier if earlier and earlier.size == size else _Backlog(size, now)


class RequestTracker:
    """The requests in progress."""

    def __init__(self) -> None:
        self._ends: set[asyncio.Future[None]] = set()  # each is resolved when its request ends

    @web.middleware
    async def track(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        end = asyncio.get_running_loop().create_future()
        self._ends.add(end)
        try:
            return await handler(request)
        finally:
            self._ends.discard(end)
            end.set_result(None)

    async def drained(self) -> None:
        """Wait for the current requests, but not for new ones on open connections."""
        if self._ends:
            await asyncio.wait(set(self._ends))
