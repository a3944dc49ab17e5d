"""The webhook sender with real receivers, and addresses that it must never reach.

All receivers are on 127.0.0.1. The resolver is a fake, and sockets connect to no other address.
"""

import asyncio
import socket
import ssl
import time
import traceback
from base64 import b64encode
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from ipaddress import ip_network
from pathlib import Path
from typing import Any

import psutil
import pytest
from aiohttp import web
from aiohttp.abc import AbstractResolver, ResolveResult

from photo_pipeline import __version__
from photo_pipeline.errors import (
    WebhookFailedError,
    WebhookGoneError,
    WebhookRefusedError,
    WebhookTimeoutError,
)
from photo_pipeline.pipeline.webhooks import sender
from photo_pipeline.pipeline.webhooks.sender import Send, open_sender
from support.servers.tls import make_certificates
from support.waiting import DEADLINE_S, until
from support.webhook_receiver import Receiver, receiving

LOCAL = "127.0.0.1"
PRIVATE = "10.0.0.1"
LOCAL_ALLOWED = (ip_network(f"{LOCAL}/32"),)
NEIGHBOUR_ALLOWED = (ip_network("127.0.0.2/32"),)  # so that LOCAL is refused
OK = b"HTTP/1.1 200 OK\r\n"
BUSY = b"HTTP/1.1 503 Busy\r\nretry-after:  7 \r\n"
CHUNKED = b"Transfer-Encoding: chunked\r\n\r\n"
SECRETS = "user:password@"
HEADERS = {"webhook-id": "p:2", "Content-Type": "application/json"}


@pytest.fixture(autouse=True)
def connections(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Record each attempt to connect, and fail it unless it is to LOCAL."""
    attempts: list[str] = []
    connect = socket.socket.connect

    def guarded(self: socket.socket, address: Any) -> None:
        attempts.append(address[0])
        assert address[0] == LOCAL, address
        connect(self, address)

    monkeypatch.setattr(socket.socket, "connect", guarded)
    return attempts


@pytest.fixture(autouse=True)
def no_dns(monkeypatch: pytest.MonkeyPatch) -> None:
    """Resolve only localhost, and the numeric forms that the system's resolver knows."""
    getaddrinfo = socket.getaddrinfo

    def numeric(host: str, port: int, *_: object) -> Any:
        name = LOCAL if host == "localhost" else host
        return getaddrinfo(name, port, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)

    monkeypatch.setattr(socket, "getaddrinfo", numeric)


@pytest.fixture
async def other() -> AsyncIterator[Receiver]:
    async with receiving() as receiver:
        yield receiver


@pytest.fixture
async def receiver() -> AsyncIterator[Receiver]:
    async with receiving() as receiver:
        yield receiver


@pytest.fixture
async def send() -> AsyncIterator[Send]:
    async with open_sender(LOCAL_ALLOWED) as send:
        yield send


class ScriptedResolver(AbstractResolver):
    """Returns the next list of addresses."""

    def __init__(self, *results: Sequence[str]) -> None:
        self.results = deque(results)

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        return [
            ResolveResult(
                hostname=host,
                host=address,
                port=port,
                family=socket.AF_INET6 if ":" in address else socket.AF_INET,
                proto=0,
                flags=0,
            )
            for address in self.results.popleft()
        ]

    async def close(self) -> None:
        return None


Talk = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


@asynccontextmanager
async def talking(talk: Talk, tls: ssl.SSLContext | None = None) -> AsyncIterator[int]:
    """Serve bytes instead of HTTP; yield the port on LOCAL."""
    writers: list[asyncio.StreamWriter] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writers.append(writer)
        await talk(reader, writer)

    server = await asyncio.start_server(serve, LOCAL, 0, ssl=tls)
    try:
        yield server.sockets[0].getsockname()[1]
    finally:
        server.close()
        for writer in writers:
            writer.close()
            with suppress(OSError):
                await writer.wait_closed()


def _responding(response: bytes) -> Talk:
    """Return a receiver that reads a request with the body ``{}``, responds, and hangs up."""

    async def talk(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n{}")
        writer.write(response)
        writer.close()

    return talk


def _assert_no_secret(error: BaseException) -> None:
    """Check the message and the chained errors; the test's own lines contain the URL."""
    shown = "".join(traceback.format_exception(error, limit=0))
    for secret in ("password", "secret", "token"):
        assert secret not in shown


def _port(receiver: Receiver) -> str:
    return receiver.url.rpartition(":")[2]


async def test_body_and_headers_arrive_unchanged(send: Send, receiver: Receiver) -> None:
    body = '{"name":"é  "}'.encode()
    assert await send(f"{receiver.url}/hook?a=b", body, HEADERS) == 204
    (call,) = receiver.calls
    assert call.body == body
    assert call.headers["User-Agent"] == f"photo-pipeline/{__version__}"
    assert HEADERS.items() <= dict(call.headers).items()


@pytest.mark.parametrize("status", [200, 201, 202, 204, 299])
async def test_any_2xx_is_success(send: Send, receiver: Receiver, status: int) -> None:
    receiver.responses["/"] = deque([web.Response(status=status)])
    assert await send(receiver.url, b"{}", HEADERS) == status


@pytest.mark.parametrize("status", [400, 401, 404, 410, 429, 500, 503])
async def test_any_other_status_is_retryable_and_quoted_briefly(
    send: Send, receiver: Receiver, status: int
) -> None:
    text = "no\r\n  such\x00 thing" + 1000 * "x"
    receiver.responses["/"] = deque([web.Response(status=status, text=text)])
    with pytest.raises(WebhookFailedError) as caught:
        await send(receiver.url, b"{}", HEADERS)
    assert caught.value.retryable is (status != 410)  # which means: stop calling
    assert str(caught.value).startswith(f"{receiver.url} returned {status}: no such")
    assert len(str(caught.value)) < 300
    assert str(caught.value).isprintable()


@pytest.mark.parametrize("status", [301, 302, 303, 307, 308])
async def test_redirects_are_not_followed(
    send: Send, receiver: Receiver, other: Receiver, status: int
) -> None:
    location = {"Location": f"{other.url}/elsewhere"}
    receiver.responses["/"] = deque([web.Response(status=status, headers=location)])
    with pytest.raises(WebhookFailedError, match=f"{status}: redirects are not followed"):
        await send(receiver.url, b"{}", HEADERS)
    assert other.calls == []
    assert len(receiver.calls) == 1


@pytest.mark.parametrize(
    "host",
    [
        *("127.0.0.1", "localhost", "LOCALHOST"),
        *("127.1", "127.0.1", "2130706433", "017700000001", "0x7f000001", "0x7f.1", "0177.0.0.1"),
        *("127.0.0.1.", "①②⑦.⓪.⓪.①", "127。0。0。1"),  # read as 127.0.0.1
        *("0.0.0.0", "0", "127.0.0.3"),  # noqa: S104  # not bound to
        *("[::1]", "[::]", "[::ffff:127.0.0.1]", "[::ffff:7f00:1]", "[0:0:0:0:0:0:0:1]"),
        *("[::127.0.0.1]", "[64:ff9b::7f00:1]", "[2002:7f00:1::]", "[fe80::1%25lo]"),
        *("10.0.0.1", "172.16.0.1", "192.168.0.1", "100.64.0.1", "169.254.0.1"),
        *("224.0.0.1", "255.255.255.255", "[fd00::1]", "[ff02::1]", "[fe80::1]"),
        *("user:password@127.0.0.1", "public.example@127.0.0.1", "public.example:80@127.0.0.1"),
        "public.example &@127.0.0.1",
        *("public.example\\@127.0.0.1", "127.0.0.1\\@public.example", "a..b@localhost"),
    ],
)
async def test_private_addresses_are_never_reached(connections: list[str], host: str) -> None:
    async with open_sender(NEIGHBOUR_ALLOWED) as send:
        with pytest.raises(WebhookRefusedError) as caught:
            await send(f"http://{host}:9/secret?token=t", b"{}", HEADERS)
    assert not caught.value.retryable
    assert connections == []
    _assert_no_secret(caught.value)


@pytest.mark.parametrize("scheme", ["file", "ftp", "gopher", "unix", "ws"])
async def test_other_schemes_are_refused(send: Send, receiver: Receiver, scheme: str) -> None:
    with pytest.raises(WebhookRefusedError):
        await send(f"{scheme}://{LOCAL}:{_port(receiver)}/", b"{}", HEADERS)


@pytest.mark.parametrize("addresses", [(PRIVATE, LOCAL), (LOCAL, PRIVATE), (LOCAL, "::1")])
async def test_a_host_name_is_refused_for_one_private_address(
    receiver: Receiver, connections: list[str], addresses: Sequence[str]
) -> None:
    async with open_sender(LOCAL_ALLOWED, resolver=ScriptedResolver(addresses)) as send:
        with pytest.raises(WebhookRefusedError):
            await send(f"http://mixed.example:{_port(receiver)}/", b"{}", HEADERS)
    assert connections == []


async def test_dns_rebinding_is_refused(receiver: Receiver, connections: list[str]) -> None:
    """The first connection uses the checked addresses; the next one is refused."""
    resolver = ScriptedResolver([LOCAL], [PRIVATE])
    url = f"http://rebinding.example:{_port(receiver)}/"
    async with open_sender(LOCAL_ALLOWED, resolver=resolver) as send:
        assert await send(url, b"{}", HEADERS) == 204
        assert len(resolver.results) == 1, "one connection asks once"
        with pytest.raises(WebhookRefusedError, match=r"rebinding.example.*10\.0\.0\.1 is not"):
            await send(url, b"{}", HEADERS)
    assert connections == [LOCAL]


async def test_the_socket_checks_addresses_again(
    send: Send, connections: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    unchecked = ScriptedResolver([PRIVATE])
    monkeypatch.setattr(sender._CheckedResolver, "resolve", unchecked.resolve)
    with pytest.raises(WebhookRefusedError):
        await send("http://some.example:9/", b"{}", HEADERS)
    assert connections == []


async def test_calls_share_no_connection_and_no_cookie(
    send: Send, receiver: Receiver, connections: list[str]
) -> None:
    receiver.responses["/"] = deque([web.Response(headers={"Set-Cookie": "a=b"})])
    for _ in range(2):
        await send(f"http://localhost:{_port(receiver)}/", b"{}", HEADERS)
    assert connections == [LOCAL, LOCAL]
    assert "Cookie" not in receiver.calls[1].headers


async def test_proxies_of_the_environment_are_ignored(
    receiver: Receiver, other: Receiver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "")
    monkeypatch.setenv("http_proxy", other.url)
    monkeypatch.setenv("HTTP_PROXY", other.url)
    async with open_sender(LOCAL_ALLOWED) as send:
        assert await send(f"{receiver.url}/", b"{}", HEADERS) == 204
    assert other.calls == []


async def test_a_slow_receiver_hits_the_time_limit(
    receiver: Receiver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sender, "TIMEOUT_S", 3600)
    async with open_sender(LOCAL_ALLOWED, timeout_s=0.3) as send, asyncio.timeout(DEADLINE_S):
        started = time.monotonic()
        with pytest.raises(WebhookFailedError, match="no response in time"):
            await send(f"{receiver.url}/slow", b"{}", HEADERS)
        assert time.monotonic() - started > 0.25


@pytest.mark.parametrize(
    "response",
    [
        OK + b"Content-Security-Policy: " + b"x" * 12_000 + b"\r\n\r\n",
        OK + b"Content-Encoding: gzip\r\nContent-Length: 3\r\n\r\nnot",
        OK + b"Content-Length: 50\r\n\r\ncut",
        b"HTTP/1.0 200\n\n",
        b"\r\nHTTP/1.1 200 \xe9\r\n\r\n",
        b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: a\r\n\r\n" + OK + b"\r\n",
    ],
    ids=["long header", "not gzip", "cut body", "bare line feeds", "Latin-1", "interim responses"],
)
async def test_an_unusual_2xx_is_success(send: Send, response: bytes) -> None:
    async with talking(_responding(response)) as port:
        assert await send(f"http://{LOCAL}:{port}/", b"{}", HEADERS) == 200


@pytest.mark.parametrize(
    ("rest", "quoted"),
    [
        (b"Content-Length: 12\r\n\r\ntry\r\n later\x00", "try later"),
        (CHUNKED + b"4;a=b\r\ntry\r\r\n7\r\n\n later\r\n0\r\n\r\n", "try later"),
        (b"\r\n" + b"x" * 5000, "x" * 200),
    ],
    ids=["length", "chunks", "long"],
)
async def test_a_failure_has_retry_after_and_the_start_of_the_body(
    send: Send, rest: bytes, quoted: str
) -> None:
    async with talking(_responding(BUSY + rest)) as port:
        with pytest.raises(WebhookFailedError) as caught:
            await send(f"http://{LOCAL}:{port}/", b"{}", HEADERS)
    assert caught.value.wait_s == 7
    assert str(caught.value) == f"http://{LOCAL}:{port} returned 503: {quoted}"


async def test_a_410_counts_although_its_body_is_cut(send: Send) -> None:
    async with talking(_responding(b"HTTP/1.1 410 Gone\r\n" + CHUNKED + b"9\r\ncut")) as port:
        with pytest.raises(WebhookGoneError):
            await send(f"http://{LOCAL}:{port}/", b"{}", HEADERS)


@pytest.mark.parametrize(
    ("page", "quoted"),
    [
        ("Cannot POST /secret/k%C3%BCche?token=t1", "Cannot POST /…/…?…=…"),
        (r'{"path": "\/secret\/küche"}', r'{"path": "\/…\/…"}'),
        ("see /login?next=%2Fsecret", "see /login?next=/…"),
        ("wrong: user:password, Basic dXNlcjpwYXNzd29yZA==", "wrong: …:…, Basic …=="),
        ("." * 195 + "secret", "." * 195 + "…"),
    ],
    ids=["as sent", "JSON", "encoded", "credentials", "cut"],
)
async def test_an_error_page_is_quoted_without_the_url(
    send: Send, receiver: Receiver, page: str, quoted: str
) -> None:
    receiver.responses["/secret/küche"] = deque([web.Response(status=404, text=page)])
    url = f"http://{SECRETS}{LOCAL}:{_port(receiver)}/secret/küche?token=t1"
    with pytest.raises(WebhookFailedError) as caught:
        await send(url, b"{}", HEADERS)
    assert str(caught.value) == f"{receiver.url} returned 404: {quoted}"


@pytest.mark.parametrize(
    "raw_response",
    [
        *(b"", b"HTTP/1.1 200", b"not HTTP at all\r\n\r\n", b"HTTP/1.1 100 Continue\r\n\r\n"),
        OK + b"Content-Length: -1\r\n\r\n",
        b"POST /?token=t HTTP/1.1\r\n\r\n",
    ],
)
@pytest.mark.parametrize("then", ["hangs", "ends"])
async def test_a_call_ends_for_any_malformed_response(raw_response: bytes, then: str) -> None:
    async def talk(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(raw_response)
        if then == "ends":
            writer.close()

    async with talking(talk) as port, open_sender(LOCAL_ALLOWED, timeout_s=0.3) as send:
        with pytest.raises(WebhookFailedError) as caught:
            await send(f"http://{SECRETS}{LOCAL}:{port}/?token=t", b"{}", HEADERS)
    assert f"http://{LOCAL}:{port}" in str(caught.value)
    assert caught.value.retryable
    _assert_no_secret(caught.value)


async def test_an_accepted_event_stays_accepted_if_the_receiver_hangs_up() -> None:
    """It has read the headers only, so its end of the connection resets ours."""

    async def talk(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        policy = b"Content-Security-Policy: " + b" https://cdn.example" * 600
        writer.write(b"HTTP/1.1 202 Accepted\r\n" + policy + b"\r\nContent-Length: 1\r\n\r\n?")
        writer.close()

    async with talking(talk) as port, open_sender(LOCAL_ALLOWED) as send:
        assert await send(f"http://{LOCAL}:{port}/", b" " * 1_000_000, HEADERS) == 202


@pytest.mark.filterwarnings("ignore:Sending a large body:ResourceWarning")
async def test_no_connection_stays_open_to_a_receiver_that_does_not_read() -> None:
    async def talk(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.transport.pause_reading()

    async with talking(talk) as port, open_sender(LOCAL_ALLOWED, timeout_s=0.3) as send:
        with pytest.raises(WebhookFailedError, match="no response in time"):
            await send(f"http://{LOCAL}:{port}/", b" " * 20_000_000, HEADERS)

        def closed() -> bool:
            ours = psutil.Process().net_connections("tcp4")
            return not [c for c in ours if c.raddr and c.raddr.port == port]

        await until(closed)


async def _send_to_endless_response(status_line: bytes) -> int:
    """Call a receiver whose body never ends; call again if even its headers come too late."""

    async def talk(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(status_line + b"\r\nContent-Length: 100000000\r\n\r\n")

    async with talking(talk) as port, open_sender(LOCAL_ALLOWED, timeout_s=0.5) as send:

        async def status() -> int:
            with suppress(WebhookTimeoutError):
                return await send(f"http://{LOCAL}:{port}/", b"{}", HEADERS)
            return 0

        return await until(status)


async def test_an_endless_response_is_judged_by_its_status() -> None:
    assert await _send_to_endless_response(b"HTTP/1.1 200 OK") == 200
    with pytest.raises(WebhookFailedError, match="returned 500"):
        await _send_to_endless_response(b"HTTP/1.1 500 Broken")


@pytest.mark.parametrize("host", [LOCAL, "no-such-name.invalid"])
async def test_connection_and_dns_errors_are_retryable(
    send: Send, closed_port: int, host: str
) -> None:
    with pytest.raises(WebhookFailedError, match=f"{host}:{closed_port}: Cannot connect") as caught:
        await send(f"http://{SECRETS}{host}:{closed_port}/?token=t", b"{}", HEADERS)
    assert caught.value.retryable
    _assert_no_secret(caught.value)


async def test_a_certificate_needs_a_trusted_authority_and_the_right_name(
    send: Send, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    certificates = await make_certificates(tmp_path / "tls")
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(certificates.folder / "tls.pem")
    monkeypatch.setenv("SSL_CERT_FILE", str(certificates.authority))
    async with (
        talking(_responding(OK + b"\r\n"), tls) as port,
        open_sender(LOCAL_ALLOWED) as trusting,
    ):
        assert await trusting(f"https://{LOCAL}:{port}/", b"{}", HEADERS) == 200
        for refusing, host in ((send, LOCAL), (trusting, "localhost")):
            with pytest.raises(WebhookFailedError, match="certificate verify failed") as caught:
                await refusing(f"https://{SECRETS}{host}:{port}/?token=t", b"{}", HEADERS)
            _assert_no_secret(caught.value)


@pytest.mark.parametrize(
    ("given", "requested"),
    [
        ("/a%2Cb%40%281%29?to=https%3A%2F%2Fa.example&sig=%7e", None),
        ("/küche?a=100%", "/k%C3%BCche?a=100%25"),
    ],
)
async def test_url_is_requested_as_given(
    send: Send, receiver: Receiver, given: str, requested: str | None
) -> None:
    await send(receiver.url + given, b"", HEADERS)
    assert receiver.calls[0].target == (requested or given)


@pytest.mark.parametrize(
    ("given", "sent"),
    [(":token", b":token"), ("u:€%40", "u:€@".encode()), ("u:%FC", b"u:\xfc"), ("u", b"u:")],
)
async def test_credentials_are_sent_as_the_bytes_of_the_url(
    send: Send, receiver: Receiver, given: str, sent: bytes
) -> None:
    await send(receiver.url.replace("://", f"://{given}@"), b"", HEADERS)
    assert receiver.calls[0].headers.get("Authorization") == f"Basic {b64encode(sent).decode()}"
