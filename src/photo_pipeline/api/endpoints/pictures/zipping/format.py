"""Stream a ZIP file, without compression (PKWARE, APPNOTE.TXT 6.3.10).

The size and checksum of each file precede its bytes, because macOS looks for them there. ZIP64 is
used only where a number needs it, because some programs do not support it.

``zipfile`` computes each checksum from the file's bytes, and takes no stored one. A download link
would then have to read all files to send its last bytes, the central directory.

Each record begins with a signature of four bytes, "PK" and its type. In the ``struct`` formats,
H, L and Q are unsigned integers of 2, 4 and 8 bytes. Numbers such as 4.3.7 are APPNOTE sections.
"""

from dataclasses import dataclass
from datetime import UTC, datetime
from struct import pack
from typing import Final

_BASIC_VERSION: Final = 20  # version 2.0 of the format, which has folders
_ZIP64_VERSION: Final = 45  # version 4.5
_ON_UNIX: Final = 3 << 8  # the high byte of "version made by"
_UTF_8: Final = 1 << 11  # the flag for UTF-8 file names
_READABLE_FILE: Final = 0o100644 << 16  # the Unix mode, in the high half of the external attributes
_STORED: Final = 0  # the method without compression
_ZIP64_EXTRA: Final = 0x0001
_EXTENDED_TIMESTAMP: Final = 0x5455
_HAS_MODIFIED_TIME: Final = 1
_MAX_UINT32: Final = 0xFFFFFFFF
_MAX_UINT16: Final = 0xFFFF
_FIRST_DOS_TIME: Final = datetime.fromisoformat("1980-01-01T00:00:00")
_LAST_DOS_TIME: Final = datetime.fromisoformat("2107-12-31T23:59:58")


@dataclass(frozen=True, slots=True)
class _ZipEntry:
    name: bytes
    at: datetime
    size: int
    crc: int
    offset: int  # where its local header begins


class ZipWriter:
    """The state of a ZIP file: its length and its central directory."""

    def __init__(self) -> None:
        self.length = 0  # without the central directory
        self._directory = bytearray()
        self._files = 0

    def begin(self, name: str, at: datetime, *, size: int, crc: int) -> bytes:
        """Return the local header for the *size* bytes of a file, which must follow."""
        entry = _ZipEntry(name.encode(), at, size, crc, offset=self.length)
        header = _local_header(entry)
        self.length += len(header) + size
        self._directory += _directory_header(entry)
        self._files += 1
        return header

    def end(self) -> bytes:
        """Return the central directory, which ends the ZIP file."""
        size = len(self._directory)
        offset = self.length
        zip64_end = b""
        if self._files >= _MAX_UINT16 or max(size, offset) >= _MAX_UINT32:
            zip64_end = _zip64_end_record(self._files, size, offset)
        return bytes(self._directory) + zip64_end + _end_record(self._files, size, offset)


def _local_header(entry: _ZipEntry) -> bytes:
    """Return the header that precedes the bytes of a file (4.3.7)."""
    zip64_numbers = _large_sizes(entry)
    extra = _zip64_field(zip64_numbers) + _utc_time_field(entry.at)
    version = _ZIP64_VERSION if zip64_numbers else _BASIC_VERSION
    fields = pack("<4s5H3L2H", b"PK\3\4", version, *_shared_fields(entry), len(extra))
    return fields + entry.name + extra


def _directory_header(entry: _ZipEntry) -> bytes:
    """Return the header of a file in the central directory (4.3.12)."""
    zip64_numbers = _large_sizes(entry)
    if entry.offset >= _MAX_UINT32:
        zip64_numbers.append(entry.offset)
    extra = _zip64_field(zip64_numbers) + _utc_time_field(entry.at)
    version = _ZIP64_VERSION if zip64_numbers else _BASIC_VERSION
    fields = pack(
        "<4s6H3L5H2L",
        b"PK\1\2",
        _ON_UNIX | version,  # made by
        version,  # needed to extract
        *_shared_fields(entry),
        len(extra),
        0,  # the length of the comment
        0,  # the disk number
        0,  # internal attributes
        _READABLE_FILE,
        min(entry.offset, _MAX_UINT32),
    )
    return fields + entry.name + extra


def _shared_fields(entry: _ZipEntry) -> tuple[int, ...]:
    """Return the fields that both headers of a file have."""
    time, date = _dos_time(entry.at)
    size = min(entry.size, _MAX_UINT32)
    # ZIP stores each size twice: compressed and uncompressed.
    return _UTF_8, _STORED, time, date, entry.crc, size, size, len(entry.name)


def _large_sizes(entry: _ZipEntry) -> list[int]:
    """Return both sizes of a file if they need the extra field of ZIP64."""
    return [entry.size, entry.size] if entry.size >= _MAX_UINT32 else []


def _zip64_end_record(files: int, size: int, offset: int) -> bytes:
    """Return the ZIP64 end record (4.3.14) and its locator, for a directory at *offset*."""
    record = pack(
        "<4sQ2H2L4Q",
        b"PK\6\6",
        44,  # the remaining length of this record
        _ON_UNIX | _ZIP64_VERSION,  # made by
        _ZIP64_VERSION,  # needed to extract
        0,  # the number of this disk
        0,  # the disk with the directory
        files,  # on this disk
        files,  # in total
        size,
        offset,
    )
    locator = pack(
        "<4sLQL",
        b"PK\6\7",
        0,  # the disk with the ZIP64 end record
        offset + size,  # where that record begins
        1,  # the number of disks
    )
    return record + locator


def _end_record(files: int, size: int, offset: int) -> bytes:
    """Return the end record (4.3.16) for a directory of *size* bytes at *offset*."""
    return pack(
        "<4s4H2LH",
        b"PK\5\6",
        0,  # the number of this disk
        0,  # the disk with the directory
        min(files, _MAX_UINT16),  # on this disk
        min(files, _MAX_UINT16),  # in total
        min(size, _MAX_UINT32),
        min(offset, _MAX_UINT32),
        0,  # the length of the comment
    )


def _extra_field(header_id: int, data: bytes) -> bytes:
    return pack("<HH", header_id, len(data)) + data


def _zip64_field(numbers: list[int]) -> bytes:
    """Return the extra field with the numbers that do not fit into 32 bits."""
    if not numbers:
        return b""
    return _extra_field(_ZIP64_EXTRA, pack(f"<{len(numbers)}Q", *numbers))


def _utc_time_field(at: datetime) -> bytes:
    """Return Info-ZIP's extra field with the time in UTC, because the DOS time has no zone.

    The field covers the years 1901 to 2106.
    """
    seconds = int(at.replace(tzinfo=at.tzinfo or UTC).timestamp())
    dos_time_suffices = at.tzinfo is None and at >= _FIRST_DOS_TIME
    fits_32_bits = -(2**31) <= seconds <= _MAX_UINT32
    if dos_time_suffices or not fits_32_bits:
        return b""
    return _extra_field(_EXTENDED_TIMESTAMP, pack("<BL", _HAS_MODIFIED_TIME, seconds & _MAX_UINT32))


def _dos_time(at: datetime) -> tuple[int, int]:
    """Pack *at* into the two 16-bit fields of MS-DOS: time (in steps of 2 s) and date."""
    local = at.replace(tzinfo=None)
    at = min(max(local, _FIRST_DOS_TIME), _LAST_DOS_TIME)
    time = at.hour << 11 | at.minute << 5 | at.second // 2
    date = (at.year - 1980) << 9 | at.month << 5 | at.day
    return time, date
