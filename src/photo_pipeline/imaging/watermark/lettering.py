"""Draw a line of text with the fonts of the package.

Each character uses the first font that has it; ``fonts/README.md`` lists their coverage.
"""

import io
import struct
import unicodedata
from bisect import bisect
from functools import lru_cache
from importlib.resources import files
from itertools import groupby
from typing import Final

from PIL import Image, ImageDraw, ImageFont, features
from PIL.ImageFont import FreeTypeFont, Layout

FONTS: Final = ("DejaVuSans.ttf", "DroidSansFallback.ttf")
"""Ordered by preference: alphabets first; Han, kana and Hangul last."""

JOINERS: Final = "\u200c\u200d\u200e\u200f"
"""Joiners and direction marks (Unicode 23.2, 23.3). They are invisible, but Persian needs them."""

REFERENCE_PX: Final = 100  # font size to measure text at, because fonts scale linearly

CACHED_FONTS: Final = 16
"""Two fonts, at the reference size and at those of the cached watermarks."""

_RIGHT_TO_LEFT: Final = frozenset({"R", "AL"})  # UAX #9, table 4
_UNICODE_FULL: Final = struct.pack(">HH", 3, 10)  # platform Windows, all of Unicode (OpenType)
_RANGES: Final = 12  # format of a character map that lists ranges


@lru_cache
def ranges(font_file: str) -> tuple[tuple[int, int], ...]:
    """Return the first and last code point of each range that *font_file* has, in order.

    Source: OpenType 1.9, ``cmap``, format 12.
    """
    data = _data(font_file)
    (count,) = struct.unpack_from(">H", data, 4)
    directory = (struct.unpack_from(">4s4xII", data, 12 + 16 * i) for i in range(count))
    cmap = next(offset for tag, offset, _ in directory if tag == b"cmap")
    (count,) = struct.unpack_from(">H", data, cmap + 2)
    records = (struct.unpack_from(">4sI", data, cmap + 4 + 8 * i) for i in range(count))
    table = cmap + next(offset for encoding, offset in records if encoding == _UNICODE_FULL)
    if struct.unpack_from(">H", data, table)[0] != _RANGES:
        raise ValueError(f"{font_file}: its character map has an unknown format")
    (count,) = struct.unpack_from(">I", data, table + 12)
    return tuple(struct.unpack_from(">II", data, table + 16 + 12 * i) for i in range(count))


def missing_glyphs(text: str) -> str:
    """Return the characters of *text* that no font has."""
    return "".join(c for c in dict.fromkeys(_composed(text)) if not _fonts_with(c))


def needs_shaping(text: str) -> bool:
    """Return whether *text* has letters that join, stack or run from right to left."""
    return any(
        unicodedata.bidirectional(char) in {*_RIGHT_TO_LEFT, "AN"}
        or unicodedata.category(char) in {"Mn", "Mc", "Me"}
        or char in JOINERS
        for char in _composed(text)
    )


def can_shape() -> bool:
    """Return whether letters can be joined, for which Pillow's Raqm needs the library FriBiDi."""
    return features.check_feature("raqm") is True


def fitting_size(text: str, box: tuple[float, float], halo: float) -> float:
    """Return the font size in pixels at which *text*, with a *halo* (em) around it, fills *box*."""
    width, height = letters(text, REFERENCE_PX).size
    return min(
        box[0] / (width / REFERENCE_PX + 2 * halo), box[1] / (height / REFERENCE_PX + 2 * halo)
    )


def letters(text: str, size: float) -> Image.Image:
    """Draw *text* at a font size in pixels, as a mask (L) without empty edges.

    Text without visible characters gives a black mask.
    """
    left, top, right, bottom = _extent(text, size)
    mask = Image.new("L", (max(1, right - left), max(1, bottom - top)))
    draw = ImageDraw.Draw(mask)
    at = 0.0
    for run, font in _runs(text, size):
        draw.text((at - left, -top), run, fill=255, font=font, anchor="ls")
        at += font.getlength(run)
    return mask.crop(mask.getbbox())


def _extent(text: str, size: float) -> tuple[int, int, int, int]:
    """Return left, top, right and bottom of the drawn text, from the origin on the baseline."""
    boxes = []
    at = 0.0
    for run, font in _runs(text, size):
        left, top, right, bottom = font.getbbox(run, anchor="ls")
        boxes.append((at + left, top, at + right, bottom))
        at += font.getlength(run)
    lefts, tops, rights, bottoms = zip(*boxes, strict=True)
    return int(min(lefts)) - 1, int(min(tops)), int(max(rights)) + 1, int(max(bottoms))


def _runs(text: str, size: float) -> list[tuple[str, FreeTypeFont]]:
    """Split *text* into pieces of one font each, from left to right.

    If the first letter is a right-to-left one, the order of the pieces is reversed (UAX #9, P2);
    inside a piece, Raqm orders the letters. Text that needs no shaping is drawn without Raqm, so
    that it looks the same on systems that lack it.
    """
    text = _composed(text)
    engine = Layout.RAQM if needs_shaping(text) else Layout.BASIC
    chosen: list[str] = []
    for char in text:
        covered = _fonts_with(char)
        # Take accents, spaces and joiners from the font of the character before.
        joins = unicodedata.category(char)[0] in "MZ" or char in JOINERS
        chosen.append(chosen[-1] if joins and chosen and chosen[-1] in covered else covered[0])
    paired = groupby(zip(text, chosen, strict=True), key=lambda pair: pair[1])
    runs = [
        ("".join(char for char, _ in pairs), _font(font_file, size, engine))
        for font_file, pairs in paired
    ]
    strong = (unicodedata.bidirectional(char) for char in text)
    first = next((kind for kind in strong if kind in {"L", *_RIGHT_TO_LEFT}), "L")
    return runs if first == "L" else runs[::-1]


def _composed(text: str) -> str:
    """Replace letters with accents by single characters where they exist (UAX #15)."""
    return unicodedata.normalize("NFC", text)


def _fonts_with(char: str) -> list[str]:
    """Return the fonts that have *char*."""
    code = ord(char)
    found = []
    for font_file in FONTS:
        covered = ranges(font_file)
        index = bisect(covered, (code, 0x10FFFF)) - 1
        if index >= 0 and covered[index][0] <= code <= covered[index][1]:
            found.append(font_file)
    return found


@lru_cache(maxsize=CACHED_FONTS)
def _font(font_file: str, size: float, engine: Layout) -> FreeTypeFont:
    return ImageFont.truetype(io.BytesIO(_data(font_file)), size, layout_engine=engine)


@lru_cache
def _data(font_file: str) -> bytes:
    folder = files("photo_pipeline.imaging.watermark").joinpath("fonts")
    return folder.joinpath(font_file).read_bytes()
