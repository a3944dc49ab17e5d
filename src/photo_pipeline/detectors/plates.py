"""Find licence plates with OWL-ViT. Missing a plate is worse here than a false positive.

A run of the model takes about a second. Most photos need one. Tiles are searched only if that run
sees a vehicle or a plate, or if the picture is too long for one run.
"""

from collections.abc import Sequence
from math import ceil
from typing import Final

import numpy as np
from PIL import Image

from photo_pipeline.detectors.detector import SCORE_DIGITS, Detector, Facts, Loaded, Thresholds
from photo_pipeline.detectors.inference.bounding_boxes import Boxes, as_fractions
from photo_pipeline.detectors.inference.owlvit import PlateModel, Proposals, load_plate_model
from photo_pipeline.detectors.inference.plate_files import (
    PLATE_ENCODER,
    plate_model_problem,
    plate_model_remedy,
)
from photo_pipeline.detectors.inference.problems import (
    LoadFailure,
    LoadReport,
    ModelUnavailableError,
)
from photo_pipeline.detectors.registry import MAX_REASON
from photo_pipeline.domain.values.facts.detect import PLATES
from photo_pipeline.imaging.scale import Region

MIN_SCORE: Final = 0.05
MIN_LARGE_SCORE: Final = 0.1  # A large box with a lower score is mostly a bumper or a badge.
MAX_SMALL_SIDE: Final = 0.04  # as a share of the picture's longer side
PLATE_HINT_SCORE: Final = 0.03
VEHICLE_HINT_SCORE: Final = 0.12
"""Either score in the first run starts the search of tiles. Collages reach only the first."""
CLEAR_SCORE: Final = 0.2
"""A single car's plate scores above this if it is level or upside down, but not if sideways."""
TILE_SHARE: Final = 0.6  # of each side. Many cars in one picture lower all scores.
MAX_ASPECT_RATIO: Final = 2.1  # A longer picture gets a row of square tiles.
TILE_STEP: Final = 0.7  # of a square's side, so that some tile has each plate whole
MAX_TILES: Final = 10  # The search must end well within the stage's time limit.
MARGIN: Final = 0.15  # on each side of a box, as a share of its width or height


def _detect(model: PlateModel, picture: Image.Image, thresholds: Thresholds) -> Facts:
    """Return ``plates`` with box and score, the best first. A box includes its margin."""
    runs = _search(model, picture)
    boxes, scores, vehicle_scores = map(np.concatenate, zip(*runs, strict=True))
    sizes = boxes[:, 2:] - boxes[:, :2]
    is_small = sizes.max(axis=1) <= MAX_SMALL_SIDE * max(picture.size)
    # The model may take a whole vehicle for its plate. That is harmless only for a distant one.
    is_likely = scores >= np.maximum(vehicle_scores, MIN_LARGE_SCORE)
    rows = np.flatnonzero((scores >= thresholds["score"]) & (is_small | is_likely))
    patches = boxes + MARGIN * np.hstack([-sizes, sizes])
    kept: list[int] = []
    for row in sorted(rows.tolist(), key=lambda row: -scores[row]):
        if not any(_contains(patches[better], boxes[row]) for better in kept):
            kept.append(row)
    plates = [
        {
            "box": as_fractions(patches[row], picture.size),
            "score": round(float(scores[row]), SCORE_DIGITS),
        }
        for row in kept
    ]
    return {PLATES: plates}


def _contains(outer: Boxes, inner: Boxes) -> bool:
    return bool((outer[:2] <= inner[:2]).all() and (inner[2:] <= outer[2:]).all())


def _search(model: PlateModel, picture: Image.Image) -> Sequence[Proposals]:
    """Return the result of each run that *picture* needs."""
    whole = model.propose(picture, (0, 0, *picture.size))
    best_score = whole.plate_scores.max()
    has_vehicle = whole.vehicle_scores.max() >= VEHICLE_HINT_SCORE or best_score >= PLATE_HINT_SCORE
    if not has_vehicle and not _is_long(picture.size):
        return [whole]
    runs = [whole, *(model.propose(picture, tile) for tile in tiles(picture.size))]
    if best_score < CLEAR_SCORE:
        runs.append(_search_sideways(model, picture))
    return runs


def _search_sideways(model: PlateModel, picture: Image.Image) -> Proposals:
    turned = picture.transpose(Image.Transpose.ROTATE_90)
    found = model.propose(turned, (0, 0, *turned.size))
    left, top, right, bottom = found.boxes.T
    boxes = np.column_stack([picture.width - bottom, left, picture.width - top, right])
    return found._replace(boxes=boxes)


def _is_long(size: tuple[int, int]) -> bool:
    return max(size) > MAX_ASPECT_RATIO * min(size)


def tiles(size: tuple[int, int]) -> list[Region]:
    """Return overlapping regions that cover a picture of *size*."""
    width, height = size
    tile_width = ceil(TILE_SHARE * width)
    tile_height = ceil(TILE_SHARE * height)
    if _is_long(size):
        min_length = ceil(max(size) / (1 + TILE_STEP * (MAX_TILES - 1)))
        length = max(min(size), min_length)
        tile_width = min(width, length)
        tile_height = min(height, length)
    return [
        (left, top, left + tile_width, top + tile_height)
        for top in _starts(height, tile_height)
        for left in _starts(width, tile_width)
    ]


def _starts(length: int, tile_length: int) -> list[int]:
    last = length - tile_length
    count = 1 + ceil(last / (TILE_STEP * tile_length))
    return [round(start) for start in np.linspace(0, last, count)]


def _load() -> Loaded[PlateModel]:
    return Loaded(load_plate_model(), PLATE_ENCODER.sha256)


PLATE_DETECTOR: Final = Detector(
    name=PLATES, version=1, available=plate_model_problem, load=_load, infer=_detect
)


def warm_plates() -> LoadReport:
    """Load the model, and report if that fails."""
    try:
        PLATE_DETECTOR.loaded()
    except ModelUnavailableError as error:
        remedy = plate_model_remedy() if plate_model_problem() else "raise PHOTO_STAGE_MEMORY_BYTES"
        return LoadReport((LoadFailure(PLATES, str(error)[:MAX_REASON], remedy),))
    return LoadReport(())
