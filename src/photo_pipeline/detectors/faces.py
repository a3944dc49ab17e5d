"""Find faces with YuNet.

Wu, Peng and Yu, "YuNet: a tiny millisecond-level face detector" (2023). The network proposes a box,
a score and five landmarks for each cell of three grids.
"""

from math import ceil
from typing import Final, NamedTuple

import numpy as np
from PIL import Image

from photo_pipeline.detectors.detector import SCORE_DIGITS, Detector, Facts, Loaded, Thresholds
from photo_pipeline.detectors.inference.bounding_boxes import (
    FRACTION_DIGITS,
    Boxes,
    as_fractions,
    non_max_suppression,
    overlaps,
)
from photo_pipeline.detectors.inference.session import Array, Session, open_session, run
from photo_pipeline.detectors.models import FACE_MODEL as MODEL
from photo_pipeline.detectors.models import FACES_VERSION
from photo_pipeline.imaging.scale import BILINEAR, fit, shrink
from photo_pipeline.moved_names import find_moved_names

__getattr__ = find_moved_names(__name__)

STRIDES: Final = (8, 16, 32)
"""Pixels from one cell to the next in each grid. Sides of the input are multiples of the last."""
LANDMARKS: Final = ("left_eye", "right_eye", "nose", "mouth_left", "mouth_right")
"""Left and right as seen in the picture."""
OVERLAP: Final = 0.4
"""Boxes whose intersection over union is larger belong to one face."""
SAME: Final = 0.6
"""Boxes that overlap so much show the same part of it."""
SMALLEST, LARGEST = 13, 30
"""In pixels: the sides of faces that count at each size of the picture. The network takes the heads
of dogs for people if they are large, but hardly if they are small."""
SMALLEST_PICTURE: Final = 64
"""In pixels: the shorter side from which on the picture is halved once more."""
STEEPNESS, MIDDLE = 18.0, 0.378
"""Of the curve that makes a score of the network's output. By it, 0.9 and 0.6 have the meaning that
presets rely on: a safe face, and one to blur in case of doubt."""
LONG: Final = 2.5
"""From this ratio of the sides on, a picture is searched in pieces."""
MAX_PIECES: Final = 60


class Effort(NamedTuple):
    """How thoroughly to search.

    ``longest`` is the picture's longest side in pixels, and the cost grows with its square. At most
    ``candidates`` boxes are compared at each size, and ``faces`` returned. With ``in_doubt``, also
    those that look like faces at one size of the picture only, as heads of dogs do.
    """

    longest: int
    candidates: int
    faces: int
    in_doubt: bool = False


USUAL: Final = Effort(longest=704, candidates=1000, faces=100)
"""Finds most faces from 9 pixels' width on. A status document has room for 100."""


class Candidates(NamedTuple):
    """Boxes, scores and landmarks (N x 5 x 2) of what may be faces, in pixels."""

    boxes: Boxes
    scores: Array
    points: Array


def detect(
    cascade: Session, picture: Image.Image, thresholds: Thresholds, effort: Effort = USUAL
) -> Facts:
    """Return ``faces``, highest score first: box, score (0 to 1) and landmarks.

    A long picture is searched in pieces: as a whole, it would be shrunk to an illegible strip.
    """
    pieces = split(picture.size)
    left, top, right, bottom = pieces[0]
    size = fit((right - left, bottom - top), effort.longest)
    scale = size[0] / (right - left)
    found = []
    for piece in pieces:
        image = shrink(picture, size, piece, by=BILINEAR)
        boxes, scores, points = _search(cascade, image, thresholds["score"], effort)
        corner = np.array(piece[:2], np.float32) * scale
        found.append((boxes + np.tile(corner, 2), scores, points + corner))
    boxes, scores, points = (np.concatenate(parts) for parts in zip(*found, strict=True))
    whole = (picture.width * scale, picture.height * scale) if len(pieces) > 1 else size
    return {
        "faces": [
            {
                "box": as_fractions(boxes[i], whole),
                "score": round(float(scores[i]), SCORE_DIGITS),
                "landmarks": {
                    name: [round(float(v), FRACTION_DIGITS) for v in np.clip(point / whole, 0, 1)]
                    for name, point in zip(LANDMARKS, points[i], strict=True)
                },
            }
            for i in non_max_suppression(boxes, scores, OVERLAP, most=effort.faces)
        ]
    }


def split(size: tuple[int, int]) -> list[tuple[int, int, int, int]]:
    """Return the region of each piece of a long picture, or one for the whole of another.

    They are twice as long as wide and overlap, so that each face is whole in one of them.
    """
    longer, shorter = max(size), min(size)
    if longer <= LONG * shorter:
        return [(0, 0, *size)]
    length = max(2 * shorter, 2 * longer // MAX_PIECES)
    count = ceil((longer - length) / (0.75 * length)) + 1
    starts = (round(place * (longer - length) / (count - 1)) for place in range(count))
    if size[0] > size[1]:
        return [(start, 0, start + length, shorter) for start in starts]
    return [(0, start, shorter, start + length) for start in starts]


def _search(network: Session, image: Image.Image, least: float, effort: Effort) -> Candidates:
    """Return the faces in *image*, searched at its size, half of it, a quarter, and so on.

    Each face counts at the size at which it has SMALLEST to LARGEST pixels. Its place is taken from
    the largest size at which it is found, because that is the most exact.
    """
    found: list[Candidates] = []
    counted = []
    width, height = image.size
    while True:
        boxes, scores, points = _scan(network, image)
        kept = np.flatnonzero(scores >= least)
        kept = kept[non_max_suppression(boxes[kept], scores[kept], OVERLAP, most=effort.candidates)]
        sides = np.sqrt((boxes[kept, 2:] - boxes[kept, :2]).prod(1))
        is_first, is_last = not found, min(image.size) < SMALLEST_PICTURE
        counted.append((is_first | (sides >= SMALLEST)) & (is_last | (sides < LARGEST)))
        scale = np.array((width / image.width, height / image.height), np.float32)
        found.append(
            Candidates(boxes[kept] * np.tile(scale, 2), scores[kept], points[kept] * scale)
        )
        if is_last:
            break
        image = shrink(image, (image.width // 2, image.height // 2), by=BILINEAR)
    boxes, scores, points = (np.concatenate(parts) for parts in zip(*found, strict=True))
    if effort.in_doubt or not len(boxes):
        return Candidates(boxes, scores, points)
    counts = np.concatenate(counted)
    places = (overlaps(boxes[counts], boxes) > SAME).argmax(1)  # the first ones
    return Candidates(boxes[places], scores[counts], points[places])


def _scan(network: Session, image: Image.Image) -> Candidates:
    """Return what the network proposes for each cell of its grids."""
    width, height = (-(-side // STRIDES[-1]) * STRIDES[-1] for side in image.size)
    pixels = np.zeros((1, 3, height, width), np.float32)
    pixels[0, :, : image.height, : image.width] = np.asarray(image)[:, :, ::-1].transpose(2, 0, 1)
    outputs = [output[0] for output in run(network, pixels)]
    found = []
    for i, stride in enumerate(STRIDES):
        faces, cells, boxes, points = outputs[i :: len(STRIDES)]
        rows, columns = np.indices((height // stride, width // stride), np.float32)
        corners = np.stack([columns.ravel(), rows.ravel()], 1) * stride
        centres = corners + boxes[:, :2] * stride
        halves = np.exp(boxes[:, 2:]) * stride / 2
        found.append(
            (
                np.concatenate([centres - halves, centres + halves], 1),
                1 / (1 + np.exp(STEEPNESS * (MIDDLE - (faces * cells)[:, 0]))),
                corners[:, None] + points.reshape(-1, len(LANDMARKS), 2) * stride,
            )
        )
    return Candidates(*(np.concatenate(parts) for parts in zip(*found, strict=True)))


def _load() -> Loaded[Session]:
    return Loaded(open_session(MODEL.read(), one_shape=False), MODEL.sha256)


FACES: Final = Detector(
    name="faces", version=FACES_VERSION, available=MODEL.problem, load=_load, infer=detect
)
