"""Compute the similarity of two pictures: SSIM and PSNR."""

import math
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray
from PIL import Image

SIGMA: Final = 1.5
REACH: Final = 5  # pixels on each side: a window of 11 x 11
LUMA: Final = (0.299, 0.587, 0.114)  # Rec. ITU-R BT.601
C1: Final = (0.01 * 255) ** 2
C2: Final = (0.03 * 255) ** 2
EQUAL: Final = 100.0  # decibels of equal pictures, because JSON has no infinity

Numbers = NDArray[np.float64]

_WINDOW: Final = np.exp(-(np.arange(-REACH, REACH + 1) ** 2) / (2 * SIGMA**2))


def ssim(one: Image.Image, other: Image.Image) -> float:
    """Return the mean structural similarity of the lumas of two RGB pictures of one size.

    Wang, Bovik, Sheikh and Simoncelli, "Image quality assessment: from error visibility to
    structural similarity" (2004): Gaussian windows of 11 x 11 pixels around each pixel, at full
    size. Pixels too near the border are left out.
    """
    x, y = (_numbers(image) @ np.array(LUMA) for image in (one, other))
    mean_x, mean_y = _windowed(x), _windowed(y)
    variances = _windowed(x * x + y * y) - mean_x**2 - mean_y**2
    covariance = _windowed(x * y) - mean_x * mean_y
    similar = ((2 * mean_x * mean_y + C1) * (2 * covariance + C2)) / (
        (mean_x**2 + mean_y**2 + C1) * (variances + C2)
    )
    return float(similar.mean())


def psnr(one: Image.Image, other: Image.Image) -> float:
    """Return the peak signal-to-noise ratio of two RGB pictures in decibels, at most 100."""
    error = float(((_numbers(one) - _numbers(other)) ** 2).mean())
    return min(EQUAL, 10 * math.log10(255**2 / error)) if error else EQUAL


def _numbers(image: Image.Image) -> Numbers:
    return np.asarray(image.convert("RGB"), np.float64)


def _windowed(values: Numbers) -> Numbers:
    """Return the weighted mean of the window around each pixel whose window is complete."""
    weights: Any = _WINDOW / _WINDOW.sum()
    for _ in range(2):  # rows, then columns
        count = len(values) - 2 * REACH
        values = sum(weight * values[n : n + count] for n, weight in enumerate(weights)).T
    return values
