"""Turn the OCR model's map of text probabilities into a rotated rectangle for each line.

PaddleOCR does this with OpenCV and two geometry libraries, which would add 170 MB.
"""

from collections import defaultdict
from collections.abc import Iterator
from typing import Final

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.detectors.inference.session import Array

type Corners = NDArray[np.float64]
"""The x and y of a line's top left, bottom left, bottom right and top right corner."""
_Run = tuple[int, int, int]  # adjacent pixels in a row: y, the first x, and the x after the last

MIN_PIXEL_SCORE: Final = 0.25
MIN_REGION_SCORE: Final = 0.5
MIN_SIDE: Final = 2  # pixels
MARGIN_FACTOR: Final = 1.6
"""The model marks only the core of a line. The margin is this multiple of area / perimeter."""

_ANGLES: Final = np.radians(np.arange(-45, 45, 0.5))
_ROTATIONS: Final = np.array([[[np.cos(a), np.sin(a)], [-np.sin(a), np.cos(a)]] for a in _ANGLES])


def line_corners(scores: Array) -> Iterator[Corners]:
    """Yield the lines in the map *scores*, the largest first."""
    regions = _connected_regions(scores > MIN_PIXEL_SCORE)
    regions.sort(key=lambda runs: sum(end - start for _, start, end in runs), reverse=True)
    for runs in regions:
        score = np.concatenate([scores[y, start:end] for y, start, end in runs]).mean()
        if score < MIN_REGION_SCORE:
            continue
        if (corners := _rectangle(runs)) is not None:
            yield corners


def _connected_regions(mask: NDArray[np.bool_]) -> list[list[_Run]]:
    """Group the runs of *mask* that touch each other, by union-find."""
    # Find where the mask changes within a row. These places alternate: a run starts, the run ends.
    ys, xs = np.nonzero(np.diff(mask, axis=1, prepend=False, append=False))
    rows = ys[::2].tolist()
    starts = xs[::2].tolist()
    ends = xs[1::2].tolist()
    runs = list(zip(rows, starts, ends, strict=True))
    parents = list(range(len(runs)))

    def root(index: int) -> int:
        while parents[index] != index:
            parents[index] = parents[parents[index]]
            index = parents[index]
        return index

    # Each pixel gets the index of its run, or -1. An extra row at the top shifts all rows down, so
    # labels[y] is the row above y, even for y = 0.
    labels = np.full((len(mask) + 1, mask.shape[1]), -1, np.int32)
    for index, (y, start, end) in enumerate(runs):
        labels[y + 1, start:end] = index
        touching = labels[y, max(0, start - 1) : end + 1]
        for above in set(touching.tolist()) - {-1}:
            parents[root(above)] = root(index)
    regions = defaultdict(list)
    for index, run in enumerate(runs):
        regions[root(index)].append(run)
    return list(regions.values())


def _rectangle(runs: list[_Run]) -> Corners | None:
    """Return the smallest rectangle around *runs* with its margin, or None for a speck."""
    # Take the centres of the first and the last pixel of each run. Rotate these points by every
    # angle, and choose the angle at which their bounding box has the smallest area.
    ends = np.array([(x, y) for y, start, end in runs for x in (start, end - 1)]) + 0.5
    rotated = _ROTATIONS @ ends.T  # the axes are angle, coordinate (x or y) and point
    lows = rotated.min(axis=2)
    highs = rotated.max(axis=2)
    best_angle = (highs - lows).prod(axis=1).argmin()
    width, height = highs[best_angle] - lows[best_angle]
    if min(width, height) < MIN_SIDE:
        return None
    perimeter = 2 * (width + height)
    # Add 0.5 for the distance from a pixel's centre to its edge.
    margin = MARGIN_FACTOR * width * height / perimeter + 0.5
    left, top = lows[best_angle] - margin
    right, bottom = highs[best_angle] + margin
    upright = np.array([(left, top), (left, bottom), (right, bottom), (right, top)])
    corners: Corners = upright @ _ROTATIONS[best_angle]  # rotate back
    return corners
