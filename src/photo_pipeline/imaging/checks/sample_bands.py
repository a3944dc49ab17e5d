"""Choose and downscale the bands of rows in which two pictures are compared."""

import math
from collections.abc import Iterable
from functools import lru_cache
from typing import Final, NamedTuple

from PIL import Image

from photo_pipeline.imaging.modes import as_mode, on_background
from photo_pipeline.imaging.scale import fit

COMPARED_SIDE: Final = 64
"""Longest side at which pictures are compared: an encoder's noise averages out."""
MIN_LARGE_SIDE: Final = 256
"""Pictures with at least this longest side are shrunk to COMPARED_SIDE: by four or more."""
MIN_SHORT_SIDE: Final = 16
"""If the shortest side is below one JPEG chroma block, only the mean colours are compared."""
TINY_REDUCTION: Final = 8
"""Tiny pictures (below MIN_LARGE_SIDE) are shrunk so much that a JPEG block becomes one pixel."""
TINY_BANDS: Final = 3
"""Bands of tiny pictures: at the top edge, in the middle and at the bottom edge."""
TINY_ROWS: Final = 1.5  # Height of such a band, in pixels of the shrunk picture.
MCU: Final = 16
"""Height in pixels of a row of blocks in a 4:2:0 JPEG. A decoder cannot decode fewer rows."""
BAND_HEIGHT: Final = 1 / 256
"""Height of a band as a share of a large photo's height, but at least MCU / 2 pixels."""
REDUCING_GAP: Final = 2.0
"""Pillow first averages whole pixels, down to this multiple of the final size: 3 times faster."""

Box = tuple[float, float, float, float]  # Left, top, right and bottom in pixels.


class Bands(NamedTuple):
    """The bands to compare: their width in pixels after shrinking, and top and bottom of each.

    Top and bottom are shares of the picture's height.
    """

    width: int
    spans: tuple[tuple[float, float], ...]

    def at_least(self, height: float) -> "Bands":
        """Return the same bands, each enlarged to *height* if it is thinner."""
        spans = []
        for top, bottom in self.spans:
            old_height = bottom - top
            new_height = max(height, old_height)
            new_bottom = min(1.0, bottom + (new_height - old_height) / 2)
            new_top = max(0.0, new_bottom - new_height)
            spans.append((new_top, new_bottom))
        return Bands(self.width, tuple(spans))


@lru_cache(maxsize=64)
def choose_bands(size: tuple[int, int], original: tuple[float, float]) -> Bands:
    """Choose the bands by which to compare a picture of *size* with its *original*.

    All large renditions of a photo have the same bands, so that the original is shrunk once.
    They need no band at the top, because a decoding fault continues down to the bottom edge.
    """
    if min(size) < MIN_SHORT_SIDE:
        whole_height = (0.0, 1.0)
        return Bands(width=1, spans=(whole_height,))
    width, height = original
    if max(size) >= MIN_LARGE_SIDE:
        rounded = max(1, round(width)), max(1, round(height))
        columns, _ = fit(rounded, COMPARED_SIDE)
        band_height = min(1.0, max(BAND_HEIGHT, MCU / 2 / height))
        middle = (height // 2 // MCU + 0.5) * MCU / height  # centre of the middle row of blocks
        top = min(max(0.0, middle - band_height / 2), 1 - band_height)
        middle_band = (top, top + band_height)
        bottom_band = (1 - band_height, 1.0)
        return Bands(min(columns, size[0]), (middle_band, bottom_band))
    # A tiny picture gets bands at equal distances, from its top edge to its bottom edge.
    columns, rows = fit(size, max(1, max(size) // TINY_REDUCTION))
    band_height = min(1.0, TINY_ROWS / rows)
    count = min(TINY_BANDS, rows)
    tops = [(1 - band_height) * n / max(1, count - 1) for n in range(count)]
    return Bands(columns, tuple((top, top + band_height) for top in tops))


def averaged(
    image: Image.Image, boxes: Iterable[Box], width: int, background: str, area: Box | None = None
) -> bytes:
    """Shrink each of *boxes* to a row of *width* pixels, and return the rows as RGB.

    Transparent pixels are composited on *background*. The triangle filter reaches beyond the box,
    but not beyond *area*. It smooths regular patterns, which are invisible at this size, so that
    they hardly make two pictures differ.
    """
    if area or image.mode != "RGB" or image.has_transparency_data:
        parts = [_crop(image, box, area or (0, 0, *image.size), background) for box in boxes]
    else:
        parts = [(image, box) for box in boxes]
    size = width, 1
    kernel = Image.Resampling.BILINEAR
    return b"".join([part.resize(size, kernel, box, REDUCING_GAP).tobytes() for part, box in parts])


def _crop(image: Image.Image, box: Box, area: Box, background: str) -> tuple[Image.Image, Box]:
    """Crop *box* with the margin that the filter reads; return the crop, and the box within it."""
    left, top, right, bottom = box
    margin = (bottom - top) / 2
    _, area_top, _, area_bottom = area
    x = math.floor(left)
    y = math.floor(max(area_top, top - margin))
    lowest = min(area_bottom, image.height, bottom + margin)
    part = image.crop((x, y, min(image.width, math.ceil(right)), math.ceil(lowest)))
    if part.has_transparency_data:
        part = as_mode(part, "RGBA")
    part = on_background(part, background)
    return part, (left - x, top - y, min(right - x, part.width), min(bottom - y, part.height))
