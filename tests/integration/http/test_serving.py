"""Server shutdown, and which connections the server keeps."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack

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
