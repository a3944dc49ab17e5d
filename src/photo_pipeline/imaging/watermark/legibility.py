"""Measure the contrast between a watermark and what surrounds it."""

from dataclasses import dataclass
from math import sqrt
from typing import Final

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from photo_pipeline.imaging.cielab import LINEAR
from photo_pipeline.imaging.modes import on_background

FLARE: Final = 0.05
"""Added to both luminances by WCAG, for the light that a screen always reflects."""
MIDDLE: Final = sqrt((1 + FLARE) * FLARE) - FLARE
"""The luminance, 0.179, with equal contrast to black and white; also about the middle of L*."""
LEGIBLE_SHARE: Final = 0.8
"""A watermark's contrast is the ratio that this share of its pixels reach. Letters are still
legible if one pixel in five is lost."""
TEXTURE_PENALTY: Final = 1.0
"""The surroundings' mean luminance is moved this many standard deviations towards the watermark's,
because texture hides a watermark just as lower contrast does."""
MAX_MEASURED: Final = 16_384
"""About this many pixels of a watermark and its surroundings are measured, in half a millisecond.
Larger watermarks are sampled with an odd step: an even step could miss half of a fine pattern."""
REDUCTION: Final = 4  # by how much to reduce a picture before taking its mean
MIN_CORE_ALPHA: Final = 192  # lowest alpha of the watermark's pixels
MAX_CLEAR_ALPHA: Final = 16  # highest alpha of the surroundings' pixels
MIN_HALO_ALPHA: Final = 128  # lowest alpha of the halo's pixels
PAGE_COLOUR: Final = "white"  # shown through transparent pixels, as on most pages

_SCALE: Final = 1 << 16  # luminances are integers, so that sums are the same on every CPU
WEIGHTS: Final = (0.2126, 0.7152, 0.0722)  # ITU-R BT.709

Ints = NDArray[np.int64]

_TABLES: Final[Ints] = np.rint(np.outer(WEIGHTS, LINEAR) * _SCALE).astype(np.int64)


@dataclass(frozen=True, slots=True, eq=False)
class Zones:
    """The indices of a watermark's solid pixels (core) and surrounding pixels (clear).

    Contrast is measured in the cells of a grid. ``*_cells`` has the cell number of each pixel.
    """

    core: Ints
    core_cells: Ints
    clear: Ints
    clear_cells: Ints
    clear_counts: Ints


def zones(mask: Image.Image, halo: Image.Image, reach: int) -> Zones:
    """Prepare the measurement of a watermark with the alpha *mask* (L).

    The mask is divided into square cells of 2 * *reach* + 1 pixels a side. The surroundings are
    the transparent pixels inside *halo* (L), the mask of the watermark's outline. Cells that lack
    either watermark or surroundings are ignored.
    """
    alpha = np.asarray(mask)
    # Find the row and column of each pixel's cell, and number the cells row by row.
    rows, columns = np.indices(alpha.shape) // (2 * reach + 1)
    cells = (rows * (columns.max() + 1) + columns).ravel()
    solid = alpha.ravel() >= MIN_CORE_ALPHA
    surrounding = (alpha.ravel() <= MAX_CLEAR_ALPHA) & (np.asarray(halo).ravel() >= MIN_HALO_ALPHA)
    is_usable = np.bincount(cells, solid) * np.bincount(cells, surrounding) > 0
    core = np.flatnonzero(solid & is_usable[cells])
    clear = np.flatnonzero(surrounding & is_usable[cells])
    # Sample a large watermark with an odd step: see MAX_MEASURED.
    step = 2 * ((core.size + clear.size) // MAX_MEASURED) + 1
    core = core[::step]
    clear = clear[::step]
    counts = np.maximum(1, np.bincount(cells[clear], minlength=is_usable.size))
    return Zones(core, cells[core], clear, cells[clear], counts)


def luminance(pixels: NDArray[np.uint8]) -> Ints:
    """Return the relative luminance (WCAG 2.2) of RGB *pixels*, times 65536."""
    red, green, blue = (_TABLES[channel][pixels[..., channel]] for channel in range(3))
    return np.asarray(red + green + blue)


def mean_luminance(picture: Image.Image) -> float:
    values = luminance(np.asarray(on_background(picture, PAGE_COLOUR).reduce(REDUCTION)))
    return int(values.sum()) / values.size / _SCALE


def contrasts(marked: Image.Image, where: Zones) -> NDArray[np.float64]:
    """Return the contrast ratio, 1 to 21, of each watermark pixel to its surroundings.

    *marked* is the finished picture inside the watermark's box. The ratio is that of WCAG 2.2, from
    relative luminances: (lighter + 0.05) / (darker + 0.05). The surroundings are the cell's mean,
    moved towards the watermark by ``TEXTURE_PENALTY`` standard deviations, but not past it.
    """
    pixels = np.asarray(on_background(marked, PAGE_COLOUR)).reshape(-1, 3)
    core = luminance(pixels.take(where.core, 0)).astype(np.float64)
    clear = luminance(pixels.take(where.clear, 0)).astype(np.float64)
    cell_count = where.clear_counts.size
    # These sums are integers below 2**53, so floats store them exactly on every CPU.
    mean = np.bincount(where.clear_cells, clear, cell_count) / where.clear_counts
    mean_square = np.bincount(where.clear_cells, clear * clear, cell_count) / where.clear_counts
    cell_spread = TEXTURE_PENALTY * np.sqrt(np.maximum(0, mean_square - mean * mean))
    # From here on, each array has one value for each pixel of the watermark.
    background = mean[where.core_cells]
    spread = cell_spread[where.core_cells]
    raised = np.minimum(background + spread, core)
    lowered = np.maximum(background - spread, core)
    surroundings = np.where(core > background, raised, lowered)
    flare = FLARE * _SCALE
    lighter = np.maximum(core, surroundings)
    darker = np.minimum(core, surroundings)
    return np.asarray((lighter + flare) / (darker + flare))


def effective_contrast(ratios: NDArray[np.float64]) -> float:
    """Return the ratio that ``LEGIBLE_SHARE`` of *ratios* reach, or 1 if there are none."""
    if not ratios.size:
        return 1.0
    index = int((1 - LEGIBLE_SHARE) * (ratios.size - 1))
    return float(np.partition(ratios, index)[index])
