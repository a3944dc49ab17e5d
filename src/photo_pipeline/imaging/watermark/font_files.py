"""Find the fonts for watermarks, and read which characters they have.

Pillow has no font fallback and does not expose a font's character map. fontTools reads the map, but
also loads every glyph name, which would slow the start of each process.
"""

import hashlib
import struct
from base64 import b64decode
from bisect import bisect
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cache, cached_property, lru_cache
from importlib.resources import files
from pathlib import Path
from typing import Final

BUNDLED_FONTS: Final = ("DejaVuSans.ttf", "DroidSansFallback.ttf")
"""Ordered by preference: alphabets first; Han, kana and Hangul last."""

NOTO_FOLDER: Final = Path("/usr/share/fonts/truetype/noto")  # Debian's fonts-noto-core
NOTO_FAMILIES: Final = (
    "SansArabic", "SansBengali", "SansDevanagari", "SansEthiopic", "SansGujarati", "SansGurmukhi",
    "SansKannada", "SansKhmer", "SansMalayalam", "SansMeeteiMayek", "SansMyanmar", "SansOlChiki",
    "SansOriya", "SansSinhala", "SansTamil", "SansTelugu", "SansThaana", "SansThai", "SerifTibetan",
)  # fmt: skip
"""The scripts in everyday use that the bundled fonts lack, or cover only in part."""

MAX_FONT_BYTES: Final = 10 << 20
"""A preset carries its fonts in base64, and each must fit into a MongoDB document."""
CACHED_PRESET_FONTS: Final = 16
REGULAR_WEIGHT: Final = 400

_UNICODE_MAPS: Final = ((3, 10), (0, 4), (3, 1), (0, 3))
"""Platform and encoding ids of character maps: full Unicode first, then the basic plane only."""
_SEGMENTS, _GROUPS = 4, 12  # formats of character maps

# The structures of a font file. The comments name the fields that are read; "x" skips a byte.
_COLLECTION_HEADER: Final = struct.Struct(">12xI")  # the offset of the first font
_FONT_HEADER: Final = struct.Struct(">4xH6x")  # the number of tables
_TABLE_RECORD: Final = struct.Struct(">4s4xI")  # tag and offset
_TABLE_RECORD_BYTES: Final = 16  # including the table's length, which is not read
_CMAP_HEADER: Final = struct.Struct(">2xH")  # the number of character maps
_MAP_RECORD: Final = struct.Struct(">HHI")  # platform, encoding and offset
_GROUPS_HEADER: Final = struct.Struct(">12xI")  # the number of groups
_GROUP: Final = struct.Struct(">II")  # the first and last code point
_GROUP_BYTES: Final = 12  # including the first glyph, which is not read
_SEGMENTS_HEADER: Final = struct.Struct(">6xH")  # the size of each array in bytes
_SEGMENTS_HEADER_BYTES: Final = 14  # including search hints, which are not read
_FVAR_HEADER: Final = struct.Struct(">4xH2xHH")  # the offset, number and size of the axes
_AXIS: Final = struct.Struct(">4siii")  # tag, minimum, default and maximum
_FIXED_ONE: Final = 1 << 16  # the values of an axis are fixed-point numbers


class Font:
    """A TrueType or OpenType font, or the first font of a collection.

    ``regular_axes`` gives a variable font its regular weight. It is empty if the font has that
    weight by default, or is not variable.
    """

    def __init__(self, data: bytes) -> None:
        self.data = data
        try:
            self.ranges = tuple(_ranges(data))
            self.regular_axes = _regular_axes(data)
        except (struct.error, LookupError):
            raise ValueError("not a TrueType or OpenType font with Unicode characters") from None

    def __contains__(self, char: str) -> bool:
        index = bisect(self.ranges, (ord(char), 0x10FFFF)) - 1  # the last range not after *char*
        if index < 0:
            return False
        _, last = self.ranges[index]
        return ord(char) <= last

    @cached_property
    def sha256(self) -> str:
        return hashlib.sha256(self.data).hexdigest()


def font_stack(preset_fonts: Sequence[str] = ()) -> tuple[Font, ...]:
    """Return all fonts in the order in which they are tried; *preset_fonts* are in base64."""
    return (*map(read_font, preset_fonts), *bundled_fonts(), *system_fonts())


@lru_cache(maxsize=CACHED_PRESET_FONTS)
def read_font(base64: str) -> Font:
    """Read a font of a preset; raise ValueError if it is invalid or too large."""
    data = b64decode(base64, validate=True)
    if len(data) > MAX_FONT_BYTES:
        raise ValueError(f"the font has {len(data)} bytes; the limit is {MAX_FONT_BYTES}")
    return Font(data)


@cache
def bundled_fonts() -> tuple[Font, ...]:
    folder = files("photo_pipeline.imaging.watermark").joinpath("fonts")
    return tuple(Font(folder.joinpath(name).read_bytes()) for name in BUNDLED_FONTS)


@cache
def system_fonts() -> tuple[Font, ...]:
    """Return the installed Noto fonts. The sandbox must call this before it is confined."""
    fonts = []
    for family in NOTO_FAMILIES:
        with suppress(OSError, ValueError):
            path = NOTO_FOLDER / f"Noto{family}-Regular.ttf"
            fonts.append(Font(path.read_bytes()))
    return tuple(fonts)


def _regular_axes(data: bytes) -> tuple[float, ...]:
    """Return the default of each axis, but the weight nearest to 400; nothing if these are equal.

    Pillow reports only the names of axes, which a font may translate. The tags are in ``fvar``.
    """
    fvar_at = _table_offsets(data).get(b"fvar")
    if fvar_at is None:
        return ()
    offset, axis_count, axis_bytes = _FVAR_HEADER.unpack_from(data, fvar_at)
    defaults = []
    regular = []
    for index in range(axis_count):
        tag, *limits = _AXIS.unpack_from(data, fvar_at + offset + index * axis_bytes)
        lowest, default, highest = (value / _FIXED_ONE for value in limits)
        nearest_weight = min(max(REGULAR_WEIGHT, lowest), highest)
        defaults.append(default)
        regular.append(nearest_weight if tag == b"wght" else default)
    return () if regular == defaults else tuple(regular)


def _ranges(data: bytes) -> Iterator[tuple[int, int]]:
    """Return the font's ranges of code points, in order, each as its first and last code point.

    The ranges come from the best Unicode character map in a known format (OpenType 1.9, ``cmap``).
    """
    map_offsets = _character_maps(data)
    for platform_and_encoding in _UNICODE_MAPS:
        map_at = map_offsets.get(platform_and_encoding)
        if map_at is None:
            continue
        (format_,) = struct.unpack_from(">H", data, map_at)
        if format_ == _GROUPS:
            return _group_ranges(data, map_at)
        if format_ == _SEGMENTS:  # a segment may have gaps, so each code point is its own range
            return ((code, code) for code in _segment_codes(data, map_at))
    raise LookupError("no Unicode character map")


def _group_ranges(data: bytes, map_at: int) -> Iterator[tuple[int, int]]:
    """Yield the ranges in the character map of format 12 at the offset *map_at*."""
    (group_count,) = _GROUPS_HEADER.unpack_from(data, map_at)
    groups_at = map_at + _GROUPS_HEADER.size
    for index in range(group_count):
        first, last = _GROUP.unpack_from(data, groups_at + index * _GROUP_BYTES)
        yield first, last


def _table_offsets(data: bytes) -> dict[bytes, int]:
    """Return the offset of each table of the first font in *data*, by tag."""
    font_at = 0
    if data.startswith(b"ttcf"):
        (font_at,) = _COLLECTION_HEADER.unpack_from(data)
    (table_count,) = _FONT_HEADER.unpack_from(data, font_at)
    records_at = font_at + _FONT_HEADER.size
    offsets = (records_at + index * _TABLE_RECORD_BYTES for index in range(table_count))
    return dict(_TABLE_RECORD.unpack_from(data, offset) for offset in offsets)


def _character_maps(data: bytes) -> dict[tuple[int, int], int]:
    """Return the offset of each character map, by platform and encoding."""
    cmap_at = _table_offsets(data)[b"cmap"]
    (map_count,) = _CMAP_HEADER.unpack_from(data, cmap_at)
    maps = {}
    for index in range(map_count):
        record_at = cmap_at + _CMAP_HEADER.size + index * _MAP_RECORD.size
        platform, encoding, offset = _MAP_RECORD.unpack_from(data, record_at)
        maps[platform, encoding] = cmap_at + offset
    return maps


def _segment_codes(data: bytes, map_at: int) -> Iterator[int]:
    """Yield the code points that have a glyph in the character map of format 4 at *map_at*."""
    (array_size,) = _SEGMENTS_HEADER.unpack_from(data, map_at)
    arrays_at = map_at + _SEGMENTS_HEADER_BYTES
    # A segment is a range of code points. It has a 2-byte entry in each of four arrays: endCode
    # (followed by 2 reserved bytes), startCode, idDelta and idRangeOffset.
    for last_at in range(arrays_at, arrays_at + array_size, 2):
        first_at = last_at + array_size + 2
        delta_at = first_at + array_size
        offset_at = delta_at + array_size
        fields_at = (last_at, first_at, delta_at, offset_at)
        last, first, delta, offset = (struct.unpack_from(">H", data, p)[0] for p in fields_at)
        for code in range(first, min(last, 0xFFFE) + 1):
            glyph = code
            if offset:  # the segment has a list of glyphs, this far behind the offset's own entry
                glyph_at = offset_at + offset + 2 * (code - first)
                (glyph,) = struct.unpack_from(">H", data, glyph_at)
            if glyph and (glyph + delta) % 0x10000:  # glyph 0 means "missing"
                yield code
