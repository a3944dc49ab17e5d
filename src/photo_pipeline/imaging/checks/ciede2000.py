"""CIEDE2000 (ISO/CIE 11664-6:2014): how different two colours look; 1 is hardly visible."""

from functools import cache
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.imaging.cielab import Lab, to_lab

Metric = NDArray[np.float32]

CELLS: Final = 16  # ``metric`` divides each channel of sRGB into this many cells.
PROBE_STEP: Final = 4  # Each cell is measured with two colours that are this many levels apart.


def ciede2000(one: Lab, other: Lab) -> NDArray[np.float64]:
    """Return the difference between each row of CIELAB in *one* and the same row in *other*.

    The symbols follow Sharma, Wu and Dalal, "The CIEDE2000 color-difference formula" (2005).
    """
    l1, a1, b1 = one.T
    l2, a2, b2 = other.T
    mean_chroma = (np.hypot(a1, b1) + np.hypot(a2, b2)) / 2
    a_scale = 1.5 - _chroma_weight(mean_chroma) / 2  # 1 + G
    a1 = a1 * a_scale
    a2 = a2 * a_scale
    c1 = np.hypot(a1, b1)
    c2 = np.hypot(a2, b2)
    h1 = np.arctan2(b1, a1)
    h2 = np.arctan2(b2, a2)
    half_dh = (h2 - h1 + np.pi) % (2 * np.pi) / 2 - np.pi / 2  # half the angle between the hues
    h = h1 + half_dh  # the mean hue; arbitrary for a grey, which is harmless because dh is then 0
    t = (
        1
        - 0.17 * np.cos(h - np.pi / 6)
        + 0.24 * np.cos(2 * h)
        + 0.32 * np.cos(3 * h + np.pi / 30)
        - 0.20 * np.cos(4 * h - 63 * np.pi / 180)
    )
    distance_from_blue = (np.degrees(h) % 360 - 275) / 25
    rotation = -2 * np.sin(np.pi / 3 * np.exp(-(distance_from_blue**2)))
    c = (c1 + c2) / 2
    l_offset_squared = ((l1 + l2) / 2 - 50) ** 2
    dl = (l2 - l1) / (1 + 0.015 * l_offset_squared / np.sqrt(20 + l_offset_squared))
    dc = (c2 - c1) / (1 + 0.045 * c)
    dh = 2 * np.sqrt(c1 * c2) * np.sin(half_dh) / (1 + 0.015 * c * t)
    r_t = rotation * _chroma_weight(c)
    return np.asarray(np.sqrt(dl * dl + dc * dc + dh * (dh + r_t * dc)))


def _chroma_weight(chroma: NDArray[Any]) -> NDArray[Any]:
    seventh = chroma**7
    return np.asarray(np.sqrt(seventh / (seventh + 25.0**7)))


@cache
def metric() -> Metric:
    """Approximate CIEDE2000 for similar colours by a matrix for each cell of sRGB.

    For a small difference d in levels (red, green, blue), the square of CIEDE2000 is about d S dᵀ,
    with a symmetric matrix S. This function returns the Cholesky factor L, where S = L Lᵀ. The
    length of d L is the CIEDE2000, within a few percent. Cells are in red, green, blue order.
    """
    steps = (np.arange(CELLS) + 0.5) * 256 / CELLS
    cells = np.stack(np.meshgrid(steps, steps, steps, indexing="ij"), -1).reshape(-1, 3)

    def squared(*direction: int) -> NDArray[np.float64]:
        """Return each cell's squared CIEDE2000 for a step of one level in this RGB *direction*."""
        half_step = np.array(direction) * PROBE_STEP / 2
        ends = (to_lab((cells + offset).astype(np.uint8)) for offset in (-half_step, half_step))
        return (ciede2000(*ends) / PROBE_STEP) ** 2

    # Steps in one channel give the diagonal of S, and steps in two channels give the other entries.
    red = squared(1, 0, 0)
    green = squared(0, 1, 0)
    blue = squared(0, 0, 1)
    red_green = (squared(1, 1, 0) - red - green) / 2
    red_blue = (squared(1, 0, 1) - red - blue) / 2
    green_blue = (squared(0, 1, 1) - green - blue) / 2
    squares = [[red, red_green, red_blue], [red_green, green, green_blue],
               [red_blue, green_blue, blue]]  # fmt: skip
    return np.linalg.cholesky(np.moveaxis(np.array(squares), -1, 0)).astype(np.float32)
