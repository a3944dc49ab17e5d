"""The HTTP client for webhooks: it has a time limit and cannot reach private addresses.

Addresses are checked twice: when a name is resolved, and when a socket is created, because numeric
addresses skip the resolver. Each call resolves its name once and uses the checked addresses, so a
name cannot switch to a private address in between (DNS rebinding).
"""

import re
import socket
import ssl
from base64 import b64encode
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import ExitStack, asynccontextmanager, suppress
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import Final, Protocol, override
from urllib.parse import urlsplit

import aiohttp
from aiohttp.abc import AbstractResolver, ResolveResult
from yarl import URL

from photo_pipeline import __version__, errors
from photo_pipeline.pipeline.webhooks.addresses import Network, may_be_reached
from photo_pipeline.pipeline.webhooks.response import (
    REDIRECTION,
    SUCCESS,
    ReceiverResponse,
    read_response,
)
from photo_pipeline.runtime.http.request_urls import basic_credentials, request_url
from photo_pipeline.runtime.http.retry_after import retry_after_s

TIMEOUT_S: Final = 15.0
"""From the DNS lookup to the response. Standard Webhooks advises 15 to 30 s. It is shorter than the
grace period of a shutdown, so that calls in progress can end."""

MAX_HEADER_BYTES: Final = 65_536  # a Content-Security-Policy can exceed aiohttp's default of 8 kB

_UP_TO_STATUS: Final = re.compile(r"\S+ returned \d+")


class Send(Protocol):
    """Send one webhook."""

    async def __call__(self, url: str, body: bytes, headers: Mapping[str, str]) -> int:
        """POST *body* to *url* and return the status, 200 to 299.

        Raises WebhookRefusedError if the URL is not allowed, WebhookGoneError for the status 410,
        and WebhookFailedError for any other status and if there is no response. Messages quote only
        scheme, host and port of the URL.
        """


class _CheckedResolver(AbstractResolver):
    def __init__(self, resolver: AbstractResolver, allowed: Sequence[Network]) -> None:
        self._resolver = resolver
        self._allowed = allowed

    @override
    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        results = await self._resolver.resolve(host, port, family)
        for result in results:
            _check(result["host"], self._allowed)
        return results

    @override
    async def close(self) -> None:
        await self._resolver.close()


def _check(address: str, allowed: Sequence[Network]) -> None:
    if not may_be_reached(address, allowed):
        raise errors.WebhookRefusedError(
            f"{address} is not a public address; PHOTO_WEBHOOK_ALLOWED_NETWORKS can allow it"
        )


@asynccontextmanager
async def open_sender(
    allowed: Sequence[Network],
    *,
    timeout_s: float = TIMEOUT_S,
    resolver: AbstractResolver | None = None,
) -> AsyncIterator[HttpSender]:
    """Yield a client that reaches public addresses and the *allowed* networks only."""
    checked = _CheckedResolver(resolver or aiohttp.DefaultResolver(), allowed)
    try:
        yield HttpSender(checked, allowed, timeout_s, ssl.create_default_context())
    finally:
        await checked.close()


@dataclass(frozen=True, slots=True)
class HttpSender:
    """Implements ``Send``."""

    resolver: AbstractResolver
    allowed: Sequence[Network]
    timeout_s: float
    tls: ssl.SSLContext

    async def __call__(self, url: str, body: bytes, headers: Mapping[str, str]) -> int:
        response = await self.request(url, body, headers)
        return response.status

    async def request(self, url: str, body: bytes, headers: Mapping[str, str]) -> ReceiverResponse:
        """Return the response to a successful POST; raise the errors of ``Send``."""
        try:
            response = await self._post(url, body, headers)
        except errors.WebhookRefusedError as error:
            raise errors.WebhookRefusedError(f"{place(url)}: {error.message}") from None
        except aiohttp.InvalidURL:  # also an IPv4 address in a legacy form, such as 127.1
            raise errors.WebhookRefusedError(f"{place(url)}: invalid URL") from None
        except TimeoutError:
            raise errors.WebhookTimeoutError(f"{place(url)}: no response in time") from None
        except (aiohttp.ClientError, OSError, ValueError) as error:
            raise errors.WebhookFailedError(f"{place(url)}: {_reason(error)}") from None
        if response.status in SUCCESS:
            return response
        message = f"{place(url)} returned {response.status}"
        if response.status in REDIRECTION:
            message += ": redirects are not followed"
        elif response.text:
            message += f": {response.text}"
        if response.status == HTTPStatus.GONE:
            raise errors.WebhookGoneError(message)
        wait_s = retry_after_s(response.retry_after) or 0.0
        raise errors.WebhookFailedError(message, wait_s=wait_s)

    async def _post(self, url: str, body: bytes, headers: Mapping[str, str]) -> ReceiverResponse:
        target = _target(url)
        # aiohttp would encode the URL's credentials as Latin-1, instead of sending their bytes.
        if credentials := basic_credentials(target):
            headers = {**headers, "Authorization": f"Basic {b64encode(credentials).decode()}"}
        _, _, token = headers.get("Authorization", "").partition(" ")
        secrets = (target.raw_path_qs, target.raw_user or "", target.raw_password or "", token)
        async with (
            self._open_session() as session,
            session.post(
                target.with_user(None), data=body, headers=headers, allow_redirects=False
            ) as response,
        ):
            return await read_response(response, secrets=secrets)

    @asynccontextmanager
    async def _open_session(self) -> AsyncIterator[aiohttp.ClientSession]:
        """Yield a session for one call.

        Calls share no connection. If a receiver closed a reused connection, it would be unknown
        whether the call arrived.
        """
        with ExitStack() as cleanup:
            connector = aiohttp.TCPConnector(
                resolver=self.resolver,
                socket_factory=partial(self._open_socket, cleanup),
                ssl=self.tls,
                use_dns_cache=False,
                force_close=True,
            )
            async with aiohttp.ClientSession(
                connector=connector,
                timeout=aiohttp.ClientTimeout(total=self.timeout_s),
                headers={"User-Agent": f"photo-pipeline/{__version__}"},
                skip_auto_headers=("Accept-Encoding", "Content-Type"),
                auto_decompress=False,
                cookie_jar=aiohttp.DummyCookieJar(),
                max_field_size=MAX_HEADER_BYTES,
                trust_env=False,  # a proxy would connect to addresses that were not checked
            ) as session:
                yield session

    def _open_socket(self, cleanup: ExitStack, info: aiohttp.AddrInfoType) -> socket.socket:
        family, kind, protocol, _, address = info
        ip, *_ = address
        _check(str(ip), self.allowed)
        sock = socket.socket(family, kind, protocol)
        cleanup.callback(_disconnect, sock)
        return sock


def _disconnect(sock: socket.socket) -> None:
    """End the connection, which aiohttp keeps open until the receiver has read the request."""
    with suppress(OSError):  # it has ended already
        sock.shutdown(socket.SHUT_RDWR)


def _target(url: str) -> URL:
    try:
        return request_url(url)
    except ValueError as error:
        raise errors.WebhookRefusedError(str(error)) from None


def _reason(error: Exception) -> str:
    """Describe *error* without aiohttp's message, which may quote the URL."""
    match error:
        case aiohttp.ClientConnectorError():
            return f"Cannot connect: {error.os_error}"
        case aiohttp.ClientResponseError():
            return "the response is not valid HTTP"
        case aiohttp.ClientConnectionError():
            return "the connection ended without a response"
        case _:
            return type(error).__name__


def place(url: str) -> str:
    """Return scheme, host and port of *url*, because the rest may contain secrets."""
    parts = urlsplit(url)
    _, _, host_and_port = parts.netloc.rpartition("@")
    return f"{parts.scheme}://{host_and_port}"


def without_response_body(message: str) -> str:
    """Cut the *message* of a failed call after its status: an error page may quote the URL."""
    found = _UP_TO_STATUS.match(message)
    return found[0] if found else message
