"""Receive an upload into a temporary file."""

import asyncio
import hashlib
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial
from io import FileIO
from pathlib import Path
from typing import Any, BinaryIO, Final, Self

from photo_pipeline.storage.blobs import Written
from photo_pipeline.storage.local.durable import write
from photo_pipeline.storage.local.os_errors import os_errors

BUFFER_BYTES: Final = 512 * 1024
"""The buffer is written when it reaches this size. A new buffer fills during that write."""
BUFFER_CHUNKS: Final = 256
"""The buffer is also written at this many chunks, because many tiny chunks waste memory."""


class BufferedUpload:
    """An upload into the file that *create* opens; *commit* stores it under a key.

    The storage provides these functions. Local storage commits by renaming, S3 by uploading.

    A thread hashes and writes, because both block. Switching threads costs more than handling a few
    chunks, so chunks are buffered, and written while more arrive. The thread call that examines or
    commits the file also writes the final chunks.
    """

    def __init__(
        self,
        *,
        create: Callable[[], FileIO],
        commit: Callable[[BufferedUpload, str], Awaitable[None]],
        discard: Callable[[FileIO], None] = FileIO.close,
    ) -> None:
        self._create = create
        self._commit = commit
        self._discard = discard
        self._buffer: list[bytes] = []
        self._buffer_bytes = 0
        self._thread_call: asyncio.Future[Any] | None = None  # at most one at a time
        self._file: FileIO | None = None
        self._hash = hashlib.sha256()
        self._size = 0

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        # Shielded, because a client that disconnects cancels this task, and its temporary file must
        # be deleted anyway.
        await asyncio.shield(self._end())

    async def write(self, chunk: bytes) -> None:
        self._buffer.append(chunk)
        self._buffer_bytes += len(chunk)
        if self._buffer_bytes >= BUFFER_BYTES or len(self._buffer) == BUFFER_CHUNKS:
            await self._finish_thread_call()
            self._start_thread_call(_do_nothing)  # only write the buffer, in the background

    async def written(self) -> Written:
        await self._finish_thread_call()
        if self._buffer:
            await self._flush()
        return Written(size=self._size, sha256=self._hash.hexdigest())

    async def examine[T](self, look: Callable[[BinaryIO], T]) -> T:
        return await self.use(partial(_examine, look))

    async def commit(self, key: str) -> None:
        await self._commit(self, key)

    async def use[T](self, then: Callable[[FileIO], T]) -> T:
        """Finish all writes, and call *then* with the file in the same thread call."""
        await self._finish_thread_call()
        self._start_thread_call(then)
        result: T = await self._finish_thread_call()
        return result

    async def _flush(self) -> None:
        await self.use(_do_nothing)

    async def _end(self) -> None:
        """Discard the file, unless the commit has closed it."""
        if self._thread_call is not None:  # still running after an error or a disconnect
            await asyncio.gather(self._thread_call, return_exceptions=True)
        if self._file is not None and not self._file.closed:
            with suppress(OSError):
                await asyncio.to_thread(self._discard, self._file)

    def _start_thread_call(self, then: Callable[[FileIO], Any]) -> None:
        """Write the buffer in a thread, and call *then* there."""
        chunks = self._buffer
        self._buffer = []
        self._buffer_bytes = 0
        loop = asyncio.get_running_loop()
        self._thread_call = loop.run_in_executor(None, self._append, chunks, then)

    async def _finish_thread_call(self) -> Any:
        if self._thread_call is None:
            return None
        result = await asyncio.shield(self._thread_call)
        self._thread_call = None
        return result

    def _append[T](self, chunks: Sequence[bytes], then: Callable[[FileIO], T]) -> T:
        with os_errors("an upload"):
            if self._file is None:
                self._file = self._create()
            for chunk in chunks:
                self._hash.update(chunk)
                self._size += len(chunk)
            write(self._file.fileno(), chunks)
        return then(self._file)


def _do_nothing(_: FileIO) -> None:
    pass


def _examine[T](look: Callable[[BinaryIO], T], file: FileIO) -> T:
    with os_errors("an upload"):
        reader = reopened(file)
    with reader:
        return look(reader)


def reopened(file: FileIO, *, buffered: bool = True) -> BinaryIO:
    """Open *file* again to read it from the start. This also works if the file has no name."""
    return Path(f"/proc/self/fd/{file.fileno()}").open("rb", buffering=-1 if buffered else 0)
