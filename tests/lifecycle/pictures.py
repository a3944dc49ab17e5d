"""Tiny pictures whose pixels reveal which part of the upload they show."""

import io
import random
from functools import lru_cache
from hashlib import sha256
from itertools import permutations
from typing import NamedTuple

from PIL import ExifTags, Image, ImageChops, ImageDraw

from support.wide_gamut import display_p3

SIDE = 64
BLOCK = 8
SIGN = "SALE"
NOTICE = "Rights-of-file-"
COLOURS = {"R": (170, 90, 90), "G": (70, 150, 70), "B": (100, 100, 200), "Y": (130, 130, 40)}
"""The colours of the quadrants. They are about equally bright."""
LAYOUTS = ["".join(layout) for layout in permutations(COLOURS)]


class File(NamedTuple):
    """An original. Files with consecutive seeds differ in their top and in their left half."""

    seed: int

    @property
    def layout(self) -> str:
        """The colours of the quadrants, in reading order."""
        return LAYOUTS[7 * self.seed % len(LAYOUTS)]

    @property
    def has_sign(self) -> bool:
        """Whether SIGN is written in the bottom right quadrant, which every crop removes."""
        return self.seed > 0 and self.seed % 2 == 1

    @property
    def is_jpeg(self) -> bool:
        """Whether it is a Display P3 JPEG, larger than its rendition and so the source of sizes."""
        return self.seed > 0 and self.seed % 4 == 0

    @property
    def copyright(self) -> str | None:
        """The notice in its EXIF. A PNG has no metadata, like the export of a canvas."""
        return f"{NOTICE}{self.seed:04}" if self.is_jpeg else None

    @property
    def data(self) -> bytes:
        return _make_picture(self.seed, self.layout)

    @property
    def sha256(self) -> str:
        return sha256(self.data).hexdigest()


@lru_cache
def _make_picture(seed: int, layout: str) -> bytes:
    """Return a file. Its blocks vary in brightness, so that it has a perceptual hash of its own."""
    picture, shades = Image.new("RGB", (SIDE, SIDE)), random.Random(seed)  # noqa: S311
    for top in range(0, SIDE, BLOCK):
        for left in range(0, SIDE, BLOCK):
            colour = COLOURS[layout[2 * (2 * top // SIDE) + 2 * left // SIDE]]
            shade = shades.randint(-30, 30)
            box = (left, top, left + BLOCK, top + BLOCK)
            picture.paste(tuple(value + shade for value in colour), box)
    if File(seed).has_sign:
        ImageDraw.Draw(picture).text((47, 48), SIGN, "white", anchor="mm", font_size=11)
    # Without grain it would count as a graphic, which is padded instead of cropped.
    grain = Image.frombytes("L", picture.size, bytes(shades.choices(range(24), k=SIDE * SIDE)))
    picture, file = ImageChops.add(picture, grain.convert("RGB")), io.BytesIO()
    if File(seed).is_jpeg:
        exif = Image.Exif()
        exif[ExifTags.Base.Make] = "Camera"
        exif[ExifTags.Base.Copyright] = File(seed).copyright
        larger = picture.resize((2 * SIDE, 2 * SIDE), Image.Resampling.NEAREST)
        larger.save(file, "JPEG", quality=90, subsampling=0, exif=exif, icc_profile=display_p3())
    else:
        picture.save(file, "PNG")
    return file.getvalue()


@lru_cache(maxsize=1024)
def read_quadrants(data: bytes) -> str:
    """Return the colours of the quadrants: ``RRBB`` for the left half of ``RGBY``."""
    with Image.open(io.BytesIO(data)) as opened:
        means = opened.convert("RGB").resize((2, 2), Image.Resampling.BOX)
    return "".join(_name_colour(means.getpixel((x, y))) for y in (0, 1) for x in (0, 1))


@lru_cache(maxsize=1024)
def read_crop(data: bytes) -> set[tuple[tuple[int, int], str]]:
    """Return the size and the colours of the corners, because a crop has unequal quadrants.

    There are two readings, because resampling mixes the colours of a row between two quadrants.
    """
    with Image.open(io.BytesIO(data)) as opened:
        picture = opened.convert("RGB")
    readings = ([(x, y) for y in rows for x in (0, -1)] for rows in ((0, -1), (3, -4)))
    return {
        (picture.size, "".join(_name_colour(picture.getpixel(xy)) for xy in corners))
        for corners in readings
    }


@lru_cache(maxsize=1024)
def is_grey(data: bytes, region: tuple[float, ...]) -> bool:
    """Return whether the middle of *region* has none of the COLOURS, whose chroma is 80 or more."""
    left, top, width, height = region
    with Image.open(io.BytesIO(data)) as opened:
        middle = int((left + width / 2) * opened.width), int((top + height / 2) * opened.height)
        return abs(_chroma(opened.convert("RGB").getpixel(middle))) < 40


def has_profile(data: bytes) -> bool:
    with Image.open(io.BytesIO(data)) as opened:
        return bool(opened.info.get("icc_profile"))


def _name_colour(pixel: tuple[int, int, int]) -> str:
    """Compare hues only, because shades and watermarks change the brightness."""

    def similarity(name: str) -> float:
        own, other = _chroma(pixel), _chroma(COLOURS[name])
        return (own * other.conjugate()).real / abs(other)

    return max(COLOURS, key=similarity)


def _chroma(pixel: tuple[int, int, int]) -> complex:
    red, green, blue = pixel
    return complex(red - (green + blue) / 2, (green - blue) * 3**0.5 / 2)
