"""Record the result of each source in a JSON Lines file."""

import errno
import fcntl
import json
import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from photo_pipeline.cli.submit.sources.source import short_hash

SOURCE: Final = "source"
_READ_BYTES: Final = 4096  # longer than most lines

_RECORD_START: Final = f'{{"{SOURCE}": '.encode("ascii")

Record = Mapping[str, Any]


class Records:
    """The records in the file at *path*, which is created if necessary.

    A later record of a source replaces its earlier records. Only file offsets are kept in memory.
    Each record is written with one system call, so that a killed process leaves whole lines.
    """

    def __init__(self, path: Path) -> None:
        self._file = os.open(path, os.O_RDWR | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC, 0o666)
        self._offsets: dict[bytes, int] = {}

    def __len__(self) -> int:
        return len(self._offsets)

    def close(self) -> None:
        os.close(self._file)

    def lock(self) -> None:
        """Lock the file; raise BlockingIOError if another command has the lock."""
        fcntl.flock(self._file, fcntl.LOCK_EX | fcntl.LOCK_NB)

    def read(self) -> Iterator[Record]:
        """Yield all records in the file, including those that were replaced.

        Remove the last line if it is incomplete, as after a full disk or a power failure.
        """
        offset = 0
        line = b"\n"  # so that an empty file counts as complete
        with os.fdopen(os.dup(self._file), "rb") as lines:
            lines.seek(0)
            for line in lines:
                if record := _parse(line):
                    self._offsets[short_hash(record[SOURCE])] = offset
                    yield record
                offset += len(line)
        if not line.endswith(b"\n"):
            self._remove_incomplete_line(line, offset - len(line))

    def _remove_incomplete_line(self, last_line: bytes, last_line_offset: int) -> None:
        # The path may name an unrelated file. Truncate it only if it has a record, or if its only
        # line begins like a record. A power failure can leave NUL bytes at the end of that line.
        beginning = last_line.rstrip(b"\0")[: len(_RECORD_START)]
        is_partial_first_record = last_line_offset == 0 and _RECORD_START.startswith(beginning)
        if self._offsets or is_partial_first_record:
            os.ftruncate(self._file, last_line_offset)

    def get(self, source: str) -> Record | None:
        """Return the latest record of *source*."""
        offset = self._offsets.get(short_hash(source))
        if offset is None:
            return None
        line = b""
        while b"\n" not in line:
            more = os.pread(self._file, _READ_BYTES, offset + len(line))
            if not more:
                break
            line += more
        line, newline, _ = line.partition(b"\n")
        return _parse(line + newline)

    def add(self, record: Record) -> None:
        """Append *record*, unless it equals the latest record of its source. Raises OSError."""
        if record == self.get(record[SOURCE]):
            return
        line = f"{json.dumps(record)}\n".encode("ascii")
        written = os.write(self._file, line)
        offset = os.lseek(self._file, 0, os.SEEK_CUR) - written
        if written < len(line):  # the disk is full, so remove the partial line
            os.ftruncate(self._file, offset)
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        self._offsets[short_hash(record[SOURCE])] = offset


def read_records(path: Path) -> Iterator[Record]:
    with suppress(OSError), path.open("rb") as lines:
        yield from filter(None, map(_parse, lines))


def _parse(line: bytes) -> Record | None:
    try:
        record = json.loads(line) if line.endswith(b"\n") else None
    except ValueError, RecursionError:
        return None
    return record if isinstance(record, dict) and isinstance(record.get(SOURCE), str) else None
