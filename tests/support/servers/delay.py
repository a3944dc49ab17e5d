"""Make a server on the loopback network slow, with a proxy that delays all that it sends."""

import asyncio
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress
from dataclasses import dataclass

from photo_pipeline.embedded.ports import LOOPBACK
from photo_pipeline.runtime.lifecycle import cancel_all

_PORT = re.compile(rf"{re.escape(LOOPBACK)}(?::|%3A)(\d+)")  # an S3 URL has it in its query
_CHUNK_BYTES = 1024 * 1024
_MAX_CHUNKS = 64


@dataclass(slots=True)
class SlowServer:
    """The URL of the proxy, and its delay, which may be changed."""

    url: str
    delay_s: float


@asynccontextmanager
async def delaying(url: str, delay_s: float) -> AsyncIterator[SlowServer]:
    """Run a proxy for the server in *url*."""
    port = _PORT.search(url)
    assert port, f"not on the loopback network: {url}"
    slow = SlowServer(url, delay_s)
    connections: list[asyncio.Task[None]] = []

    async def serve(from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        with closing(to_client), suppress(OSError):
            from_server, to_server = await asyncio.open_connection(LOOPBACK, int(port[1]))
            with closing(to_server):
                await _relay((from_client, to_client), (from_server, to_server), slow)

    def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        connections.append(asyncio.create_task(serve(reader, writer)))

    with closing(await asyncio.start_server(accept, LOOPBACK, 0)) as proxy:
        own_port = proxy.sockets[0].getsockname()[1]
        slow.url = f"{url[: port.start(1)]}{own_port}{url[port.end(1) :]}"
        try:
            yield slow
        finally:
            await cancel_all(*connections)


Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]


async def _relay(client: Streams, server: Streams, slow: SlowServer) -> None:
    """Pass data in both directions until either side has closed."""
    from_client, to_client = client
    from_server, to_server = server
    now = asyncio.get_running_loop().time
    replies: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(_MAX_CHUNKS)

    async def send_requests() -> None:
        while data := await from_client.read(_CHUNK_BYTES):
            to_server.write(data)
            await to_server.drain()

    async def read_replies() -> None:
        while data := await from_server.read(_CHUNK_BYTES):
            await replies.put((now() + slow.delay_s, data))
        await replies.join()

    async def send_replies() -> None:
        while True:
            due_at, data = await replies.get()
            await asyncio.sleep(due_at - now())
            to_client.write(data)
            await to_client.drain()
            replies.task_done()

    tasks = [asyncio.create_task(each()) for each in (send_requests, read_replies, send_replies)]
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        await cancel_all(*tasks)
