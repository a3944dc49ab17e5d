"""Run the same test with Client and with SyncClient, and watch their connections."""

import asyncio
import inspect
import ssl
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Self

from photo_pipeline.client import Client, SyncClient


class ThreadedClient:
    """Calls a SyncClient in other threads, so that servers in the test's event loop can respond."""

    def __init__(self, client: SyncClient) -> None:
        self._client = client

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self._client.close()

    def __getattr__(self, name: str) -> Callable[..., Any]:
        method = getattr(self._client, name)
        run = _iterate if inspect.isgeneratorfunction(method) else asyncio.to_thread
        return partial(run, method)


async def _iterate(method: Callable[..., Iterator[Any]], **terms: Any) -> AsyncIterator[Any]:
    for item in await asyncio.to_thread(list, method(**terms)):
        yield item


@contextmanager
def client_factory(class_name: str) -> Iterator[Callable[..., Any]]:
    """Yield a function that takes the arguments of Client. Its clients are closed at the end."""
    with ExitStack() as stack:

        def new_threaded_client(*arguments: Any, **options: Any) -> ThreadedClient:
            return ThreadedClient(stack.enter_context(SyncClient(*arguments, **options)))

        yield {"Client": Client, "SyncClient": new_threaded_client}[class_name]


@dataclass
class Relay:
    """The port of a TCP relay, and what it has received from its clients."""

    port: int = 0
    connection_count: int = 0
    open_count: int = 0
    received: bytearray = field(default_factory=bytearray)


@asynccontextmanager
async def relaying(port: int, tls: ssl.SSLContext | None = None) -> AsyncIterator[Relay]:
    """Pass connections on to *port* of 127.0.0.1. With *tls*, the relay terminates TLS."""
    relay = Relay()
    handlers: list[asyncio.Task] = []

    async def copy(reader, writer, record: bytearray) -> None:
        with suppress(OSError):
            while chunk := await reader.read(2**16):
                record += chunk
                writer.write(chunk)
                await writer.drain()
        writer.close()

    async def handle(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        handlers.append(asyncio.current_task())
        relay.connection_count += 1
        relay.open_count += 1
        server_reader, server_writer = await asyncio.open_connection("127.0.0.1", port)
        with ExitStack() as stack, suppress(asyncio.CancelledError):
            stack.callback(writer.transport.abort)
            stack.callback(server_writer.transport.abort)
            await asyncio.gather(
                copy(reader, server_writer, relay.received),
                copy(server_reader, writer, bytearray()),
            )
        relay.open_count -= 1

    server = await asyncio.start_server(handle, "127.0.0.1", 0, ssl=tls)
    relay.port = server.sockets[0].getsockname()[1]
    try:
        yield relay
    finally:
        server.close()
        for handler in handlers:
            handler.cancel()
        await asyncio.gather(*handlers, return_exceptions=True)
