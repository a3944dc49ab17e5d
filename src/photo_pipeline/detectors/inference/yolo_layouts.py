"""Input and output formats of object detectors of the YOLO family.

``recognise_layout`` identifies the format by the shapes of the outputs, and has a table of them.

These models divide the picture into several grids, and propose boxes for each *cell*. A grid's
*stride* is the side of its cells in pixels.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from math import ceil
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.detectors.inference.bounding_boxes import Boxes
from photo_pipeline.detectors.inference.session import Array

BLACK, GREY = 0, 114  # padding of the square input, as in training
MEAN: Final = np.array([103.53, 116.28, 123.675], np.float32)
STD: Final = np.array([57.375, 57.12, 58.395], np.float32)
"""NanoDet normalises blue, green and red with these."""
STRIDES: Final = (8, 16, 32)
MORE_STRIDES: Final = (8, 16, 32, 64)
ANCHORS: Final = 3  # YOLOv5 and v7 have this many boxes per cell.
MAX_END_TO_END: Final = 1000
"""Maximum rows of a model with built-in non-maximum suppression; 100 to 300 are usual."""
MAX_FRACTION: Final = 2.0
"""Coordinates up to this value are fractions of the picture, and larger ones are pixels. It is
above 1 because a box may reach beyond the edge."""
MAX_LOGARITHM: Final = 20.0
"""Sizes below this are logarithms, which some exports of YOLOX return; others return pixels."""
BOX_VALUES: Final = 4  # In YOLOv5 and YOLOX, a fifth value follows: the objectness.

type Shapes = Sequence[tuple[int, ...]]


class Objects(NamedTuple):
    """Boxes in pixels of the square input, with the score and class number of each."""

    boxes: Boxes
    scores: Array
    classes: NDArray[np.int64]


@dataclass(frozen=True, slots=True, kw_only=True)
class Layout:
    """The format of one family.

    ``feed`` prepares the pixels, and ``decode(outputs, side, classes)`` returns the objects.
    """

    name: str
    padding: int
    feed: Callable[[Array], Array]
    decode: Callable[[Sequence[Array], int, int], Objects]


def recognise_layout(  # noqa: PLR0911  # a table
    shapes: Shapes, classes: int, side: int
) -> Layout | None:
    """Identify a layout by the *shapes* of its outputs for an input of *side* x *side* pixels.

    ========  =====================================================  =========================
    layout    output shapes, for C classes and R distance bins       input pixels
    ========  =====================================================  =========================
    nanodet   strides 8, 16, 32: [1, cells, C] and [1, cells, 4 R]   BGR, mean and deviation
    nanodet+  [1, cells of strides 8 to 64, C + 4 R]                 BGR, mean and deviation
    yolov8    [1, 4 + C, N] (v8, v9, 11)                             RGB, 0 to 1
    yolov10   [1, K, 6], K at most 1000 (v10, 26, "end to end")      RGB, 0 to 1
    yolox     [1, cells of strides 8 to 32, 5 + C]                   BGR, 0 to 255
    yolov5    [1, 3 * cells of strides 8 to 32 or 64, 5 + C] (v7)    RGB, 0 to 1
    ========  =====================================================  =========================
    """
    cells_to_32 = len(_cells(side, STRIDES))
    cells_to_64 = len(_cells(side, MORE_STRIDES))
    if len(shapes) == 2 * len(STRIDES) and all(len(shape) == 3 for shape in shapes):  # noqa: PLR2004  # batch, row, number
        return NANODET if _is_nanodet(shapes, classes, side) else None
    yolov5_rows = {ANCHORS * cells_to_32, ANCHORS * cells_to_64}
    match tuple(shapes[0]) if shapes else ():
        case (1, rows, width) if width == 5 + classes and rows == cells_to_32:
            return YOLOX
        case (1, rows, width) if width == 5 + classes and rows in yolov5_rows:
            return YOLOV5
        case (1, rows, width) if rows == BOX_VALUES + classes and width > rows:
            return YOLOV8
        case (1, rows, 6) if rows <= MAX_END_TO_END:
            return YOLOV10
        case (1, rows, width) if rows == cells_to_64 and _is_distances(width - classes):
            return NANODET_PLUS
    return None


def _is_distances(width: int) -> bool:
    """Return whether *width* fits a distribution of at least two bins for each side of a box."""
    return width > BOX_VALUES and width % BOX_VALUES == 0


def _is_nanodet(shapes: Shapes, classes: int, side: int) -> bool:
    """Return whether each stride has one output of class scores and one of distances."""
    actual_shapes = sorted((rows, width) for _, rows, width in shapes)
    cell_counts = [len(_cells(side, (stride,))) for stride in STRIDES]
    other_widths = {width for _, width in actual_shapes} - {classes}
    distances_width = other_widths.pop() if len(other_widths) == 1 else 0
    expected_shapes = sorted(
        (count, width) for count in cell_counts for width in (classes, distances_width)
    )
    return _is_distances(distances_width) and actual_shapes == expected_shapes


def _cells(side: int, strides: Sequence[int]) -> Array:
    """Return column, row and stride of every cell."""
    cells = []
    for stride in strides:
        count = ceil(side / stride)
        rows, columns = np.mgrid[:count, :count]
        cells.append(np.stack([columns.ravel(), rows.ravel(), np.full(count * count, stride)], 1))
    return np.concatenate(cells).astype(np.float32)


def _best(boxes: Array, scores: Array) -> Objects:
    """Give each box its best class. *scores* has a row per box and a column per class."""
    return Objects(boxes, scores.max(1), scores.argmax(1).astype(np.int64))


def _from_centres(boxes: Array, side: int) -> Boxes:
    """Convert centres and sizes to corners; some exports return them in fractions."""
    if len(boxes) and boxes.max() <= MAX_FRACTION:
        boxes = boxes * np.float32(side)
    half = boxes[:, 2:4] / 2
    return np.concatenate([boxes[:, :2] - half, boxes[:, :2] + half], 1)


def _yolov8(outputs: Sequence[Array], side: int, _: int) -> Objects:
    rows = outputs[0][0].T
    return _best(_from_centres(rows[:, :BOX_VALUES], side), rows[:, BOX_VALUES:])


def _yolov5(outputs: Sequence[Array], side: int, _: int) -> Objects:
    rows = outputs[0][0]
    objectness = rows[:, 4:5]
    class_scores = rows[:, 5:]
    return _best(_from_centres(rows[:, :BOX_VALUES], side), class_scores * objectness)


def _yolox(outputs: Sequence[Array], side: int, _: int) -> Objects:
    rows = outputs[0][0]
    centres = rows[:, :2]
    sizes = rows[:, 2:4]
    objectness = rows[:, 4:5]
    class_scores = rows[:, 5:]
    if np.abs(sizes).max() < MAX_LOGARITHM:
        cells = _cells(side, STRIDES)
        strides = cells[:, 2:]
        centres = (centres + cells[:, :2]) * strides
        sizes = np.exp(sizes) * strides
    boxes = np.concatenate([centres - sizes / 2, centres + sizes / 2], 1)
    return _best(boxes, class_scores * objectness)


def _yolov10(outputs: Sequence[Array], side: int, classes: int) -> Objects:
    rows = outputs[0][0]
    boxes = rows[:, :BOX_VALUES]
    scores = rows[:, 4]
    class_numbers = np.rint(rows[:, 5]).astype(np.int64)
    if len(boxes) and boxes.max() <= MAX_FRACTION:
        boxes = boxes * np.float32(side)
    # A row without an object may have the class number -1.
    has_class = (class_numbers >= 0) & (class_numbers < classes)
    return Objects(boxes[has_class], scores[has_class], class_numbers[has_class])


def _nanodet(outputs: Sequence[Array], side: int, classes: int) -> Objects:
    # Each output is 1 x cells x values. The outputs with one value per class are the scores.
    ordered = sorted(outputs, key=lambda output: -output.shape[1])  # the finest grid first
    scores = np.concatenate([output[0] for output in ordered if output.shape[2] == classes])
    distances = np.concatenate([output[0] for output in ordered if output.shape[2] != classes])
    cells = _cells(side, STRIDES)
    positions = cells[:, :2]
    strides = cells[:, 2:]
    centres = (positions + 0.5) * strides
    return _best(_from_distances(centres, distances, cells), scores)


def _nanodet_plus(outputs: Sequence[Array], side: int, classes: int) -> Objects:
    rows = outputs[0][0]
    cells = _cells(side, MORE_STRIDES)
    positions = cells[:, :2]
    strides = cells[:, 2:]
    distances = rows[:, classes:]
    boxes = _from_distances(positions * strides, distances, cells)
    return _best(boxes, rows[:, :classes])


def _from_distances(centres: Array, distances: Array, cells: Array) -> Boxes:
    """Convert distributions of the distance to each side to boxes (Li et al. 2020)."""
    bins = distances.reshape(len(distances), BOX_VALUES, -1)
    # A softmax gives each bin a weight. The distance in cells is the weighted mean bin number.
    weights = np.exp(bins - bins.max(2, keepdims=True))
    weights /= weights.sum(2, keepdims=True)
    bin_numbers = np.arange(bins.shape[-1], dtype=np.float32)
    strides = cells[:, 2:]
    sides = (weights * bin_numbers).sum(2) * strides
    return np.concatenate([centres - sides[:, :2], centres + sides[:, 2:]], 1)


def _normalised(pixels: Array) -> Array:
    return (pixels[..., ::-1] - MEAN) / STD


def _unit_range(pixels: Array) -> Array:
    return pixels / np.float32(255)


NANODET: Final = Layout(name="nanodet", padding=BLACK, feed=_normalised, decode=_nanodet)
NANODET_PLUS: Final = Layout(name="nanodet+", padding=BLACK, feed=_normalised, decode=_nanodet_plus)
YOLOV5: Final = Layout(name="yolov5", padding=GREY, feed=_unit_range, decode=_yolov5)
YOLOV8: Final = Layout(name="yolov8", padding=GREY, feed=_unit_range, decode=_yolov8)
YOLOV10: Final = Layout(name="yolov10", padding=GREY, feed=_unit_range, decode=_yolov10)
YOLOX: Final = Layout(name="yolox", padding=GREY, feed=lambda rgb: rgb[..., ::-1], decode=_yolox)
