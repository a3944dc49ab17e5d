"""Read the header of a TIFF (TIFF 6.0, section 2, and BigTIFF)."""

import io
import struct
from collections.abc import Container
from typing import IO, Final, Literal, NamedTuple

from PIL import ExifTags, Image, TiffImagePlugin
from PIL.TiffImagePlugin import SUBIFD, TiffImageFile

from photo_pipeline.imaging.containers.file_bytes import FileBytes
from photo_pipeline.imaging.containers.tiff import BIG_TIFF, MAX_PREVIEWS, SUBFILE_TYPE, is_reduced
from photo_pipeline.imaging.decode.pixel_limit import check_pixels
from photo_pipeline.imaging.decode.readers.tiff import DNG_VERSION, open_tiff

KEPT: Final = frozenset(
    {
        *(SUBFILE_TYPE, DNG_VERSION, ExifTags.Base.Orientation, SUBIFD),
        *(TiffImagePlugin.IMAGEWIDTH, TiffImagePlugin.IMAGELENGTH, TiffImagePlugin.COMPRESSION),
        *(TiffImagePlugin.BITSPERSAMPLE, TiffImagePlugin.SAMPLESPERPIXEL),
        *(TiffImagePlugin.SAMPLEFORMAT, TiffImagePlugin.EXTRASAMPLES, TiffImagePlugin.FILLORDER),
        *(TiffImagePlugin.PHOTOMETRIC_INTERPRETATION, TiffImagePlugin.PLANAR_CONFIGURATION),
        *(TiffImagePlugin.X_RESOLUTION, TiffImagePlugin.Y_RESOLUTION),
        *(TiffImagePlugin.RESOLUTION_UNIT, TiffImagePlugin.XMP, TiffImagePlugin.COLORMAP),
    }
)
"""The tags that determine the size, and whether the file can be read. Other tags, such as
Photoshop's layers, can be as large as the file."""
MAX_VALUE_BYTES: Final = 1 << 18
VALUE_BYTES: Final = (0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8, 4, 0, 0, 8, 8, 8)
"""The size of one value in bytes, by type."""
FRACTION: Final = 5
UNSIGNED: Final = {1: "B", 3: "H", 4: "I", FRACTION: "I", 13: "I", 16: "Q", 18: "Q"}
"""The ``struct`` format characters of the unsigned types."""


class TiffEntry(NamedTuple):
    """The values of a tag: their type, their number, their bytes, and their offset in the file."""

    type: int
    length: int
    value: bytes
    at: int = 0


type Tags = dict[int, TiffEntry]  # by tag
_MISSING: Final = TiffEntry(0, 0, b"")


def read_tiff(source: IO[bytes]) -> TiffImageFile:
    """Open the picture of a TIFF without its pixels; raise the errors of ``open_tiff``."""
    directories = Directories(FileBytes(source), KEPT)
    page = directories.main_page()
    try:
        return open_tiff(io.BytesIO(directories.without_pixels(page)))
    except Image.DecompressionBombError, Image.DecompressionBombWarning:
        width, *_ = directories.numbers(page, TiffImagePlugin.IMAGEWIDTH)
        height, *_ = directories.numbers(page, TiffImagePlugin.IMAGELENGTH)
        check_pixels(int(width), int(height), Image.MAX_IMAGE_PIXELS)
        raise


class Directories:
    """Read the directories (IFDs) of a TIFF, or of a BigTIFF, which has 64-bit offsets and counts.

    Only the tags in *kept* are read. ``first`` is the offset of the first directory.
    """

    def __init__(self, data: FileBytes, kept: Container[int]) -> None:
        self._data = data
        self._kept = kept
        self._order: Literal["little", "big"] = "little" if data[:2] == b"II" else "big"
        order_code = "<" if data[:2] == b"II" else ">"
        # The formats of a directory's entry count, and of all other counts and offsets.
        count_code, offset_code = ("Q", "Q") if BIG_TIFF in data[2:4] else ("H", "I")
        self._count_field = struct.Struct(order_code + count_code)
        self._offset_field = struct.Struct(order_code + offset_code)
        # An entry has a tag, a type, the number of values, and the values or their offset.
        self._entry = struct.Struct(f"{order_code}HH{offset_code}{self._offset_field.size}s")
        magic_size = self._offset_field.size  # 4 bytes in a TIFF, 8 in a BigTIFF
        self.first = self._read(self._offset_field, at=magic_size)

    def numbers(self, tags: Tags, tag: int) -> list[float]:
        """Return the values of *tag*, or [] unless they are unsigned integers or fractions."""
        type_, _, value, _ = tags.get(tag, _MISSING)
        if type_ not in UNSIGNED:
            return []
        byte_order = self._offset_field.format[0]
        integers = [n for (n,) in struct.iter_unpack(byte_order + UNSIGNED[type_], value)]
        if type_ == FRACTION:
            fractions = zip(integers[::2], integers[1::2], strict=True)
            return [numerator / (denominator or 1) for numerator, denominator in fractions]
        return integers

    def without_pixels(self, page: Tags) -> bytes:
        """Return a TIFF with only the tags of *page*."""
        magic_size = self._offset_field.size  # the header, up to the offset of the first directory
        return self._data[:magic_size] + self._packed(page)

    def main_page(self) -> Tags:
        """Return the tags of the page that ``open_tiff`` would choose."""
        tags, next_at = self.read(self.first)
        first_tags = tags
        # Skip leading previews, except in a file with SubIFDs. If all are previews, use the first.
        max_skipped = 0 if SUBIFD in first_tags else MAX_PREVIEWS
        for _ in range(max_skipped):
            if not next_at or not self._is_reduced(tags):
                break
            tags, next_at = self.read(next_at)
        return first_tags if self._is_reduced(tags) else tags

    def _read(self, field: struct.Struct, at: int) -> int:
        return int(field.unpack(self._data[at : at + field.size])[0])

    def _is_reduced(self, tags: Tags) -> bool:
        value = tags.get(SUBFILE_TYPE, _MISSING).value
        return is_reduced({SUBFILE_TYPE: int.from_bytes(value, self._order)})

    def read(self, at: int) -> tuple[Tags, int]:
        """Return the tags at offset *at*, and the offset of the next directory or 0."""
        tags: Tags = {}
        data = self._data
        offset_field = self._offset_field
        entry = self._entry
        start = at + self._count_field.size
        end = start + self._read(self._count_field, at) * entry.size
        for entry_at in range(start, end, entry.size):
            tag, type_, value_count, value = entry.unpack(data[entry_at : entry_at + entry.size])
            byte_count = value_count * VALUE_BYTES[type_] if type_ < len(VALUE_BYTES) else 0
            is_wanted = tag in self._kept and tag not in tags  # ignore a tag's repetitions
            if not is_wanted or not 0 < byte_count <= MAX_VALUE_BYTES:
                continue
            value_at = entry_at + entry.size - offset_field.size
            if byte_count > offset_field.size:  # the entry has the offset of the value
                (value_at,) = offset_field.unpack(value)
                value = data[value_at : value_at + byte_count]
            if len(value) >= byte_count:
                tags[tag] = TiffEntry(type_, value_count, value[:byte_count], value_at)
        next_at = int.from_bytes(data[end : end + offset_field.size], self._order)
        return tags, next_at

    def _packed(self, tags: Tags) -> bytes:
        """Return what follows the magic number in a TIFF with one page, which has *tags*."""
        offset_field = self._offset_field
        header_size = 2 * self._offset_field.size
        table = self._count_field.pack(len(tags))
        values = b""
        values_at = header_size + len(table) + len(tags) * self._entry.size + offset_field.size
        for tag, (type_, value_count, value, _) in tags.items():
            offset_or_value = value
            if len(value) > offset_field.size:
                offset_or_value = offset_field.pack(values_at + len(values))
                values += value
            table += self._entry.pack(tag, type_, value_count, offset_or_value)
        no_next_directory = bytes(offset_field.size)
        return offset_field.pack(header_size) + table + no_next_directory + values
