"""Convert CMYK without a colour profile to sRGB, as a press prints it."""

from functools import lru_cache
from typing import Final

import numpy as np
from PIL import Image, ImageFilter

from photo_pipeline.imaging.cielab import LINEAR, from_lab

FULL_INKS: Final = (
    (((100, 0, 0), (57, -36, -53)), ((52, 78, -3), (20, 27, -49))),
    (((95, -3, 102), (50, -70, 30)), ((51, 73, 50), (17, 8, -8))),
)
"""CIELAB of the eight combinations of full inks, as ``[yellow][magenta][cyan]``: 0 without, 1 with.
Measured with the press profile of libvips 8.14 (``icc_import --input-profile cmyk``)."""
DOT_GAIN: Final = (1.0, 0.86, 0.78, 0.93)
"""Exponents that turn yellow, magenta, cyan and black into coverage: ink spreads on paper."""
BLACK: Final = 33
"""The sRGB level of full black ink. Black point compensation then maps this level to 0."""
STEPS: Final = 17  # grid points per ink in the lookup table


def to_rgb(image: Image.Image) -> Image.Image:
    """Convert a CMYK picture to sRGB.

    Colours between full inks are interpolated in CIELAB. In photographs, they differ from those
    of the press profile by a CIEDE2000 of about 2.
    """
    cmy_table, black_coverage, black_point_curve = _tables()
    printed = image.filter(cmy_table)  # ignores the fourth channel
    printed.paste((BLACK, BLACK, BLACK), mask=image.getchannel("K").point(black_coverage))
    return printed.point(black_point_curve)


@lru_cache(maxsize=1)
def _tables() -> tuple[ImageFilter.Color3DLUT, list[int], list[int]]:
    """Return lookup tables: CMY to sRGB, black ink to coverage, and black point compensation."""
    *colour_gains, black_gain = DOT_GAIN
    coverages = [np.linspace(0, 1, STEPS) ** gain for gain in colour_gains]
    yellow, magenta, cyan = (np.stack([1 - ink, ink]) for ink in coverages)
    # Trilinear interpolation between the eight corners in FULL_INKS. The indices a, b and c choose
    # a corner; y, m and d are the grid points of yellow, magenta and cyan; l is the Lab channel.
    lab_grid = np.einsum("ay,bm,cd,abcl->ymdl", yellow, magenta, cyan, np.array(FULL_INKS))
    rgb_grid = from_lab(lab_grid.reshape(-1, 3)) / 255
    black_coverage = [round(255 * (ink / 255) ** black_gain) for ink in range(256)]
    compensated = np.clip((LINEAR - LINEAR[BLACK]) / (1 - LINEAR[BLACK]), 0, 1)
    srgb_levels = np.interp(compensated, LINEAR, np.arange(256)).round().astype(int)
    black_point_curve = srgb_levels.tolist() * 3  # the same table for red, green and blue
    cmy_table = ImageFilter.Color3DLUT(STEPS, rgb_grid.ravel().tolist(), target_mode="RGB")
    return cmy_table, black_coverage, black_point_curve
