"""Lists of addresses to listen on."""

import socket

import pytest
from aiohttp import ClientSession, web

from photo_pipeline.runtime.http.addresses import check_port, is_loopback, local_url
from photo_pipeline.runtime.http.listening import listen
from photo_pipeline.runtime.settings import read_settings


@pytest.mark.parametrize(
    ("typed", "reachable", "url"),
    [
        ("127.0.0.1", ["127.0.0.1"], "http://localhost:80"),
        ("127.0.0.1; 127.0.0.2", ["127.0.0.1", "127.0.0.2"], "http://localhost:80"),
        ("127.0.0.2", ["127.0.0.2"], "http://127.0.0.2:80"),
        ("[::1] 127.0.0.1", ["::1", "127.0.0.1"], "http://localhost:80"),
        ("::", ["::1", "127.0.0.1"], "http://localhost:80"),
        ("::, 0.0.0.0", ["::1", "127.0.0.1"], "http://localhost:80"),
    ],
)
async def test_server_listens_on_each_address(typed: str, reachable: list[str], url: str) -> None:
    host = read_settings({"PHOTO_HTTP_HOST": typed}).http.http_host
    assert local_url(host, 80) == url
    assert is_loopback(host) is ("::" not in typed.split(", ", maxsplit=1)[0].split())

    async def remote(request: web.Request) -> web.Response:
        return web.Response(text=request.remote)

    app = web.Application()
    app.router.add_get("/", remote)
    runner = web.AppRunner(app)
    await runner.setup()
    try:
        port = await listen(runner, host, 0)
        with pytest.raises(OSError, match=f"port {port} is in use: set PHOTO_HTTP_PORT"):
            check_port(host, port, "PHOTO_HTTP_PORT")
        async with ClientSession() as http:
            for address in reachable:
                name = f"[{address}]" if ":" in address else address
                async with http.get(f"http://{name}:{port}/") as response:
                    caller = await response.text()
                # Not as ::ffff:127.0.0.1, which no list of proxies or networks contains.
                assert (":" in caller) is (":" in address)
    finally:
        await runner.cleanup()


def test_an_address_of_another_machine_is_an_error() -> None:
    with pytest.raises(OSError, match="set PHOTO_HEALTH_HOST or PHOTO_HEALTH_PORT"):
        check_port(("127.0.0.1", "192.0.2.1"), _free_port(), "PHOTO_HEALTH_PORT")


def _free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return int(server.getsockname()[1])
