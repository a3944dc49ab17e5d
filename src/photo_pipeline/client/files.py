"""The file of an upload, from a path, bytes or a file object."""

import errno
import hashlib
import inspect
import io
import os
import re
import stat
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AbstractContextManager, asynccontextmanager, closing, nullcontext, suppress
from copy import deepcopy
from functools import partial
from pathlib import Path
from typing import IO, Any, Final, Protocol, Self, override

from aiohttp.payload import IOBasePayload

from photo_pipeline.client.transport import Transport

_NOT_IN_HEADERS: Final = re.compile("[\x00-\x1f\x7f\ud800-\udfff]")  # controls, surrogates


class Readable(Protocol):
    """A binary file object."""

    def read(self, size: int = ..., /) -> object: ...


class FormFile(Protocol):
    """An upload as Django, Starlette and aiohttp hand it over."""

    @property
    def file(self) -> Readable: ...


File = str | os.PathLike[str] | bytes | bytearray | memoryview | Readable | FormFile


class FilePart(IOBasePayload):
    """Sends a whole file. aiohttp's own payloads would close the caller's file."""

    size: int = 0

    def __init__(self, stream: IO[bytes]) -> None:
        try:
            stream.seek(0, os.SEEK_END)
        except OSError, AttributeError:
            # A pipe or a download cannot seek. Read it into memory to learn its size.
            stream = io.BytesIO(stream.read())
            stream.seek(0, os.SEEK_END)
        self.size = stream.tell()
        stream.seek(0)
        self._stream = stream
        super().__init__(stream, filename=None)

    def chunks(self, chunk_bytes: int) -> Iterator[bytes]:
        """Yield exactly ``size`` bytes of the file. aiohttp reads it only in an event loop."""
        left_bytes = self.size
        while left_bytes:
            chunk = self._stream.read(min(chunk_bytes, left_bytes))
            if not chunk:
                raise OSError("the file has become shorter during its upload")
            left_bytes -= len(chunk)
            yield chunk

    @override
    async def close(self) -> None:
        pass


class _BorrowedStream:
    """Has the methods of a stream during a ``with`` block, and then restores its position.

    aiohttp reads in another thread, which continues after a timeout, a cancellation or an early
    refusal. That read must not move the position again, so the block waits for it.
    """

    def __init__(self, stream: IO[bytes], position: int) -> None:
        self._stream = stream
        self._position = position
        self._lock = threading.Lock()
        self._is_returned = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with self._lock:
            self._is_returned = True
            with suppress(OSError, ValueError):  # the application may have closed the stream
                self._stream.seek(self._position)

    def __getattr__(self, name: str) -> Callable[..., object]:
        return partial(self._call, getattr(self._stream, name))

    def __deepcopy__(self, memo: dict[int, object]) -> IO[bytes]:
        """Leave out the lock, which cannot be copied. VCR.py copies each request."""
        return deepcopy(self._stream, memo)

    def _call(self, method: Callable[..., object], *arguments: object) -> object:
        with self._lock:
            if self._is_returned:
                raise ValueError("the upload has ended")
            return method(*arguments)


def _borrow(stream: IO[bytes]) -> AbstractContextManager[Any]:
    """Return a context manager that restores the position of *stream*, if the stream can seek."""
    try:
        position = stream.tell()
        stream.seek(position)
    except OSError, AttributeError:
        return nullcontext(stream)
    return _BorrowedStream(stream, position)


@asynccontextmanager
async def file_part(
    file: File, name: str | None, transport: Transport
) -> AsyncIterator[tuple[FilePart, str]]:
    """Yield the form part for *file*, and its file name, which *name* overrides."""
    # Do not open the file in a thread: a cancelled call would leave the file open.
    with _open_stream(file) as stream, _borrow(stream) as borrowed:
        part = await transport.run_file_io(FilePart, borrowed)
        filename = _file_name(file) if name is None else name
        yield part, _NOT_IN_HEADERS.sub("\ufffd", filename)


def _open_stream(file: File) -> AbstractContextManager[IO[bytes]]:
    """Return a context manager for the content of *file*. The caller's own stream stays open."""
    if isinstance(file, str | os.PathLike):
        return open_file(Path(file))
    if isinstance(file, bytes | bytearray | memoryview):
        return nullcontext(io.BytesIO(bytes(file)))
    if stored := _open_from_storage(file):
        return stored
    stream: Any = getattr(file, "file", file)  # an upload object has its stream in `file`
    if not hasattr(stream, "read") or inspect.iscoroutinefunction(stream.read):
        raise TypeError(f"expected a path, bytes or a file object, not {type(file).__name__}")
    if hasattr(stream, "encoding"):
        raise TypeError('the file is open in text mode; open it with "rb"')
    return nullcontext(stream)


def _open_from_storage(file: Any) -> AbstractContextManager[IO[bytes]] | None:
    """Open a saved and closed ``FieldFile`` of Django anew; return None for any other *file*.

    The field opens its own ``file`` only once, so after closing that, nobody could read the field.
    """
    if not hasattr(file, "storage"):
        return None
    # The name of an unsaved field may be that of another stored file. Django has no public
    # attribute for this state, and the thumbnails of django-imagekit lack this one.
    is_saved = getattr(file, "_committed", True)
    if is_saved and file and file.closed:  # an empty field is false
        return closing(file.storage.open(file.name, "rb"))
    return None


def _file_name(file: File) -> str:
    if isinstance(file, str | os.PathLike):
        return Path(file).name
    # Prefer the `filename` of an upload object, because its `name` may be that of the form field.
    path = getattr(file, "filename", None) or getattr(file, "name", None)
    return Path(path).name if isinstance(path, str | os.PathLike) else "photo"


def open_file(path: Path) -> io.BufferedReader:
    """Open a file to upload; raise OSError if it is a pipe or a device, which may block."""
    mode = path.stat().st_mode
    if stat.S_ISDIR(mode):
        raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR), str(path))
    if not stat.S_ISREG(mode):
        raise OSError(errno.EINVAL, "not a regular file")
    return path.open("rb")


def checksum(path: Path) -> str:
    with open_file(path) as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
