"""Stream a ZIP file, without compression (PKWARE, APPNOTE.TXT 6.3.10).

Each file has its size and checksum before its bytes, because macOS looks for them there. ZIP64 is
used only where a number needs it, because some programs do not support it. ``zipfile`` and
zipstream-ng write the sizes last; stream-zip writes them first, but brings 20 MB of pycryptodome.
"""

from datetime import UTC, datetime
from struct import pack
from typing import Final

_BASIC: Final = 20  # version 2.0 of the format, which has folders
_ZIP64: Final = 45  # version 4.5
_ON_UNIX: Final = 3 << 8
_UTF_8: Final = 1 << 11
_READABLE_FILE: Final = 0o100644 << 16
_EXTENDED_TIMESTAMP: Final = 0x5455
_HAS_MODIFIED_TIME: Final = 1
_LARGE: Final = 0xFFFFFFFF
_MANY: Final = 0xFFFF
_FIRST_DOS_TIME: Final = datetime.fromisoformat("1980-01-01T00:00:00")
_LAST_DOS_TIME: Final = datetime.fromisoformat("2107-12-31T23:59:58")


class ZipWriter:
    """The state of a ZIP file: its length and its central directory."""

    def __init__(self) -> None:
        self._length = 0
        self._directory = bytearray()
        self._files = 0

    def begin(self, name: str, at: datetime, *, size: int, crc: int) -> bytes:
        """Return the local header for the *size* bytes of a file, which must follow."""
        encoded, start = name.encode(), self._length
        sizes = [size, size] if size >= _LARGE else []
        shared = (
            *(_UTF_8, 0, *_dos_time(at), crc),
            *(min(size, _LARGE), min(size, _LARGE), len(encoded)),
        )
        extra = _large_numbers(sizes) + _utc_time(at)
        version = _ZIP64 if sizes else _BASIC
        header = pack("<4s5H3L2H", b"PK\3\4", version, *shared, len(extra)) + encoded + extra
        self._length += len(header) + size

        large = [*sizes, start] if start >= _LARGE else sizes
        extra = _large_numbers(large) + _utc_time(at)
        version = _ZIP64 if large else _BASIC
        numbers = (len(extra), 0, 0, 0, _READABLE_FILE, min(start, _LARGE))
        self._directory += pack(
            "<4s6H3L5H2L", b"PK\1\2", _ON_UNIX | version, version, *shared, *numbers
        )
        self._directory += encoded + extra
        self._files += 1
        return header

    def end(self) -> bytes:
        """Return the central directory, which ends the ZIP file."""
        files, size, start = self._files, len(self._directory), self._length
        end = b""
        if files >= _MANY or max(size, start) >= _LARGE:
            versions = (_ON_UNIX | _ZIP64, _ZIP64)
            end = pack("<4sQ2H2L4Q", b"PK\6\6", 44, *versions, 0, 0, files, files, size, start)
            end += pack("<4sLQL", b"PK\6\7", 0, start + size, 1)
        files, size, start = min(files, _MANY), min(size, _LARGE), min(start, _LARGE)
        end += pack("<4s4H2LH", b"PK\5\6", 0, 0, files, files, size, start, 0)
        return bytes(self._directory) + end


def _large_numbers(numbers: list[int]) -> bytes:
    """Return the extra field with the numbers that do not fit into 32 bits."""
    return pack(f"<HH{len(numbers)}Q", 1, 8 * len(numbers), *numbers) if numbers else b""


def _utc_time(at: datetime) -> bytes:
    """Return Info-ZIP's extra field with the time: programs read the DOS time as local time.

    A time without a zone needs none, unless it is too early for DOS. The field begins in 1901.
    """
    seconds = int(at.replace(tzinfo=at.tzinfo or UTC).timestamp())
    if (at.tzinfo is None and at >= _FIRST_DOS_TIME) or not -(2**31) <= seconds <= _LARGE:
        return b""
    return pack("<HHBL", _EXTENDED_TIMESTAMP, 5, _HAS_MODIFIED_TIME, seconds & _LARGE)


def _dos_time(at: datetime) -> tuple[int, int]:
    at = min(max(at.replace(tzinfo=None), _FIRST_DOS_TIME), _LAST_DOS_TIME)
    time = at.hour << 11 | at.minute << 5 | at.second // 2
    return time, (at.year - 1980) << 9 | at.month << 5 | at.day
