"""Work with boxes, stored as rows of left, top, right and bottom."""

from typing import Final

import numpy as np
from numpy.typing import NDArray

Boxes = NDArray[np.float32]

FRACTION_DIGITS: Final = 4
"""Four digits resolve a tenth of a pixel at 1280 pixels. The models are not more precise."""
MAX_CANDIDATES_PER_RESULT: Final = 10
"""A noisy picture yields tens of thousands of boxes, which would take too long to compare."""
BLOCK_SIZE: Final = 128  # boxes to compare at once, so that their overlaps fit into the CPU cache
MIN_DIVISOR: Final = np.finfo(np.float32).tiny


def non_max_suppression(boxes: Boxes, scores: Boxes, overlap: float, *, most: int) -> list[int]:
    """Return the rows to keep, best first, by greedy non-maximum suppression.

    If two boxes overlap by more than *overlap*, the worse is dropped. *most* limits the result.
    """
    # Stable, so that equal scores have the same order on every machine.
    ranked_rows = np.argsort(-scores, kind="stable")[: MAX_CANDIDATES_PER_RESULT * most]
    kept_rows = ranked_rows[:0]  # empty, with the same dtype
    for start in range(0, len(ranked_rows), BLOCK_SIZE):
        block = ranked_rows[start : start + BLOCK_SIZE]
        covered_by_kept = (overlaps(boxes[kept_rows], boxes[block]) > overlap).any(0)
        block = block[~covered_by_kept]
        # covers[i, j] says whether box i of the block covers the worse box j.
        covers = np.triu(overlaps(boxes[block], boxes[block]) > overlap, 1)
        survives = np.ones(len(block), bool)
        for i in np.flatnonzero(covers.any(1)):
            if survives[i]:
                survives &= ~covers[i]
        kept_rows = np.concatenate([kept_rows, block[survives]])
        if len(kept_rows) >= most:
            break
    return [int(row) for row in kept_rows[:most]]


def overlaps(boxes: Boxes, others: Boxes) -> Boxes:
    """Return intersection over union of each of *boxes* (rows) with each of *others* (columns)."""
    left, top, right, bottom = boxes.T[:, :, None]  # as columns, to broadcast over *others*
    left2, top2, right2, bottom2 = np.ascontiguousarray(others.T)  # contiguous rows are faster
    width = np.minimum(right, right2) - np.maximum(left, left2)
    height = np.minimum(bottom, bottom2) - np.maximum(top, top2)
    common = np.maximum(width, 0) * np.maximum(height, 0)
    area = (right - left) * (bottom - top)
    area2 = (right2 - left2) * (bottom2 - top2)
    iou: Boxes = common / np.maximum(area + area2 - common, MIN_DIVISOR)
    return iou


def as_fractions(box: Boxes, size: tuple[float, float]) -> list[float]:
    """Clip *box* to a picture of *size*, and return left, top, width and height as fractions."""
    left, top, right, bottom = np.clip(box / np.tile(np.asarray(size, np.float32), 2), 0, 1)
    return [round(float(v), FRACTION_DIGITS) for v in (left, top, right - left, bottom - top)]
