"""Work with boxes, stored as rows of left, top, right and bottom."""

from typing import Final

import numpy as np
from numpy.typing import NDArray

Boxes = NDArray[np.float32]

FRACTION_DIGITS: Final = 4
"""This resolves a tenth of a pixel of 1280. Such small models are not more precise."""
COMPARED: Final = 10
"""Boxes to compare for each one to keep. Noise has tens of thousands, which would take long."""
BLOCK: Final = 128  # Boxes to compare with each other at once. Their table fits into the CPU cache.
TINY: Final = np.finfo(np.float32).tiny


def non_max_suppression(boxes: Boxes, scores: Boxes, overlap: float, *, most: int) -> list[int]:
    """Return the rows to keep, best first, by greedy non-maximum suppression.

    Of boxes that overlap by more than *overlap*, only the best is kept; *most* limits their number.
    """
    # Stable, so that equal scores have the same order on every machine.
    order = np.argsort(-scores, kind="stable")[: COMPARED * most]
    kept = order[:0]
    for start in range(0, len(order), BLOCK):
        block = order[start : start + BLOCK]
        covered = overlaps(boxes[kept], boxes[block]) > overlap
        block = block[~covered.any(0)]
        # For each box, the worse ones that it covers.
        covered = np.triu(overlaps(boxes[block], boxes[block]) > overlap, 1)
        is_kept = np.ones(len(block), bool)
        for i in np.flatnonzero(covered.any(1)):
            if is_kept[i]:
                is_kept &= ~covered[i]
        kept = np.concatenate([kept, block[is_kept]])
        if len(kept) >= most:
            break
    return [int(row) for row in kept[:most]]


def overlaps(boxes: Boxes, others: Boxes) -> Boxes:
    """Return intersection over union of each of *boxes* (rows) with each of *others* (columns)."""
    left, top, right, bottom = boxes.T[:, :, None]
    sides = np.ascontiguousarray(others.T)  # NumPy is quick along rows
    width = np.minimum(right, sides[2]) - np.maximum(left, sides[0])
    height = np.minimum(bottom, sides[3]) - np.maximum(top, sides[1])
    common = np.maximum(width, 0) * np.maximum(height, 0)
    area, other = (right - left) * (bottom - top), (sides[2] - sides[0]) * (sides[3] - sides[1])
    iou: Boxes = common / np.maximum(area + other - common, TINY)
    return iou


def as_fractions(box: Boxes, size: tuple[float, float]) -> list[float]:
    """Return left, top, width and height of *box* in fractions of a picture of *size*.

    The part outside of the picture is cut off.
    """
    left, top, right, bottom = np.clip(box / np.tile(np.asarray(size, np.float32), 2), 0, 1)
    return [round(float(v), FRACTION_DIGITS) for v in (left, top, right - left, bottom - top)]
