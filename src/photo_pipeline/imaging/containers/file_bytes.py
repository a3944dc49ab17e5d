"""Read parts of a file by their offsets, as if it were in memory."""

import io
from typing import IO, overload


class FileBytes:
    """The bytes of a file. Each index or slice reads only what it returns."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self._length = file.seek(0, io.SEEK_END)

    def __len__(self) -> int:
        return self._length

    @overload
    def __getitem__(self, index: int) -> int: ...

    @overload
    def __getitem__(self, index: slice) -> bytes: ...

    def __getitem__(self, index: int | slice) -> int | bytes:
        """Return what ``bytes`` would return for an offset or a slice without a step."""
        if isinstance(index, int):
            return self[index : index + 1][0]
        start, stop, _ = index.indices(self._length)
        if stop <= start:
            return b""
        self._file.seek(start)
        return self._file.read(stop - start)


type Data = bytes | FileBytes  # What the parsers of containers read: a file in memory or on disk.
