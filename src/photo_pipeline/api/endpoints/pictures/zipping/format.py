"""Write the records of a ZIP file without compression, from each file's size and checksum alone.

The caller sends each file's bytes after its header. That header has the size and the checksum,
because macOS looks for them there.

``ZipFile.open`` computes each checksum from the file's bytes, and takes no stored one. A download
link would then have to read all files to send its last bytes, the central directory. So this module
fills in each ``ZipInfo`` itself, and uses its ``FileHeader`` and ``ZipFile.filelist``. Python's
manual describes neither, so ``test_zip_format.py`` checks the records with ``unzip``.
"""

from datetime import UTC, datetime
from io import BytesIO, UnsupportedOperation
from struct import pack
from typing import Final, override
from zipfile import ZipFile, ZipInfo

_UTF_8: Final = 1 << 11  # without this flag, some versions of Python prefer code page 437
_READABLE_FILE: Final = 0o100644 << 16  # the Unix mode, in the high half of the external attributes
_EXTENDED_TIMESTAMP: Final = 0x5455
_HAS_MODIFIED_TIME: Final = 1
_MAX_UINT32: Final = 0xFFFFFFFF
_FIRST_DOS_TIME: Final = datetime.fromisoformat("1980-01-01T00:00:00")
_LAST_DOS_TIME: Final = datetime.fromisoformat("2107-12-31T23:59:58")


class ZipWriter:
    """The state of a ZIP file: its length and its files."""

    def __init__(self) -> None:
        self.length = 0  # without the central directory
        self._files: list[ZipInfo] = []

    def begin(self, name: str, at: datetime, *, size: int, crc: int) -> bytes:
        """Return the local header for the *size* bytes of a file, which must follow."""
        dos_time = min(max(at.replace(tzinfo=None), _FIRST_DOS_TIME), _LAST_DOS_TIME)
        file = ZipInfo(name, dos_time.timetuple()[:6])
        file.file_size = file.compress_size = size
        file.CRC = crc
        file.header_offset = self.length
        file.flag_bits = _UTF_8
        file.external_attr = _READABLE_FILE
        file.extra = _utc_time_field(at)
        header = file.FileHeader()
        self.length += len(header) + size
        self._files.append(file)
        return header

    def end(self) -> bytes:
        """Return the central directory, which ends the ZIP file."""
        tail = _FileTail(start=self.length)
        with ZipFile(tail, "w") as archive:
            archive.filelist.extend(self._files)
        return tail.getvalue()


class _FileTail(BytesIO):
    """The part of a file from the offset *start* on. Positions count from the file's beginning."""

    def __init__(self, start: int) -> None:
        super().__init__()
        self._start = start

    @override
    def tell(self) -> int:
        return self._start + super().tell()

    @override
    def seek(self, _offset: int, _whence: int = 0, /) -> int:
        raise UnsupportedOperation("seek")  # ZipFile then only appends


def _utc_time_field(at: datetime) -> bytes:
    """Return Info-ZIP's extra field with the time in UTC, because the DOS time has no zone.

    The field covers the years 1970 to 2106. libarchive would read a negative time as a late one.
    """
    seconds = int(at.replace(tzinfo=at.tzinfo or UTC).timestamp())
    dos_time_suffices = at.tzinfo is None and at >= _FIRST_DOS_TIME
    fits_32_bits = 0 <= seconds <= _MAX_UINT32
    if dos_time_suffices or not fits_32_bits:
        return b""
    data = pack("<BL", _HAS_MODIFIED_TIME, seconds)
    return pack("<HH", _EXTENDED_TIMESTAMP, len(data)) + data
