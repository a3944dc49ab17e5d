"""Let OWL-ViT propose boxes in a picture, and score them as licence plates and as vehicles."""

from importlib.resources import files
from pathlib import Path
from typing import Final, NamedTuple

import numpy as np
from PIL import Image

from photo_pipeline.detectors.inference.bounding_boxes import Boxes
from photo_pipeline.detectors.inference.conversion.owlvit import SIDE
from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.inference.plate_files import PLATE_ENCODER, PLATE_HEADS, plate_file
from photo_pipeline.detectors.inference.session import (
    Array,
    Session,
    open_large_session,
    open_session,
    run,
)
from photo_pipeline.imaging.scale import Region, shrink

PHRASES_FILE: Final = "plate_phrases.npy"
"""A vector for plates, then one for each kind of vehicle: see ``embed_plate_phrases.py``."""


class Proposals(NamedTuple):
    """Boxes in pixels of the picture, and two scores for each box."""

    boxes: Boxes
    plate_scores: Array
    vehicle_scores: Array


class PlateModel(NamedTuple):
    """The loaded parts of the model."""

    encoder: Session
    heads: Session
    phrases: Array

    def propose(self, picture: Image.Image, region: Region) -> Proposals:
        """Run the model once, on a *region* of an RGB picture."""
        # As in training: squeeze the picture into a square.
        square = shrink(picture, (SIDE, SIDE), region, by=Image.Resampling.BICUBIC)
        (features,) = run(self.encoder, np.asarray(square))
        boxes, vectors, biases = run(self.heads, features)
        logits = vectors @ self.phrases.T + biases
        scores = np.exp(-np.logaddexp(0, -logits))  # the sigmoid, without an overflow

        left, top, right, bottom = region
        region_size = (right - left, bottom - top)
        centres = boxes[:, :2] * region_size + (left, top)
        sizes = boxes[:, 2:] * region_size
        corners = np.hstack([centres - sizes / 2, centres + sizes / 2], dtype=np.float32)
        return Proposals(corners, scores[:, 0], scores[:, 1:].max(axis=1))


def load_plate_model() -> PlateModel:
    """Load the model, or raise ModelUnavailableError."""
    with files("photo_pipeline.detectors").joinpath(PHRASES_FILE).open("rb") as file:
        phrases = np.load(file)
    return PlateModel(_open(PLATE_ENCODER), _open(PLATE_HEADS), phrases)


def _open(model: HubModel) -> Session:
    file = plate_file(model)
    if isinstance(file, Path):
        return open_session(file)
    return open_large_session(model.convert(file))  # not stored: all folders may be read-only
