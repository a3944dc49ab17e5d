"""Tiny pictures whose pixels reveal which part of the upload they show."""

import io
import random
from functools import lru_cache

from PIL import Image

SIDE = 64
BLOCK = 8
COLOURS = {"R": (170, 90, 90), "G": (70, 150, 70), "B": (100, 100, 200), "Y": (130, 130, 40)}
"""The quadrants in reading order. They are about equally bright."""


@lru_cache
def make_picture(seed: int) -> bytes:
    """Return a PNG. Its blocks vary in brightness, so that it has a perceptual hash of its own."""
    picture, shades = Image.new("RGB", (SIDE, SIDE)), random.Random(seed)  # noqa: S311
    for top in range(0, SIDE, BLOCK):
        for left in range(0, SIDE, BLOCK):
            colour = list(COLOURS.values())[2 * (2 * top // SIDE) + 2 * left // SIDE]
            shade = shades.randint(-30, 30)
            box = (left, top, left + BLOCK, top + BLOCK)
            picture.paste(tuple(value + shade for value in colour), box)
    file = io.BytesIO()
    picture.save(file, "PNG")
    return file.getvalue()


@lru_cache(maxsize=1024)
def read_quadrants(data: bytes) -> str:
    """Return the colours of the quadrants: ``RGBY`` for an upload, ``RRBB`` for its left half."""
    with Image.open(io.BytesIO(data)) as opened:
        means = opened.convert("RGB").resize((2, 2), Image.Resampling.BOX)
    return "".join(_name_colour(means.getpixel((x, y))) for y in (0, 1) for x in (0, 1))


def _name_colour(pixel: tuple[int, int, int]) -> str:
    """Compare hues only, because shades and watermarks change the brightness."""

    def similarity(name: str) -> float:
        own, other = _chroma(pixel), _chroma(COLOURS[name])
        return (own * other.conjugate()).real / abs(other)

    return max(COLOURS, key=similarity)


def _chroma(pixel: tuple[int, int, int]) -> complex:
    red, green, blue = pixel
    return complex(red - (green + blue) / 2, (green - blue) * 3**0.5 / 2)
