"""Find the fonts for watermarks, and read which characters they have.

Pillow has no font fallback and does not expose a font's character map, so HarfBuzz reads the map.
"""

import hashlib
from base64 import b64decode
from collections.abc import Sequence
from contextlib import suppress
from functools import cache, cached_property, lru_cache
from importlib.resources import files
from pathlib import Path
from typing import Final

import uharfbuzz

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


class Font:
    """A TrueType or OpenType font, or the first font of a collection.

    ``regular_axes`` gives a variable font its regular weight. It is empty if the font has that
    weight by default, or is not variable.
    """

    def __init__(self, data: bytes) -> None:
        self.data = data
        face = uharfbuzz.Face(data)  # never raises: a damaged table counts as missing
        self.code_points = face.unicodes
        if not self.code_points:
            raise ValueError("not a TrueType or OpenType font with Unicode characters")
        self.regular_axes = _regular_axes(face)

    def __contains__(self, char: str) -> bool:
        return ord(char) in self.code_points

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


def _regular_axes(face: uharfbuzz.Face) -> tuple[float, ...]:
    """Return the default of each axis, but the weight nearest to 400; nothing if these are equal.

    Pillow reports only the names of axes, which a font may translate. HarfBuzz has their tags.
    """
    defaults = []
    regular = []
    for axis in face.axis_infos:
        nearest_weight = min(max(REGULAR_WEIGHT, axis.min_value), axis.max_value)
        defaults.append(axis.default_value)
        regular.append(nearest_weight if axis.tag == "wght" else axis.default_value)
    return () if regular == defaults else tuple(regular)
