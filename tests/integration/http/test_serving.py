"""Server shutdown, and which connections the server keeps."""

import asyncio
import socket
import time
from collections.abc import AsyncIterator, Iterable
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from select import select

import pytest
from aiohttp import ClientSession, web

from photo_pipeline.api.server import connections
from photo_pipeline.api.server.app import serving
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.background import BackgroundTasks
from support.api import partial_app
from support.waiting import DEADLINE_S, until


@pytest.mark.parametrize("grace_s", [0, 0.5])
async def test_requests_are_aborted_after_the_grace_period(grace_s: float) -> None:
    never, taken = asyncio.Event(), asyncio.Event()

    async def hang(_: web.Request) -> web.Response:
        taken.set()
        await never.wait()
        return web.Response()

    async def left_to_be_done() -> None:
        await never.wait()

    app = partial_app(background=BackgroundTasks())
    app.router.add_get("/", hang)
    loop = asyncio.get_running_loop()
    async with ClientSession() as http:
        async with serving(app, ("127.0.0.1",), 0, grace_s) as url:
            asking = asyncio.create_task(http.get(url.replace("localhost", "127.0.0.1")))
            await taken.wait()
            app[SERVICES].background.spawn("left to be done", left_to_be_done())
            stopped = loop.time()
        assert loop.time() - stopped < 55  # by default, aiohttp would wait for 60 s
        (error,) = await asyncio.gather(asking, return_exceptions=True)
    assert isinstance(error, Exception)


async def test_request_with_a_pending_body_gets_a_response() -> None:
    begun, resume = asyncio.Event(), asyncio.Event()

    async def measure(request: web.Request) -> web.Response:
        begun.set()
        return web.Response(text=str(len(await request.read())))

    async def body() -> AsyncIterator[bytes]:
        yield b"first half"
        await resume.wait()
        yield b"other half"

    app = partial_app(background=BackgroundTasks())
    app.router.add_post("/", measure)
    async with ClientSession() as http, AsyncExitStack() as stack:
        target = await stack.enter_async_context(serving(app, ("127.0.0.1",), 0, 3600))
        url = target.replace("localhost", "127.0.0.1")
        asking = asyncio.create_task(http.post(url, data=body()))
        await begun.wait()
        stopping = asyncio.create_task(stack.aclose())
        await until(lambda: _takes_no_connection(url))
        resume.set()
        response = await asking
        assert await response.text() == "20"
        await stopping


async def _connect(url: str) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    return await asyncio.open_connection("127.0.0.1", int(url.rsplit(":", 1)[1]))


async def test_connections_without_a_request_are_closed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connections, "CHECK_INTERVAL_S", 0.05)

    async def response(_: web.Request) -> web.Response:
        return web.Response(text="ok")

    app = partial_app(background=BackgroundTasks())
    app.router.add_get("/", response)
    request = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n"
    async with serving(app, ("127.0.0.1",), 0, 1) as url:
        used, using = await _connect(url)
        using.write(request)
        assert (await used.readuntil(b"ok")).startswith(b"HTTP/1.1 200")
        monkeypatch.setattr(connections, "FIRST_REQUEST_S", 0.2)
        for beginning in (b"", request[:20]):
            reader, writer = await _connect(url)
            writer.write(beginning)
            assert await asyncio.wait_for(reader.read(), DEADLINE_S) == b""
            writer.close()
        using.write(request)  # an idle connection is kept
        assert (await used.readuntil(b"ok")).startswith(b"HTTP/1.1 200")
        using.close()


@asynccontextmanager
async def _download(*, streamed: bool) -> AsyncIterator[tuple[socket.socket, web.Request]]:
    """Request 20 MB with a small receive buffer; yield the client's socket and the request."""
    requests = asyncio.Queue[web.Request]()

    async def send(request: web.Request) -> web.StreamResponse:
        requests.put_nowait(request)
        if not streamed:
            return web.Response(body=bytes(20_000_000))
        response = web.StreamResponse()
        await response.prepare(request)
        with suppress(ConnectionError):
            for _ in range(100):
                await response.write(bytes(200_000))
        return response

    app = partial_app(background=BackgroundTasks())
    app.router.add_get("/", send)
    async with serving(app, ("127.0.0.1",), 0, 1) as url:
        with socket.socket() as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            client.connect(("127.0.0.1", int(url.rsplit(":", 1)[1])))
            client.sendall(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n")
            client.setblocking(False)
            yield client, await requests.get()


@pytest.mark.parametrize("streamed", [False, True])
async def test_stalled_client_is_disconnected(
    monkeypatch: pytest.MonkeyPatch, *, streamed: bool
) -> None:
    monkeypatch.setattr(connections, "CHECK_INTERVAL_S", 0.01)
    monkeypatch.setattr(connections, "MAX_STALL_S", 0.05)
    async with _download(streamed=streamed) as (_, request):
        await until(lambda: request.transport is None)


async def test_slow_client_stays_connected(monkeypatch: pytest.MonkeyPatch) -> None:
    """The client reads too little for the API to write again, but something before each check."""
    check = connections._blocked_transports
    checks = 0
    monkeypatch.setattr(connections, "CHECK_INTERVAL_S", 0.01)
    async with _download(streamed=True) as (client, request):

        def read_and_check(runner: web.AppRunner) -> Iterable[asyncio.Transport]:
            nonlocal checks
            checks += 1
            assert select([client], [], [], DEADLINE_S)[0]
            client.recv(8192)
            return check(runner)

        monkeypatch.setattr(connections, "_blocked_transports", read_and_check)
        monkeypatch.setattr(connections, "MAX_STALL_S", 0.5)
        began = time.monotonic()
        await until(lambda: checks > 3 and time.monotonic() > began + 1)
        assert request.transport.get_write_buffer_size()
        monkeypatch.undo()


@pytest.mark.parametrize("ends", ["by the client", "by bytes", "by time", "by a stop"])
async def test_refused_body_is_drained_up_to_a_limit(
    ends: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connections, "DRAIN_S", 0.2 if ends == "by time" else 3600)
    monkeypatch.setattr(connections, "DRAIN_BYTES", 2**20 if ends == "by bytes" else 2**30)

    async def refuse(_: web.Request) -> web.Response:
        return web.Response(status=415, text="no film")

    app = partial_app(background=BackgroundTasks())
    app.router.add_post("/", refuse)
    async with AsyncExitStack() as stack:
        url = await stack.enter_async_context(serving(app, ("127.0.0.1",), 0, 3600))
        reader, writer = await _connect(url)
        size = 2**23
        writer.write(f"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: {size}\r\n\r\n".encode())
        if ends == "by the client":  # which sends everything before it reads
            writer.write(bytes(size))
            await writer.drain()
        response = await asyncio.wait_for(reader.readuntil(b"no film"), DEADLINE_S)
        assert response.startswith(b"HTTP/1.1 415")
        if ends == "by the client":  # the connection can be used again
            writer.write(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n")
            assert (await reader.readline()).startswith(b"HTTP/1.1 405")
        elif ends == "by bytes":
            with pytest.raises(ConnectionError):
                await asyncio.wait_for(_send_for_ever(writer), DEADLINE_S)
        else:
            if ends == "by a stop":
                await asyncio.wait_for(stack.aclose(), DEADLINE_S)
            assert await asyncio.wait_for(reader.read(), DEADLINE_S) == b""
        writer.close()


async def _send_for_ever(writer: asyncio.StreamWriter) -> None:
    while True:
        writer.write(bytes(2**16))
        await writer.drain()


async def _takes_no_connection(url: str) -> bool:
    try:
        _, writer = await asyncio.open_connection("127.0.0.1", int(url.rsplit(":", 1)[1]))
    except OSError:
        return True
    writer.close()
    return False
