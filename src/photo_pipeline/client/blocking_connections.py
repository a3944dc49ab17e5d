"""A pool of blocking connections that keep to a deadline.

urllib3's timeouts limit each operation on a socket, so a slow peer could extend a request without
end. These connections give each operation only the time that is left.
"""

import http.client
import io
import math
import socket
import ssl
import time
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Final, override

import urllib3
from urllib3.connection import HTTPConnection, HTTPSConnection

from photo_pipeline.client.transport import CONNECT_S, MAX_IDLE_S

MAX_IDLE_CONNECTIONS: Final = 100  # for each host; further concurrent calls open their own

# Each thread and each greenlet has its own value.
_deadline: Final = ContextVar("deadline", default=math.inf)
_max_silence_s: Final = ContextVar("max_silence_s", default=math.inf)


@contextmanager
def limited_time(limit_s: float | None, max_silence_s: float | None = None) -> Iterator[None]:
    """Limit a block, and each wait for data in it. An earlier deadline stays in force."""
    deadline = math.inf if limit_s is None else time.monotonic() + limit_s
    deadline_token = _deadline.set(min(deadline, _deadline.get()))
    silence_token = _max_silence_s.set(math.inf if max_silence_s is None else max_silence_s)
    try:
        yield
    finally:
        _max_silence_s.reset(silence_token)
        _deadline.reset(deadline_token)


def time_left_s() -> float:
    """Return the time until the deadline, which is negative once that has passed."""
    return _deadline.get() - time.monotonic()


def _socket_timeout_s(max_s: float = math.inf) -> float | None:
    """Return the timeout of the next operation, or raise TimeoutError after the deadline."""
    timeout_s = min(time_left_s(), max_s)
    if timeout_s <= 0:
        raise TimeoutError
    return None if math.isinf(timeout_s) else timeout_s


class _DeadlineReader(io.RawIOBase):
    def __init__(self, sock: socket.socket, stream: io.RawIOBase) -> None:
        self._socket = sock
        self._stream = stream  # keeps the socket open, even if its connection closes first

    @override
    def readable(self) -> bool:
        return True

    @override
    def readinto(self, buffer: Any, /) -> int | None:
        self._socket.settimeout(_socket_timeout_s(_max_silence_s.get()))
        return self._stream.readinto(buffer)

    @override
    def close(self) -> None:
        self._stream.close()
        super().close()


class _DeadlineResponse(http.client.HTTPResponse):
    def __init__(self, sock: socket.socket, *args: Any, **kwargs: Any) -> None:
        super().__init__(sock, *args, **kwargs)
        self.fp = io.BufferedReader(_DeadlineReader(sock, self.fp.detach()))


class _DeadlineConnection(HTTPConnection):
    response_class = _DeadlineResponse
    _responded_at = -math.inf

    @property
    @override
    def is_connected(self) -> bool:
        """Whether the pool may use this connection again."""
        idle_s = time.monotonic() - self._responded_at
        return idle_s < MAX_IDLE_S and super().is_connected

    @override
    def connect(self) -> None:
        self.timeout = _socket_timeout_s(CONNECT_S)
        super().connect()

    @override
    def send(self, data: Any) -> None:
        if self.sock is None:
            self.connect()
        self.sock.settimeout(_socket_timeout_s())
        try:
            super().send(data)
        except ssl.SSLEOFError as error:
            # A server may refuse an upload before its end. Only after this error does urllib3
            # still read the response.
            raise BrokenPipeError from error

    @override
    @override
    def getresponse(self) -> urllib3.HTTPResponse:  # type: ignore[override]  # as in urllib3
        response = super().getresponse()
        self._responded_at = time.monotonic()
        return response


class _DeadlineTlsConnection(_DeadlineConnection, HTTPSConnection):
    pass


class _DeadlinePool(urllib3.HTTPConnectionPool):
    ConnectionCls = _DeadlineConnection


class _DeadlineTlsPool(urllib3.HTTPSConnectionPool):
    ConnectionCls = _DeadlineTlsConnection


def new_pool() -> urllib3.PoolManager:
    """Return a pool for any host, which trusts the same authorities as aiohttp."""
    pool = urllib3.PoolManager(
        maxsize=MAX_IDLE_CONNECTIONS, ssl_context=ssl.create_default_context()
    )
    pool.pool_classes_by_scheme = {"http": _DeadlinePool, "https": _DeadlineTlsPool}
    return pool
