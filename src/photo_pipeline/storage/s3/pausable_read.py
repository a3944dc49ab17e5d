"""Read a range of an object for a consumer that may pause, such as a client's download.

An open response holds megabytes of buffers, and S3 closes it when it stays idle. So a pause
ends the response, and further requests continue at the same byte.
"""

from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from typing import TYPE_CHECKING, Final

from photo_pipeline.errors import BlobUnavailableError
from photo_pipeline.storage.blobs import CHUNK_BYTES, on_pause

if TYPE_CHECKING:  # the package has this type in stubs only
    from obstore import GetResult

MAX_PAUSE_S: Final = 0.25
_READ_BYTES: Final = 3 * CHUNK_BYTES  # each read from obstore's threads costs more than its bytes

type GetRange = Callable[[int, int], Awaitable[GetResult]]


class PausableRead:
    """The bytes of *response*. *get_range* requests a part of them again."""

    def __init__(self, response: GetResult, get_range: GetRange) -> None:
        self._get_range = get_range
        self._etag = response.meta["e_tag"]
        self._position, self._end = response.range
        self._stream: AsyncIterator[bytes] | None = response.stream(_READ_BYTES)
        self._unread = deque[bytes]()
        self._next_range_bytes = CHUNK_BYTES

    async def chunks(self) -> AsyncGenerator[bytes]:
        while self._position < self._end:
            chunk = await self._next_chunk()
            with on_pause(MAX_PAUSE_S, self._release):
                yield chunk

    async def _next_chunk(self) -> bytes:
        while not self._unread:
            self._stream = self._stream or await self._resume()
            data = await anext(self._stream, b"")
            if not data:
                self._stream = None
            for offset in range(0, len(data), CHUNK_BYTES):
                self._unread.append(data[offset : offset + CHUNK_BYTES])
        chunk = self._unread.popleft()
        self._position += len(chunk)
        return chunk

    async def _resume(self) -> AsyncIterator[bytes]:
        """Request a range that grows while there is no pause, because a pause wastes its rest."""
        stop = min(self._end, self._position + self._next_range_bytes)
        self._next_range_bytes *= 2
        response = await self._get_range(self._position, stop)
        if response.meta["e_tag"] != self._etag:
            raise BlobUnavailableError("S3: an object was replaced while it was read")
        return response.stream(_READ_BYTES)

    def _release(self) -> None:
        self._stream = None  # obstore has no other way to close a response
        self._unread.clear()
        self._next_range_bytes = CHUNK_BYTES
