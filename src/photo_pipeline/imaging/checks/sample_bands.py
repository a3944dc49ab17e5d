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

    def at_least(self, height: float) -> Bands:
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
    if max(size) < MIN_LARGE_SIDE:
        return _evenly_spaced_bands(size)

    picture_width, _ = size
    original_width, original_height = original
    rounded_size = max(1, round(original_width)), max(1, round(original_height))
    columns, _ = fit(rounded_size, COMPARED_SIDE)

    # In pixels of the original:
    min_band_px = MCU / 2
    block_rows_above_middle = original_height // 2 // MCU
    centre_px = (block_rows_above_middle + 0.5) * MCU  # the centre of the middle row of blocks

    # In shares of the original's height:
    band_height = min(1.0, max(BAND_HEIGHT, min_band_px / original_height))
    max_top = 1 - band_height
    centred_top = centre_px / original_height - band_height / 2
    top = min(max(0.0, centred_top), max_top)
    middle_band = (top, top + band_height)
    bottom_band = (max_top, 1.0)
    return Bands(min(columns, picture_width), (middle_band, bottom_band))


def _evenly_spaced_bands(size: tuple[int, int]) -> Bands:
    """Return the bands of a tiny picture, from its top edge to its bottom edge."""
    shrunk_side = max(1, max(size) // TINY_REDUCTION)
    columns, rows = fit(size, shrunk_side)
    band_count = min(TINY_BANDS, rows)
    gap_count = max(1, band_count - 1)
    band_height = min(1.0, TINY_ROWS / rows)  # a share of the picture's height
    max_top = 1 - band_height
    tops = [max_top * index / gap_count for index in range(band_count)]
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
    crop_left = math.floor(left)
    crop_top = math.floor(max(area_top, top - margin))
    crop_right = min(image.width, math.ceil(right))
    crop_bottom = math.ceil(min(area_bottom, image.height, bottom + margin))
    part = image.crop((crop_left, crop_top, crop_right, crop_bottom))
    if part.has_transparency_data:
        part = as_mode(part, "RGBA")
    part = on_background(part, background)
    box_in_part = (
        left - crop_left,
        top - crop_top,
        min(right - crop_left, part.width),
        min(bottom - crop_top, part.height),
    )
    return part, box_in_part
