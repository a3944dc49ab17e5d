"""Listen on several addresses at the same port."""

import asyncio
import socket
from collections.abc import Sequence
from contextlib import ExitStack

from aiohttp import web

from photo_pipeline.runtime.http.addresses import each_address


async def open_listeners(
    hosts: tuple[str, ...], port: int, *, shared: bool = False
) -> list[socket.socket]:
    """Return sockets that listen at all addresses of *hosts*; port 0 picks a free one.

    The kernel distributes connections among all *shared* sockets of a port.
    """
    loop = asyncio.get_running_loop()
    listeners = []
    with ExitStack() as close_on_error:
        for address in each_address(hosts):
            # Let a temporary server bind the sockets, because asyncio resolves names and skips
            # unavailable address families. It closes its sockets on exit, so keep duplicates.
            async with await loop.create_server(
                asyncio.Protocol, address, port, reuse_port=shared, start_serving=False
            ) as server:
                for bound in server.sockets:
                    listener = close_on_error.enter_context(bound.dup())
                    listener.listen()
                    listeners.append(listener)
            port = port or _port_of(listeners[0])  # all addresses get the same free port
        close_on_error.pop_all()
    return listeners


async def listen(
    runner: web.BaseRunner,
    hosts: tuple[str, ...],
    port: int,
    listeners: Sequence[socket.socket] = (),
) -> int:
    """Serve *runner* on *listeners*, or on new sockets for *hosts*; return the port."""
    listeners = listeners or await open_listeners(hosts, port)
    for listener in listeners:
        await web.SockSite(runner, listener).start()
    return _port_of(listeners[0])


def _port_of(listener: socket.socket) -> int:
    _, port, *_ = listener.getsockname()
    return int(port)
