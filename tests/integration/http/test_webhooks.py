"""The webhook sender with real receivers, and addresses that it must never reach.

Every address in 127.0.0.0/8 is this machine: 127.0.0.2 stands for the outside, which is
allowed, and 127.0.0.1 for what is inside.
"""

import asyncio
import socket
import ssl
import subprocess
import time
from base64 import b64encode
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from ipaddress import ip_address, ip_network
from pathlib import Path
from typing import Any

import psutil
import pytest
from aiohttp import web
from aiohttp.abc import AbstractResolver, ResolveResult

from photo_pipeline import __version__
from photo_pipeline.errors import WebhookFailedError, WebhookRefusedError, WebhookTimeoutError
from photo_pipeline.pipeline.webhooks import sender
from photo_pipeline.pipeline.webhooks.sender import Send, open_sender
from support.waiting import DEADLINE_S, until
from support.webhook_receiver import Receiver, receiving

INSIDE, OUTSIDE = "127.0.0.1", "127.0.0.2"
OUTSIDE_ALLOWED = (ip_network(f"{OUTSIDE}/32"),)
SECRETS = "user:password@"
HEADERS = {"webhook-id": "p:2", "Content-Type": "application/json"}


@pytest.fixture(autouse=True)
def stay_on_this_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    """Fail a connection to any other machine, in case the checks should ever let one through."""
    connect = socket.socket.connect

    def guarded(self: socket.socket, address: Any) -> None:
        if self.family in (socket.AF_INET, socket.AF_INET6):
            assert ip_address(address[0]).is_loopback, address
        connect(self, address)

    monkeypatch.setattr(socket.socket, "connect", guarded)


@pytest.fixture
async def inside() -> AsyncIterator[Receiver]:
    async with receiving(INSIDE) as receiver:
        yield receiver


@pytest.fixture
async def outside() -> AsyncIterator[Receiver]:
    async with receiving(OUTSIDE) as receiver:
        yield receiver


@pytest.fixture
async def send() -> AsyncIterator[Send]:
    async with open_sender(OUTSIDE_ALLOWED) as send:
        yield send


@pytest.fixture
def self_signed(tmp_path: Path) -> ssl.SSLContext:
    """Create a certificate with the right name, but without an authority."""
    key, certificate = tmp_path / "key.pem", tmp_path / "certificate.pem"
    subprocess.run(
        [
            *("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"),
            *("-nodes", "-days", "1", "-subj", f"/CN={OUTSIDE}"),
            *("-addext", f"subjectAltName=IP:{OUTSIDE}", "-keyout", key, "-out", certificate),
        ],
        check=True,
        capture_output=True,
    )
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(certificate, key)
    return context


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
    """Serve bytes instead of HTTP; yield the port on OUTSIDE."""
    writers: list[asyncio.StreamWriter] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writers.append(writer)
        await talk(reader, writer)

    server = await asyncio.start_server(serve, OUTSIDE, 0, ssl=tls)
    try:
        yield server.sockets[0].getsockname()[1]
    finally:
        server.close()
        for writer in writers:
            writer.close()
            with suppress(OSError):
                await writer.wait_closed()


def _port(receiver: Receiver) -> str:
    return receiver.url.rpartition(":")[2]


async def test_body_and_headers_arrive_unchanged(send: Send, outside: Receiver) -> None:
    body = '{"name":"é  "}'.encode()
    assert await send(f"{outside.url}/hook?a=b", body, HEADERS) == 204
    (call,) = outside.calls
    assert call.body == body
    assert call.headers["User-Agent"] == f"photo-pipeline/{__version__}"
    assert HEADERS.items() <= dict(call.headers).items()


@pytest.mark.parametrize("status", [200, 201, 202, 204, 299])
async def test_any_2xx_is_success(send: Send, outside: Receiver, status: int) -> None:
    outside.responses["/"] = deque([web.Response(status=status)])
    assert await send(outside.url, b"{}", HEADERS) == status


@pytest.mark.parametrize("status", [400, 401, 404, 410, 429, 500, 503])
async def test_any_other_status_is_retryable_and_quoted_briefly(
    send: Send, outside: Receiver, status: int
) -> None:
    text = "no\r\n  such\x00 thing" + 1000 * "x"
    outside.responses["/"] = deque([web.Response(status=status, text=text)])
    with pytest.raises(WebhookFailedError) as caught:
        await send(outside.url, b"{}", HEADERS)
    assert caught.value.retryable is (status != 410)  # which means: stop calling
    assert str(caught.value).startswith(f"{outside.url} returned {status}: no such")
    assert len(str(caught.value)) < 300
    assert str(caught.value).isprintable()


@pytest.mark.parametrize("status", [301, 302, 303, 307, 308])
async def test_redirects_are_not_followed(
    send: Send, outside: Receiver, inside: Receiver, status: int
) -> None:
    location = {"Location": f"{inside.url}/latest/meta-data"}
    outside.responses["/"] = deque([web.Response(status=status, headers=location)])
    with pytest.raises(WebhookFailedError, match=f"{status}: redirects are not followed"):
        await send(outside.url, b"{}", HEADERS)
    assert inside.calls == []
    assert len(outside.calls) == 1


@pytest.mark.parametrize(
    "host",
    [
        *("127.0.0.1", "localhost", "LOCALHOST"),
        *("127.1", "127.0.1", "2130706433", "017700000001", "0x7f000001", "0x7f.1", "0177.0.0.1"),
        *("127.0.0.1.", "①②⑦.⓪.⓪.①", "127。0。0。1"),  # read as 127.0.0.1
        *("0.0.0.0", "0", "127.0.0.3"),  # noqa: S104  # not bound to
        *("[::1]", "[::]", "[::ffff:127.0.0.1]", "[::ffff:7f00:1]", "[0:0:0:0:0:0:0:1]"),
        *("[::127.0.0.1]", "[64:ff9b::7f00:1]", "[2002:7f00:1::]", "[fe80::1%25lo]"),
        *("10.0.0.1", "172.16.0.1", "192.168.0.1", "100.64.0.1", "169.254.169.254"),
        *("224.0.0.1", "255.255.255.255", "[fd00::1]", "[ff02::1]", "[fe80::1]"),
        *("user:password@127.0.0.1", "8.8.8.8@127.0.0.1", "8.8.8.8:80@127.0.0.1"),
        "8.8.8.8 &@127.0.0.1",
        *("8.8.8.8\\@127.0.0.1", "127.0.0.1\\@8.8.8.8", "a..b@localhost"),
    ],
)
async def test_private_addresses_are_never_reached(send: Send, inside: Receiver, host: str) -> None:
    with pytest.raises(WebhookRefusedError) as caught:
        await send(f"http://{host}:{_port(inside)}/secret?token=t", b"{}", HEADERS)
    assert not caught.value.retryable
    assert inside.calls == []
    assert "secret" not in str(caught.value)
    assert "password" not in str(caught.value)


@pytest.mark.parametrize("scheme", ["file", "ftp", "gopher", "unix"])
async def test_other_schemes_are_refused(send: Send, inside: Receiver, scheme: str) -> None:
    with pytest.raises(WebhookRefusedError):
        await send(f"{scheme}://{OUTSIDE}:{_port(inside)}/", b"{}", HEADERS)


@pytest.mark.parametrize("addresses", [(INSIDE, OUTSIDE), (OUTSIDE, INSIDE), (OUTSIDE, "::1")])
async def test_a_host_name_is_refused_for_one_private_address(
    inside: Receiver, addresses: Sequence[str]
) -> None:
    async with receiving(OUTSIDE, int(_port(inside))) as outside:
        async with open_sender(OUTSIDE_ALLOWED, resolver=ScriptedResolver(addresses)) as send:
            with pytest.raises(WebhookRefusedError):
                await send(f"http://mixed.example:{_port(inside)}/", b"{}", HEADERS)
        assert inside.calls == outside.calls == []


async def test_dns_rebinding_is_refused(inside: Receiver) -> None:
    """The first connection uses the checked addresses; the next one is refused."""
    resolver = ScriptedResolver([OUTSIDE], [INSIDE])
    url = f"http://rebinding.example:{_port(inside)}/"
    async with (
        receiving(OUTSIDE, int(_port(inside))) as outside,
        open_sender(OUTSIDE_ALLOWED, resolver=resolver) as send,
    ):
        assert await send(url, b"{}", HEADERS) == 204
        assert len(resolver.results) == 1, "one connection asks once"
        with pytest.raises(WebhookRefusedError, match=r"rebinding.example.*127\.0\.0\.1 is not"):
            await send(url, b"{}", HEADERS)
        assert len(outside.calls) == 1
        assert inside.calls == []


async def test_the_socket_checks_addresses_again(
    send: Send, inside: Receiver, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def blind(
        _: object, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        return await ScriptedResolver([INSIDE]).resolve(host, port, family)

    monkeypatch.setattr(sender._CheckedResolver, "resolve", blind)
    with pytest.raises(WebhookRefusedError):
        await send(f"http://some.example:{_port(inside)}/", b"{}", HEADERS)
    assert inside.calls == []


async def test_proxies_of_the_environment_are_ignored(
    outside: Receiver, inside: Receiver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("http_proxy", inside.url)
    monkeypatch.setenv("HTTP_PROXY", inside.url)
    async with open_sender(OUTSIDE_ALLOWED) as send:
        assert await send(f"{outside.url}/", b"{}", HEADERS) == 204
    assert inside.calls == []


async def test_a_slow_receiver_hits_the_time_limit(
    outside: Receiver, monkeypatch: pytest.MonkeyPatch
) -> None:
    for other_limit in ("TIMEOUT_S", "CONNECT_TIMEOUT_S"):
        monkeypatch.setattr(sender, other_limit, 3600)
    async with open_sender(OUTSIDE_ALLOWED, timeout_s=0.3) as send, asyncio.timeout(DEADLINE_S):
        started = time.monotonic()
        with pytest.raises(WebhookFailedError, match="no response in time"):
            await send(f"{outside.url}/slow", b"{}", HEADERS)
        assert time.monotonic() - started > 0.25


@pytest.mark.parametrize("raw_response", [b"", b"HTTP/1.1 200", b"not HTTP at all\r\n\r\n"])
@pytest.mark.parametrize("then", ["hangs", "ends"])
async def test_a_call_ends_for_any_malformed_response(raw_response: bytes, then: str) -> None:
    async def talk(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(raw_response)
        if then == "ends":
            writer.close()

    async with talking(talk) as port, open_sender(OUTSIDE_ALLOWED, timeout_s=0.3) as send:
        with pytest.raises(WebhookFailedError) as caught:
            await send(f"http://{SECRETS}{OUTSIDE}:{port}/?token=t", b"{}", HEADERS)
    assert f"http://{OUTSIDE}:{port}" in str(caught.value)
    assert "password" not in str(caught.value)
    assert "token" not in str(caught.value)


async def test_an_accepted_event_stays_accepted_if_the_receiver_hangs_up() -> None:
    """It has read the headers only, so its end of the connection resets ours."""

    async def talk(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        policy = b"Content-Security-Policy: " + b" https://cdn.example" * 600
        writer.write(b"HTTP/1.1 202 Accepted\r\n" + policy + b"\r\nContent-Length: -1\r\n\r\n?")
        writer.close()

    async with talking(talk) as port, open_sender(OUTSIDE_ALLOWED) as send:
        assert await send(f"http://{OUTSIDE}:{port}/", b" " * 1_000_000, HEADERS) == 202


async def test_no_connection_stays_open_to_a_receiver_that_does_not_read() -> None:
    async def talk(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.transport.pause_reading()

    async with talking(talk) as port, open_sender(OUTSIDE_ALLOWED, timeout_s=0.3) as send:
        with pytest.raises(WebhookFailedError, match="no response in time"):
            await send(f"http://{OUTSIDE}:{port}/", b" " * 20_000_000, HEADERS)

        def closed() -> bool:
            ours = psutil.Process().net_connections("tcp4")
            return not [c for c in ours if c.raddr and c.raddr.port == port]

        await until(closed)


async def _send_to_endless_response(status_line: bytes) -> int:
    """Call a receiver whose body never ends; call again if even its headers come too late."""

    async def talk(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(status_line + b"\r\nContent-Length: 100000000\r\n\r\n")

    async with talking(talk) as port, open_sender(OUTSIDE_ALLOWED, timeout_s=0.5) as send:

        async def status() -> int:
            with suppress(WebhookTimeoutError):
                return await send(f"http://{OUTSIDE}:{port}/", b"{}", HEADERS)
            return 0

        return await until(status)


async def test_an_endless_response_is_judged_by_its_status() -> None:
    assert await _send_to_endless_response(b"HTTP/1.1 200 OK") == 200
    with pytest.raises(WebhookFailedError, match="returned 500"):
        await _send_to_endless_response(b"HTTP/1.1 500 Broken")


async def test_connection_and_dns_errors_are_retryable(send: Send) -> None:
    with socket.socket() as taken:
        taken.bind((OUTSIDE, 0))
        port = taken.getsockname()[1]
        with pytest.raises(WebhookFailedError, match="Cannot connect"):
            await send(f"http://{OUTSIDE}:{port}/?token=t", b"{}", HEADERS)
    with pytest.raises(WebhookFailedError, match=r"no-such-name\.invalid"):
        await send("http://no-such-name.invalid/?token=t", b"{}", HEADERS)


async def test_a_self_signed_certificate_is_refused(
    send: Send, self_signed: ssl.SSLContext
) -> None:
    called: list[bytes] = []

    async def talk(reader: asyncio.StreamReader, _: asyncio.StreamWriter) -> None:
        called.append(await reader.readline())

    async with talking(talk, tls=self_signed) as port:
        with pytest.raises(WebhookFailedError, match="certificate"):
            await send(f"https://{OUTSIDE}:{port}/?token=t", b"{}", HEADERS)
    assert called == []


@pytest.mark.parametrize(
    ("given", "requested"),
    [
        ("/a%2Cb%40%281%29?to=https%3A%2F%2Fa.example&sig=%7e", None),
        ("/küche?a=100%", "/k%C3%BCche?a=100%25"),
    ],
)
async def test_url_is_requested_as_given(
    send: Send, outside: Receiver, given: str, requested: str | None
) -> None:
    await send(outside.url + given, b"", HEADERS)
    assert outside.calls[0].target == (requested or given)


@pytest.mark.parametrize(
    ("given", "sent"),
    [(":token", b":token"), ("u:€%40", "u:€@".encode()), ("u:%FC", b"u:\xfc"), ("u", b"u:")],
)
async def test_credentials_are_sent_as_the_bytes_of_the_url(
    send: Send, outside: Receiver, given: str, sent: bytes
) -> None:
    await send(outside.url.replace("://", f"://{given}@"), b"", HEADERS)
    assert outside.calls[0].headers.get("Authorization") == f"Basic {b64encode(sent).decode()}"
