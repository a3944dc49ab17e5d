"""The HTTP client for webhooks: it has a time limit and cannot reach private addresses.

Addresses are checked twice: when a name is resolved, and when a socket is created, because numeric
addresses skip the resolver. Each call resolves its name once and uses the checked addresses, so a
name cannot switch to a private address in between (DNS rebinding).
"""

import asyncio
import re
import socket
import ssl
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import Final, Protocol
from urllib.parse import urlsplit

import aiohttp
from aiohappyeyeballs import AddrInfoType, start_connection
from aiohttp.abc import AbstractResolver, ResolveResult
from yarl import URL

from photo_pipeline import errors
from photo_pipeline.pipeline.webhooks.addresses import Network, may_be_reached
from photo_pipeline.pipeline.webhooks.http_call import HttpCall, post_request
from photo_pipeline.pipeline.webhooks.response import REDIRECTION, SUCCESS, ReceiverResponse
from photo_pipeline.runtime.http.addresses import is_ip_address
from photo_pipeline.runtime.http.request_urls import request_url
from photo_pipeline.runtime.http.retry_after import retry_after_s

TIMEOUT_S: Final = 15.0
"""From the DNS lookup to the response. Standard Webhooks advises 15 to 30 s. It is shorter than the
grace period of a shutdown, so that calls in progress can end."""

CONNECT_TIMEOUT_S: Final = 5.0  # leaves time to try a second address
NEXT_ADDRESS_S: Final = 0.25  # RFC 8305 (Happy Eyeballs), section 8
CLOSE_TIMEOUT_S: Final = 1.0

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

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        results = await self._resolver.resolve(host, port, family)
        for result in results:
            _check(result["host"], self._allowed)
        return results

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
) -> AsyncIterator["HttpSender"]:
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
        """Return the response to a successful POST; raise the errors of ``Send``.

        Each call has a new connection. If a receiver closed a reused connection, it would be
        unknown whether the call arrived.
        """
        try:
            response = await self._post(url, body, headers)
        except errors.WebhookRefusedError as error:
            raise errors.WebhookRefusedError(f"{place(url)}: {error.message}") from None
        except TimeoutError:
            raise errors.WebhookTimeoutError(f"{place(url)}: no response in time") from None
        except (OSError, ValueError) as error:
            reason = str(error) or type(error).__name__
            raise errors.WebhookFailedError(f"{place(url)}: {reason}") from None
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
        call = HttpCall(post_request(target, body, headers))
        try:
            async with asyncio.timeout(self.timeout_s):
                await self._connect(target, call)
                return await call.response
        except TimeoutError:
            if (partial_response := call.response_so_far()) is None:
                raise
            return partial_response
        finally:
            call.close()

    async def _connect(self, target: URL, call: HttpCall) -> None:
        host = target.raw_host or ""
        port = target.port or 0
        bare_host = host.rstrip(".")
        addresses = [bare_host] if is_ip_address(bare_host) else await self._look_up(host, port)
        infos = [_address_info(address, port) for address in addresses]
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT_S):
                sock = await start_connection(
                    infos,
                    happy_eyeballs_delay=NEXT_ADDRESS_S,
                    socket_factory=partial(_checked_socket, self.allowed),
                )
        except TimeoutError:  # also an OSError, but the caller reports it separately
            raise
        except OSError as error:
            raise ConnectionError(f"Cannot connect: {error}") from None
        is_https = target.scheme == "https"
        await asyncio.get_running_loop().create_connection(
            lambda: call,
            sock=sock,
            ssl=self.tls if is_https else None,
            server_hostname=bare_host if is_https else None,
            ssl_shutdown_timeout=CLOSE_TIMEOUT_S if is_https else None,
        )

    async def _look_up(self, host: str, port: int) -> list[str]:
        found = await self.resolver.resolve(host, port, socket.AF_UNSPEC)
        return [result["host"] for result in found]


def _target(url: str) -> URL:
    try:
        return request_url(url)
    except ValueError as error:
        raise errors.WebhookRefusedError(str(error)) from None


def _address_info(address: str, port: int) -> AddrInfoType:
    """Return an entry like those of ``socket.getaddrinfo``; IPv6 adds flow info and scope id."""
    if ":" in address:
        return socket.AF_INET6, socket.SOCK_STREAM, socket.IPPROTO_TCP, "", (address, port, 0, 0)
    return socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP, "", (address, port)


def _checked_socket(allowed: Sequence[Network], info: AddrInfoType) -> socket.socket:
    family, kind, protocol, _, address = info
    ip, *_ = address
    _check(str(ip), allowed)
    return socket.socket(family, kind, protocol)


def place(url: str) -> str:
    """Return scheme, host and port of *url*, because the rest may contain secrets."""
    parts = urlsplit(url)
    _, _, host_and_port = parts.netloc.rpartition("@")
    return f"{parts.scheme}://{host_and_port}"


def without_response_body(message: str) -> str:
    """Cut the *message* of a failed call after its status: an error page may quote the URL."""
    found = _UP_TO_STATUS.match(message)
    return found[0] if found else message
