"""Read an open file in chunks, with few thread calls, and with little memory for a slow reader."""

import asyncio
from collections import deque
from collections.abc import AsyncGenerator
from typing import BinaryIO, Final

from photo_pipeline.storage.blobs import CHUNK_BYTES, on_pause

# A thread call costs more CPU time than reading a cached chunk, so each call reads several chunks.
_FIRST_CHUNKS: Final = 3
_MAX_CHUNKS_PER_CALL: Final = 8
MAX_PAUSE_S: Final = 0.1  # then they are dropped, so that a paused download takes little memory


def read_chunks(file: BinaryIO, start: int, end: int, count: int = _FIRST_CHUNKS) -> deque[bytes]:
    """Return up to *count* chunks from *start* on; none if the file has become shorter."""
    chunks = deque[bytes]()
    while start < end and len(chunks) < count:
        file.seek(start)
        chunk = file.read(min(end - start, CHUNK_BYTES))
        if not chunk:
            break
        chunks.append(chunk)
        start += len(chunk)
    return chunks


async def stream_chunks(
    file: BinaryIO, start: int, end: int, chunks: deque[bytes]
) -> AsyncGenerator[bytes]:
    """Yield the bytes from *start* up to *end*. *chunks* has those that are read already."""
    if not chunks:
        chunks = await asyncio.to_thread(read_chunks, file, start, end)
    while chunks:
        taken = 0
        with on_pause(MAX_PAUSE_S, chunks.clear):
            while chunks:
                taken += 1
                start += len(chunks[0])
                yield chunks.popleft()
        if start < end:
            count = min(2 * taken, _MAX_CHUNKS_PER_CALL)  # few for a slow reader
            chunks = await asyncio.to_thread(read_chunks, file, start, end, count)
