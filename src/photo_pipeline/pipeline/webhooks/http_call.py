"""Send one HTTP/1.1 request and read its response.

aiohttp's client is not used, because it rejects some 2xx responses: see ``response.py``.
"""

import asyncio
from base64 import b64encode
from collections.abc import Mapping
from contextlib import suppress
from typing import Final, cast

from yarl import URL

from photo_pipeline import __version__
from photo_pipeline.pipeline.webhooks.response import ReceiverResponse, read_response
from photo_pipeline.runtime.http.request_urls import basic_credentials

MAX_RESPONSE_BYTES: Final = 65_536  # beyond that the rest of an error response is ignored


def post_request(target: URL, body: bytes, headers: Mapping[str, str]) -> bytes:
    """Return a POST request for *target*; a user and password in the URL become Basic auth."""
    lines = {
        "Host": target.host_port_subcomponent,
        "Accept": "*/*",
        "User-Agent": f"photo-pipeline/{__version__}",
        "Connection": "close",
        "Content-Length": str(len(body)),
        **headers,
    }
    if credentials := basic_credentials(target):
        lines["Authorization"] = f"Basic {b64encode(credentials).decode()}"
    head = "".join(f"{name}: {value}\r\n" for name, value in lines.items())
    return f"POST {target.raw_path_qs} HTTP/1.1\r\n{head}\r\n".encode() + body


class HttpCall(asyncio.Protocol):
    """Send *request* once connected; ``response`` is set as soon as it is known.

    A response counts even if the receiver closes the connection before it has read everything.
    """

    def __init__(self, request: bytes) -> None:
        self._request = request
        self._received = b""
        self._transport: asyncio.Transport | None = None
        self.response: asyncio.Future[ReceiverResponse] = asyncio.get_running_loop().create_future()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)
        self._transport.write(self._request)

    def data_received(self, data: bytes) -> None:
        self._received += data
        self._read(ended=len(self._received) > MAX_RESPONSE_BYTES)

    def connection_lost(self, exc: Exception | None) -> None:
        self._read(ended=True, error=exc)

    def _read(self, *, ended: bool, error: Exception | None = None) -> None:
        if self.response.done():
            return
        try:
            response = read_response(self._received, ended=ended)
        except ValueError as malformed:
            self.response.set_exception(error or malformed)
            return
        if response is not None:
            self.response.set_result(response)

    def response_so_far(self) -> ReceiverResponse | None:
        """Return the response if at least its status has arrived."""
        with suppress(ValueError):
            return read_response(self._received, ended=True)
        return None

    def close(self) -> None:
        """Close the connection, even if the receiver does not read the request."""
        self.response.cancel()
        if self._transport is None:
            return
        if self._transport.get_write_buffer_size():
            self._transport.abort()
        else:
            self._transport.close()
