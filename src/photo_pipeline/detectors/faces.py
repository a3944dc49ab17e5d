"""Find faces with YuNet.

Wu, Peng and Yu, "YuNet: a tiny millisecond-level face detector" (2023). The network proposes a box,
a score and five landmarks for each cell of three grids.

A long picture is split into overlapping *pieces*. Each piece is scanned at several scales, called
*levels*: level 0 is the largest, and each further level is half as wide.
"""

from contextlib import suppress
from functools import cache
from math import ceil
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from photo_pipeline.detectors.detector import SCORE_DIGITS, Detector, Facts, Loaded, Thresholds
from photo_pipeline.detectors.inference.bounding_boxes import (
    FRACTION_DIGITS,
    Boxes,
    as_fractions,
    non_max_suppression,
    overlaps,
)
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.inference.session import Array, Session, open_session, run
from photo_pipeline.detectors.models import FACE_MODEL, FACES_VERSION, face_model_reason
from photo_pipeline.domain.values.facts.detect import DOUBTFUL_FACES
from photo_pipeline.imaging.scale import BICUBIC, BILINEAR, fit, shrink

STRIDES: Final = (8, 16, 32)
"""The cell size of each grid, in pixels. The sides of the input are multiples of the largest."""
LANDMARKS: Final = ("left_eye", "right_eye", "nose", "mouth_left", "mouth_right")
"""Left and right as seen in the picture."""
MAX_OVERLAP: Final = 0.4  # Boxes with a larger intersection over union belong to one face.
MIN_SUPPORT: Final = 0.1
"""Silhouettes, such as blurred heads, resemble a face at one scale only. So a large face in a
downscaled copy counts only if a box at another scale supports it. The network's output for that box
must be at least MIN_SUPPORT."""
MIN_SUPPORT_OVERLAP: Final = 0.6  # A supporting box overlaps the face by more than this.
ZOOM: Final = 1.2
"""The picture is fitted into ``Effort.longest``, and then enlarged by this factor. In tests, the
network then found a fifth more faces, without more false positives."""
LARGE_FACE_PX: Final = 80  # A box with at least this side is large.
FLOOR_START_PX: Final = 24
MAX_FLOOR: Final = 0.574
"""The network overrates large boxes, including the heads of dogs. So a floor is subtracted from its
output: 0 for a box with a side of FLOOR_START_PX, rising to MAX_FLOOR at LARGE_FACE_PX."""
SMALLEST_PICTURE: Final = 64  # The picture is halved until its shorter side has fewer pixels.
SIGMOID_STEEPNESS: Final = 18.0
SIGMOID_MIDPOINT: Final = 0.338
"""The sigmoid that maps the network's output to a score. Presets rely on its calibration: 0.9 is
certainly a face, and 0.6 is likely enough to blur."""
DOUBTFUL_SCORE: Final = 0.9  # The lowest score of a doubtful face, without the floor.
MAX_UNSPLIT_ASPECT_RATIO: Final = 2.5  # A longer picture is searched in pieces.
MAX_PIECES: Final = 60


class Effort(NamedTuple):
    """How thoroughly to search.

    ``longest`` is the picture's longest side in pixels, and the cost grows with its square. The
    search keeps at most ``candidates`` boxes per scale, and returns at most ``faces``.
    ``in_doubt`` means "if in doubt, count it as a face": large boxes have no floor (see MAX_FLOOR),
    so the search also returns doubtful large faces, which may be the heads of dogs.
    ``small_floor`` is the floor of small boxes. Below 0, it lets weaker boxes count, but none whose
    output is below MIN_SUPPORT.
    """

    longest: int
    candidates: int
    faces: int
    in_doubt: bool = False
    small_floor: float = 0


USUAL: Final = Effort(longest=704, candidates=1000, faces=100)
"""Finds most faces that are 9 pixels wide or more. A status document has room for 100."""


class Candidates(NamedTuple):
    """Boxes, scores and landmarks (N x 5 x 2) of possible faces, in pixels."""

    boxes: Boxes
    scores: Array
    points: Array


class _Level(NamedTuple):
    """The network's proposals at one scale. All lengths are in pixels of level 0."""

    proposals: Candidates  # with the network's raw output as score
    sides: Array  # the square root of each box's area


def detect(
    session: Session, picture: Image.Image, thresholds: Thresholds, effort: Effort = USUAL
) -> Facts:
    """Return ``faces``, highest score first: box, score (0 to 1) and landmarks.

    A long picture is searched in pieces, because as a whole it would be shrunk to a thin strip.

    If there is no face, the same scan may yield ``doubtful_faces``, such as profiles and the heads
    of pets. Only crops follow these boxes.
    """
    pieces = split(picture.size)
    left, top, right, bottom = pieces[0]  # all pieces have the same size
    piece_width, piece_height = right - left, bottom - top
    width, height = fit((piece_width, piece_height), effort.longest)
    scan_size = round(width * ZOOM), round(height * ZOOM)
    scale = scan_size[0] / piece_width
    kernel = BICUBIC if scale > 1 else BILINEAR
    min_score = thresholds["score"]
    scans = []
    for piece in pieces:
        image = shrink(picture, scan_size, piece, by=kernel)
        corner = np.array(piece[:2], np.float32) * scale
        scans.append((corner, _scan_levels(session, image, min_score)))
    whole_size = (picture.width * scale, picture.height * scale) if len(pieces) > 1 else scan_size
    faces = _faces(scans, whole_size, min_score, effort)
    if faces or effort.in_doubt:
        return {"faces": faces}
    doubtful_faces = _faces(scans, whole_size, DOUBTFUL_SCORE, effort._replace(in_doubt=True))
    if not doubtful_faces:
        return {"faces": faces}
    return {"faces": faces, DOUBTFUL_FACES: [face["box"] for face in doubtful_faces]}


def _faces(
    scans: list[tuple[Array, list[_Level]]],
    whole_size: tuple[float, float],
    min_score: float,
    effort: Effort,
) -> list[Facts]:
    """Merge the faces of all pieces of a picture whose size at level 0 is *whole_size*.

    *scans* has a pair for each piece: its top left corner in the picture, and its levels.
    """
    by_piece = []
    for corner, levels in scans:
        boxes, scores, points = _select(levels, min_score, effort)
        by_piece.append(Candidates(boxes + np.tile(corner, 2), scores, points + corner))
    boxes, scores, points = _concatenate(by_piece)
    faces: list[Facts] = []
    for i in non_max_suppression(boxes, scores, MAX_OVERLAP, most=effort.faces):
        fractions = np.clip(points[i] / whole_size, 0, 1)
        landmarks = {
            name: [round(float(value), FRACTION_DIGITS) for value in point]
            for name, point in zip(LANDMARKS, fractions, strict=True)
        }
        score = round(float(scores[i]), SCORE_DIGITS)
        faces.append(
            {"box": as_fractions(boxes[i], whole_size), "score": score, "landmarks": landmarks}
        )
    return faces


def split(size: tuple[int, int]) -> list[tuple[int, int, int, int]]:
    """Return the regions in which to search: several for a long picture, else the whole picture.

    Pieces are at least twice as long as wide. They overlap, so that some piece has each face whole.
    """
    width, height = size
    shorter, longer = sorted(size)
    if longer <= MAX_UNSPLIT_ASPECT_RATIO * shorter:
        return [(0, 0, *size)]
    length = max(2 * shorter, 2 * longer // MAX_PIECES)
    max_step = 0.75 * length
    count = ceil((longer - length) / max_step) + 1
    starts = (round(index * (longer - length) / (count - 1)) for index in range(count))
    if width > height:
        return [(start, 0, start + length, shorter) for start in starts]
    return [(0, start, shorter, start + length) for start in starts]


def _scan_levels(network: Session, image: Image.Image, min_score: float) -> list[_Level]:
    """Scan *image* at its size, half of it, a quarter, and so on."""
    levels = []
    width, height = image.size
    while True:
        boxes, outputs, points = _scan(network, image, min_score)
        scale = np.array((width / image.width, height / image.height), np.float32)
        boxes *= np.tile(scale, 2)
        areas = (boxes[:, 2:] - boxes[:, :2]).prod(1)
        levels.append(_Level(Candidates(boxes, outputs, points * scale), np.sqrt(areas)))
        if min(image.size) < SMALLEST_PICTURE:
            return levels
        image = shrink(image, (image.width // 2, image.height // 2), by=BILINEAR)


def _select(levels: list[_Level], min_score: float, effort: Effort) -> Candidates:
    """Return the proposals of *levels* that count as faces."""
    by_level = []
    for index, level in enumerate(levels):
        boxes, outputs, points = level.proposals
        floor = _floors(level.sides, effort)
        above_floor = (outputs - floor) / (1 - floor)  # the range from floor to 1 becomes 0 to 1
        scores = _scores(above_floor.astype(np.float32))
        likely_rows = np.flatnonzero(scores >= min_score)
        kept = non_max_suppression(
            boxes[likely_rows], scores[likely_rows], MAX_OVERLAP, most=effort.candidates
        )
        rows = likely_rows[kept]
        if index > 0:  # a downscaled copy
            other_levels = [*levels[:index], *levels[index + 1 :]]
            rows = _drop_unsupported(rows, level, other_levels)
        by_level.append(Candidates(boxes[rows], scores[rows], points[rows]))
    return _concatenate(by_level)


def _floors(sides: Array, effort: Effort) -> NDArray[np.float64]:
    """Return what to subtract from the network's output for boxes with these *sides*."""
    large_floor = 0 if effort.in_doubt else MAX_FLOOR
    return np.interp(sides, (FLOOR_START_PX, LARGE_FACE_PX), (effort.small_floor, large_floor))


def _drop_unsupported(
    rows: NDArray[np.intp], level: _Level, other_levels: list[_Level]
) -> NDArray[np.intp]:
    """Return *rows* of *level* without the large boxes that no other level supports."""
    supporting_boxes = np.concatenate([_supporting_boxes(other) for other in other_levels])
    large_rows = rows[level.sides[rows] >= LARGE_FACE_PX]
    large_boxes = level.proposals.boxes[large_rows]
    is_supported = (overlaps(large_boxes, supporting_boxes) > MIN_SUPPORT_OVERLAP).any(1)
    unsupported_rows = large_rows[~is_supported]
    return rows[~np.isin(rows, unsupported_rows)]


def _supporting_boxes(level: _Level) -> Boxes:
    """Return the boxes of *level* that can confirm a large face: see MIN_SUPPORT."""
    is_likely = level.proposals.scores >= MIN_SUPPORT
    is_large_enough = level.sides >= MIN_SUPPORT_OVERLAP * LARGE_FACE_PX
    return level.proposals.boxes[is_likely & is_large_enough]


def _concatenate(groups: list[Candidates]) -> Candidates:
    boxes, scores, points = zip(*groups, strict=True)
    return Candidates(np.concatenate(boxes), np.concatenate(scores), np.concatenate(points))


def _scores(outputs: Array) -> Array:
    scores = 1 / (1 + np.exp(SIGMOID_STEEPNESS * (SIGMOID_MIDPOINT - outputs)))
    return np.asarray(scores, outputs.dtype)


def _scan(network: Session, image: Image.Image, min_score: float) -> Candidates:
    """Return the network's proposals, with its raw output as score.

    Leaves out the grid cells that can reach neither *min_score* nor MIN_SUPPORT.
    """
    width, height = (ceil(side / STRIDES[-1]) * STRIDES[-1] for side in image.size)
    pixels = np.zeros((1, 3, height, width), np.float32)
    for plane, band in zip(pixels[0], reversed(image.split()), strict=True):  # RGB to BGR
        plane[: image.height, : image.width] = np.asarray(band)
    outputs = [output[0] for output in run(network, pixels)]
    by_grid = []
    for i, stride in enumerate(STRIDES):  # the outputs are ordered by kind, then by grid
        class_scores, objectness, encoded_boxes, points = outputs[i :: len(STRIDES)]
        raw_scores = (class_scores * objectness)[:, 0]
        cells = np.flatnonzero((raw_scores >= MIN_SUPPORT) | (_scores(raw_scores) >= min_score))
        encoded_boxes = encoded_boxes[cells]
        points = points[cells]
        rows, columns = np.divmod(cells, width // stride)
        corners = np.stack([columns, rows], 1).astype(np.float32) * stride
        # The network measures in cells, from the top left corner of each cell.
        centre_offsets = encoded_boxes[:, :2]
        log_sizes = encoded_boxes[:, 2:]
        centres = corners + centre_offsets * stride
        half_sizes = np.exp(log_sizes) * stride / 2
        boxes = np.concatenate([centres - half_sizes, centres + half_sizes], 1)
        landmarks = corners[:, None] + points.reshape(-1, len(LANDMARKS), 2) * stride
        by_grid.append(Candidates(boxes, raw_scores[cells], landmarks))
    return _concatenate(by_grid)


@cache
def _read() -> bytes:
    if reason := face_model_reason():
        raise ModelUnavailableError(reason)
    return FACE_MODEL.read()


def prefetch() -> None:
    """Read the model before the sandbox hides its folder, but do not load onnxruntime yet."""
    with suppress(ModelUnavailableError):
        _read()


def _load() -> Loaded[Session]:
    return Loaded(open_session(_read(), one_shape=False), FACE_MODEL.sha256)


FACES: Final = Detector(
    name="faces", version=FACES_VERSION, available=face_model_reason, load=_load, infer=detect
)
