"""Both transports treat connections, time limits, redirects and faults alike."""

import asyncio
import io
import socket
import sys
import time
from base64 import b64encode
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from hashlib import sha256
from pathlib import Path
from types import SimpleNamespace

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from photo_pipeline.client import (
    BusyError,
    RefusedError,
    UnexpectedAnswerError,
    UnreachableError,
    blocking_connections,
    transport,
)
from photo_pipeline.client import client as client_module
from photo_pipeline.client.errors import InvalidUrlError
from support.clients import relaying
from support.waiting import DEADLINE_S, until

HOUR_S = 3600
MIB = 2**20
MORE_THAN_SOCKET_BUFFERS = bytes(32 * MIB)


@dataclass
class Mock:
    """A server that records each request, and passes it to ``respond``."""

    port: int = 0
    requests: list[web.BaseRequest] = field(default_factory=list)

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    async def respond(self, request: web.BaseRequest) -> web.StreamResponse:
        await request.read()
        return web.json_response({"id": "1"}, status=202 if request.body_exists else 200)


async def _serving() -> AsyncIterator[Mock]:
    mock = Mock()
    handlers = []

    async def handle(request: web.BaseRequest) -> web.StreamResponse:
        mock.requests.append(request)
        handlers.append(asyncio.current_task())
        return await mock.respond(request)

    async with RawTestServer(handle) as server:
        mock.port = server.port
        yield mock
        for handler in handlers:
            handler.cancel()


service = pytest.fixture(_serving, name="service")
bucket = pytest.fixture(_serving, name="bucket")


async def stay_silent(_: web.BaseRequest) -> None:
    await asyncio.Event().wait()


async def drip_body(request: web.BaseRequest) -> None:
    response = web.StreamResponse(headers={"Content-Length": str(2**30)})
    await response.prepare(request)
    while True:
        await response.write(b" ")
        await asyncio.sleep(0.005)


async def drip_headers(request: web.BaseRequest) -> None:
    request.transport.write(b"HTTP/1.1 200 OK\r\nServer: ")
    while request.transport:
        request.transport.write(b"x")
        await asyncio.sleep(0.02)


async def test_fifteen_calls_use_one_connection(new_client, service: Mock) -> None:
    async with relaying(service.port) as relay:
        async with new_client(f"127.0.0.1:{relay.port}") as client:
            for _ in range(3):
                await client.upload(b"photo")
                await client.ping()
                await client.picture("1", "original")
                await client.call("POST", "jobs", body={"a": 1})
                with pytest.raises(UnexpectedAnswerError):
                    await client.status("1")
        assert (len(service.requests), relay.connection_count) == (15, 1)
        await until(lambda: relay.open_count == 0)


async def test_upload_avoids_a_connection_that_a_proxy_is_about_to_close(
    new_client, service: Mock, monkeypatch: pytest.MonkeyPatch
) -> None:
    def later() -> float:
        return time.monotonic() + 4.9

    async with relaying(service.port) as relay, new_client(f"127.0.0.1:{relay.port}") as client:
        await client.ping()
        monkeypatch.setattr("aiohttp.connector.monotonic", later)
        clock = SimpleNamespace(monotonic=later)
        monkeypatch.setattr(blocking_connections, "time", clock)
        await client.upload(b"photo")
        assert relay.connection_count == 2


@pytest.mark.parametrize("respond", [stay_silent, drip_headers, drip_body])
async def test_timeout_ends_a_slow_response(new_client, service: Mock, respond) -> None:
    service.respond = respond
    call = new_client(service.url, timeout_s=0.05).picture("1", "original")
    with pytest.raises(UnreachableError, match="no response in time"):
        await asyncio.wait_for(call, DEADLINE_S)


async def test_timeout_ends_an_upload_that_nobody_reads(new_client, service: Mock) -> None:
    service.respond = stay_silent
    call = new_client(service.url, timeout_s=0.05).upload(MORE_THAN_SOCKET_BUFFERS)
    with pytest.raises(UnreachableError, match="no response in time"):
        await asyncio.wait_for(call, DEADLINE_S)


async def test_timeout_overrides_the_default_limits(new_client, service: Mock, monkeypatch) -> None:
    async def respond_late(_: web.BaseRequest) -> web.Response:
        await asyncio.sleep(0.05)
        return web.json_response({})

    monkeypatch.setattr(transport, "RESPONSE_S", 0.01)
    service.respond = stay_silent
    with pytest.raises(UnreachableError, match="no response in time"):
        await asyncio.wait_for(new_client(service.url).picture("1", "original"), DEADLINE_S)
    monkeypatch.setattr(client_module, "MAX_CALL_S", 0.01)
    service.respond = respond_late
    assert await new_client(service.url, timeout_s=HOUR_S).call("GET", "queues") == {}


async def test_long_poll_adds_its_time_to_the_timeout(new_client, service: Mock) -> None:
    async def refuse_late(_: web.BaseRequest) -> web.Response:
        await asyncio.sleep(0.05)
        return web.json_response({"code": "unknown_photo"}, status=404)

    service.respond = refuse_late
    with pytest.raises(RefusedError):
        await new_client(service.url, timeout_s=0.01).status("1", wait_s=45)


@pytest.mark.parametrize("method", ["wait", "wait_for_job"])
async def test_waiting_keeps_its_own_timeout(new_client, service: Mock, method: str) -> None:
    service.respond = stay_silent
    wait = getattr(new_client(service.url, timeout_s=HOUR_S), method)
    with pytest.raises(TimeoutError, match=r"timeout_s=0\.05: the service has not responded"):
        await wait("1", timeout_s=0.05)


async def test_request_of_a_long_wait_has_the_clients_timeout(new_client, service: Mock) -> None:
    service.respond = stay_silent
    call = new_client(service.url, timeout_s=0.05).wait_for_job("1", timeout_s=HOUR_S)
    with pytest.raises(UnreachableError):
        await asyncio.wait_for(call, DEADLINE_S)


async def test_nothing_is_retried(new_client, service: Mock) -> None:
    async def refuse(_: web.BaseRequest) -> web.Response:
        return web.json_response({"code": "overloaded"}, status=503, headers={"Retry-After": "1"})

    async def hang_up(request: web.BaseRequest) -> web.Response:
        request.transport.abort()
        return web.Response()

    client = new_client(service.url)
    service.respond = refuse
    with pytest.raises(BusyError) as busy:
        await client.picture("1", "original")
    service.respond = hang_up
    with pytest.raises(UnreachableError):
        await client.upload(b"photo")
    assert (busy.value.retry_after_s, len(service.requests)) == (1, 2)


@pytest.mark.parametrize("new_client", ["SyncClient"], indirect=True)
async def test_blocking_request_is_not_repeated_on_a_new_connection(
    new_client, service: Mock
) -> None:
    async def hang_up(request: web.BaseRequest) -> web.Response:
        request.transport.abort()
        return web.Response()

    client = new_client(service.url)
    await client.ping()
    service.respond = hang_up
    with pytest.raises(UnreachableError):
        await client.picture("1", "original")
    assert len(service.requests) == 2


async def test_redirect_keeps_its_signature_and_loses_the_key(
    new_client, service: Mock, bucket: Mock
) -> None:
    signed = "/a%20b/c%2Bd?X-Amz-Credential=a%2Fb&disposition=inline%3B%20filename%2A%3D%27~"

    async def redirect(_: web.BaseRequest) -> web.Response:
        return web.Response(status=307, headers={"Location": bucket.url + signed})

    service.respond = redirect
    headers = {"Cookie": "session=secret", "Proxy-Authorization": "Basic secret", "X-App": "shop"}
    client = new_client(service.url, "secret", headers=headers)
    assert await client.picture("1", "original") == b'{"id": "1"}'
    with pytest.raises(UnexpectedAnswerError, match="redirected to"):
        await client.upload(b"photo")
    (request,) = bucket.requests
    assert request.raw_path == signed
    assert "secret" not in str(request.headers)
    assert request.headers["X-App"] == "shop"
    assert service.requests[0].headers["Authorization"] == "Bearer secret"


@pytest.mark.parametrize("header", ["X-API-Key", "x-api-key"])
async def test_key_header_follows_a_redirect_only_within_the_service(
    new_client, service: Mock, bucket: Mock, header: str
) -> None:
    async def redirect(request: web.BaseRequest) -> web.Response:
        location = bucket.url if request.path == "/moved" else "/moved"
        return web.Response(status=307, headers={"Location": location})

    service.respond = redirect
    client = new_client(service.url, headers={header: "secret"})

    await client.picture("1", "original")

    assert [request.headers[header] for request in service.requests] == ["secret", "secret"]
    (request,) = bucket.requests
    assert "secret" not in str(request.headers)


async def test_proxy_variables_are_ignored(
    new_client, service: Mock, closed_port: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("http_proxy", "HTTP_PROXY", "ALL_PROXY"):
        monkeypatch.setenv(name, f"http://127.0.0.1:{closed_port}")
    for name in ("no_proxy", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)
    await new_client(service.url).ping()
    assert len(service.requests) == 1


async def test_password_in_the_url_is_sent(new_client, service: Mock) -> None:
    url = f"http://ada:p%40ss@127.0.0.1:{service.port}"
    await new_client(url).ping()
    with pytest.raises(ValueError, match="annot combine"):
        await new_client(url, "key").ping()
    (request,) = service.requests
    assert request.headers["Authorization"] == f"Basic {b64encode(b'ada:p@ss').decode()}"


async def test_texts_are_sent_as_utf_8(new_client, service: Mock) -> None:
    received = {}

    async def read_form(request: web.BaseRequest) -> web.Response:
        async for part in await request.multipart():
            received[part.filename or part.name] = await part.text()
        return web.json_response({"id": "1"}, status=202)

    service.respond = read_form
    client = new_client(service.url)
    await client.upload(b"photo", name='猫 "1".jpg', title="Zoë\r\n猫", idempotency_key="猫")
    assert received == {"title": "Zoë\r\n猫", '猫 "1".jpg': "photo"}
    assert service.requests[0].headers["Idempotency-Key"] == '"猫"'


async def test_cut_download_leaves_no_file(new_client, service: Mock, tmp_path: Path) -> None:
    async def cut(request: web.BaseRequest) -> web.Response:
        request.transport.write(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nphoto")
        request.transport.close()
        return web.Response()

    service.respond = cut
    rendition = SimpleNamespace(url="/photos/1/640", sha256=sha256(b"photo").hexdigest())
    with pytest.raises(UnreachableError):
        await new_client(service.url).save(rendition, tmp_path / "saved")
    assert list(tmp_path.iterdir()) == []


async def test_unwritable_target_raises_os_error(new_client, service: Mock, tmp_path: Path) -> None:
    rendition = SimpleNamespace(url="/photos/1/640", sha256="")
    with pytest.raises(FileNotFoundError):
        await new_client(service.url).save(rendition, tmp_path / "missing" / "saved")


@pytest.mark.parametrize("new_client", ["SyncClient"], indirect=True)
async def test_file_that_shrinks_ends_a_blocking_upload(new_client, service: Mock) -> None:
    class Shrinking(io.BytesIO):
        def read(self, size: int = -1) -> bytes:
            self.truncate(2)
            return super().read(size)

    with pytest.raises(UnreachableError, match="the file has become shorter"):
        await new_client(service.url).upload(Shrinking(b"photo"))


async def test_port_without_tls_is_named(new_client, service: Mock) -> None:
    with pytest.raises(InvalidUrlError, match="no TLS on this port"):
        await new_client(f"https://127.0.0.1:{service.port}").ping()


async def test_unknown_host_is_named(new_client, monkeypatch: pytest.MonkeyPatch) -> None:
    def find_nothing(*_: object, **__: object) -> None:
        raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")

    monkeypatch.setattr(socket, "getaddrinfo", find_nothing)
    with pytest.raises(InvalidUrlError, match=r"^unknown host photos\.invalid$"):
        await new_client("photos.invalid").ping()


TRANSFER = """
import asyncio, inspect, re, sys
from pathlib import Path
from types import SimpleNamespace
from photo_pipeline import client as module

class_name, url, file, sha256 = sys.argv[1:]
client = getattr(module, class_name)(url)

def run(result):
    if inspect.iscoroutine(result):
        asyncio.run(result)
    print(re.search(r"VmHWM:\\s*(\\d+)", Path("/proc/self/status").read_text())[1])

run(client.ping())
run(client.upload(file))
run(client.save(SimpleNamespace(url="/large", sha256=sha256), file + ".saved"))
"""


@pytest.mark.slow
@pytest.mark.parametrize("class_name", ["Client", "SyncClient"])
async def test_large_files_are_streamed(service: Mock, tmp_path: Path, class_name: str) -> None:
    size = 100 * MIB
    file = tmp_path / "large"
    with file.open("wb") as sparse:
        sparse.truncate(size)
    sizes = []

    async def transfer(request: web.BaseRequest) -> web.StreamResponse:
        if request.path == "/large":
            return web.FileResponse(file)
        sizes.append(sum([len(chunk) async for chunk in request.content.iter_any()]))
        return web.json_response({"id": "1"}, status=202)

    service.respond = transfer
    arguments = (class_name, service.url, file, sha256(bytes(size)).hexdigest())
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-c", TRANSFER, *arguments, stdout=asyncio.subprocess.PIPE
    )
    output, _ = await process.communicate()
    before_kib, _, after_kib = map(int, output.split())
    assert sizes[-1] > size
    assert (tmp_path / "large.saved").stat().st_size == size
    assert after_kib - before_kib < 20 * 1024
    (tmp_path / "large.saved").unlink()
