"""Speak tus to a running API, and put a bad connection in front of it."""

import asyncio
import io
import random
from base64 import b64encode
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from urllib.parse import urlsplit

import aiohttp

from support.owners import Caller
from support.paths import SAMPLES
from support.waiting import until

CAT = (SAMPLES / "cat-small.jpg").read_bytes()
VERSION = {"Tus-Resumable": "1.0.0"}
BYTES = {"Content-Type": "application/offset+octet-stream"}


def padded_photo(size: int) -> bytes:
    """Return a JPEG file of *size* bytes, in which any misplaced byte changes the checksum."""
    return CAT + random.Random(size).randbytes(size - len(CAT))  # noqa: S311


def metadata(**fields: str) -> str:
    return ",".join(f"{name} {b64encode(text.encode()).decode()}" for name, text in fields.items())


@dataclass(frozen=True, slots=True)
class TusClient:
    """Sends single requests of the protocol; the responses have been read."""

    caller: Caller

    async def send(
        self, method: str, path: str, headers: dict[str, str] | None = None, data: object = None
    ) -> aiohttp.ClientResponse:
        data = io.BytesIO(data) if isinstance(data, bytes) else data
        response = await self.caller.request(
            method, path, headers=VERSION | (headers or {}), data=data
        )
        await response.read()
        return response

    async def post(self, length: int, data: bytes = b"", **fields: str) -> aiohttp.ClientResponse:
        headers = {"Upload-Length": str(length), "Upload-Metadata": metadata(**fields)}
        return await self.send("POST", "/tus/", headers | (BYTES if data else {}), data or None)

    async def create(self, length: int, data: bytes = b"", **fields: str) -> str:
        """Return the path of a new upload."""
        response = await self.post(length, data, **fields)
        assert response.status == 201, await response.text()
        return response.headers["Location"]

    async def patch(self, path: str, offset: int, data: object) -> aiohttp.ClientResponse:
        return await self.send("PATCH", path, {"Upload-Offset": str(offset), **BYTES}, data)

    async def offset(self, path: str) -> int:
        return int((await self.send("HEAD", path)).headers["Upload-Offset"])

    async def resume_after_a_cut(self) -> None:
        """Fail unless the bytes of an interrupted request reach the API, as through a proxy."""
        location = await self.create(len(CAT))
        path = location.removeprefix(self.caller.url)
        assert path.startswith("/tus/"), location

        async def stalling() -> AsyncIterator[bytes]:
            yield CAT[:1000]
            await asyncio.Event().wait()

        async def has_them() -> bool:
            return await self.offset(path) == 1000

        request = asyncio.create_task(self.patch(path, 0, stalling()))
        try:
            await until(has_them)
        finally:
            request.cancel()
        assert "Photo-Id" in (await self.patch(path, 1000, CAT[1000:])).headers

    @asynccontextmanager
    async def unfinished_patch(
        self, path: str, data: bytes, sent: int
    ) -> AsyncIterator[tuple[asyncio.StreamReader, asyncio.StreamWriter]]:
        """Announce *data* at the offset 0, send *sent* bytes, and disconnect after the block."""
        url = urlsplit(self.caller.url)
        headers = {"Host": url.netloc, "Content-Length": len(data), "Upload-Offset": 0}
        headers |= {**VERSION, **BYTES, **self.caller.headers}
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        reader, writer = await asyncio.open_connection(url.hostname, url.port)
        try:
            writer.write(f"PATCH {path} HTTP/1.1\r\n{lines}\r\n".encode() + data[:sent])
            yield reader, writer
        finally:
            writer.close()
            await writer.wait_closed()


class CuttingProxy:
    """A load balancer that cuts the connection each time that clients have sent *every* bytes.

    It stops cutting after *max_cuts*. ``on_sent`` is called with the total of these bytes.
    """

    def __init__(self, urls: Sequence[str], every: int, max_cuts: int = 1000) -> None:
        self._max_cuts = max_cuts
        self.url, self.sent, self.cuts = "", 0, 0
        self.on_sent: Callable[[int], None] = lambda _: None
        self.current = 0  # the index of the URL that got the latest bytes
        self._ports, self._every, self._connections = [urlsplit(u).port for u in urls], every, 0
        self._writers: set[asyncio.StreamWriter] = set()

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        async with await asyncio.start_server(self._connect, "127.0.0.1", 0) as server:
            self.url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
            try:
                yield
            finally:
                for writer in self._writers:
                    # asyncio cannot abort a transport that has closed after sending its buffer.
                    if writer.get_extra_info("socket").fileno() != -1:
                        writer.transport.abort()

    async def _connect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._writers.add(writer)
        for _ in self._ports:
            self._connections += 1
            index = self._connections % len(self._ports)
            with suppress(OSError):  # a killed process refuses the connection
                responses, api = await asyncio.open_connection("127.0.0.1", self._ports[index])
                self._writers.add(api)
                await asyncio.gather(self._send(reader, api, index), _copy(responses, writer))
                break
        writer.close()

    async def _send(self, reader: asyncio.StreamReader, api: asyncio.StreamWriter, n: int) -> None:
        with suppress(OSError):
            while data := await reader.read(1 << 16):
                self.sent, self.current = self.sent + len(data), n
                api.write(data)
                self.on_sent(self.sent)
                if self.cuts < min(self.sent // self._every, self._max_cuts):
                    self.cuts += 1
                    break
                await api.drain()
        api.close()


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with suppress(OSError):
        while data := await reader.read(1 << 16):
            writer.write(data)
    writer.close()
