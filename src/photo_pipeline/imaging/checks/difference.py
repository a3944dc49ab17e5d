"""Compare two small pictures: by structure (SSIM) and by colour (CIEDE2000).

The pictures have only a few hundred values, so NumPy's call overhead dominates, and the formulas
are written with few calls.
"""

from collections.abc import Sequence
from functools import lru_cache
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.imaging.checks.ciede2000 import CELLS, ciede2000, metric
from photo_pipeline.imaging.cielab import to_lab

Pixels = NDArray[np.float32]
"""Horizontal bands of pictures, each shrunk to one row: (…, band, column, channel), 0 to 255."""

WINDOW: Final = 8
"""Window width. A window is part of one row, because bands are too thin for square windows."""
STEP: Final = 4  # pixels from one window to the next
LUMA: Final = np.array([0.299, 0.587, 0.114], np.float32)  # Rec. ITU-R BT.601
C1: Final = 2 * (0.01 * 255) ** 2  # the stabilising constants of SSIM, doubled for ``_similarity``
C2: Final = 2 * (0.03 * 255) ** 2

MAX_APPROXIMATED: Final = 2.0
"""Mean difference up to which ``metric`` approximates CIEDE2000 well enough."""
_CELL_STRIDES: Final = np.array([CELLS**2, CELLS, 1])
"""Turns the red, green and blue indices of a cell into its index in ``metric()``."""


class Rows(NamedTuple):
    """The same bands of two pictures, each a row of *width* pixels, as RGB."""

    width: int
    one: bytes
    other: bytes


def differences(pairs: Sequence[Rows]) -> list[tuple[float | None, float]]:
    """Return the structural similarity and the colour difference of each of *pairs*.

    The similarity is None for rows of one pixel. Many pairs cost little more than one.
    """
    indices_by_shape: dict[tuple[int, int], list[int]] = {}
    for index, pair in enumerate(pairs):
        shape = pair.width, len(pair.one)
        indices_by_shape.setdefault(shape, []).append(index)
    result_by_index: dict[int, tuple[float | None, float]] = {}
    for indices in indices_by_shape.values():
        results = _batch_differences([pairs[index] for index in indices])
        result_by_index.update(zip(indices, results, strict=True))
    return [result_by_index[index] for index in range(len(pairs))]


def _batch_differences(pairs: Sequence[Rows]) -> list[tuple[float | None, float]]:
    """Return the ``differences`` of *pairs* that have the same width and number of bands."""
    width = pairs[0].width
    data = b"".join([pair.one for pair in pairs] + [pair.other for pair in pairs])
    # The axes are picture of the pair, pair, band, column and channel.
    pixels = np.frombuffer(data, np.uint8).reshape(2, len(pairs), -1, width, 3)
    one, other = pixels.astype(np.float32)
    structures: Sequence[float | None] = ssim(one, other) if width > 1 else [None] * len(pairs)
    return list(zip(structures, colour_difference(one, other), strict=True))


def ssim(one: Pixels, other: Pixels) -> list[float]:
    """Return the mean structural similarity of luma for each picture, 1 for equal.

    Wang, Bovik, Sheikh and Simoncelli, "Image quality assessment: from error visibility to
    structural similarity" (2004), with uniform windows. Computed from the variances of the sum and
    the difference of both pictures, which include the covariance.
    """
    windows = _windows(one.shape[-2])
    x, y = one @ LUMA, other @ LUMA
    lumas = np.array((x + y, x - y))
    squared_means = (lumas @ windows) ** 2
    variances = lumas**2 @ windows - squared_means
    return _means(_similarity(squared_means, C1) * _similarity(variances, C2))


def _similarity(squares: Pixels, constant: float) -> Pixels:
    """Return 2xy / (x² + y²), stabilised by *constant*, from (x + y)² and (x - y)²."""
    total, difference = squares
    return np.asarray((total - difference + constant) / (total + difference + constant))


def colour_difference(one: Pixels, other: Pixels) -> list[float]:
    """Return the mean CIEDE2000 (ISO/CIE 11664-6:2014) for each picture, 0 for equal.

    Compares the mean colours of the windows, because JPEG removes grain. Small differences are
    approximated within 10 %, which takes an eighth of the time.
    """
    means = _windows(one.shape[-2]).T @ np.array((one, other))
    first, second = means
    # ``metric`` has a matrix for each cell of the RGB cube. Use the cell of each pair's mean.
    cells_per_level = CELLS / 256
    cell_rgb = ((first + second) * (cells_per_level / 2)).astype(np.intp)
    matrices = metric()[cell_rgb @ _CELL_STRIDES]
    steps = (first - second)[..., None, :]  # a row vector for each window
    vectors = steps @ matrices
    lengths = np.sqrt(vectors @ vectors.swapaxes(-1, -2))
    approximate = _means(lengths)
    if max(approximate) <= MAX_APPROXIMATED:
        return approximate
    labs = to_lab(np.rint(means).astype(np.uint8).reshape(-1, 3))
    exact = ciede2000(*np.split(labs, 2))
    return _means(exact.reshape(first.shape[:-1]))


def _means(values: NDArray[np.floating]) -> list[float]:
    """Return the mean of each picture over bands and windows."""
    return [sum(row) / len(row) for row in values.reshape(len(values), -1).tolist()]


@lru_cache(maxsize=8)
def _windows(width: int) -> NDArray[np.float32]:
    """Return the weight of each pixel of a row in each window: (pixel, window)."""
    size = min(WINDOW, width)
    starts = np.array(sorted({*range(0, width - size + 1, STEP), width - size}))
    pixels = np.arange(width)[:, None]
    inside = (starts <= pixels) & (pixels < starts + size)
    return np.asarray(inside / size, np.float32)
