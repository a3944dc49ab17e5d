"""Find the faces that a crop should show."""

from dataclasses import replace
from functools import partial
from typing import Final

from PIL import Image

from photo_pipeline.detectors.detector import Detector
from photo_pipeline.detectors.faces import FACES, Effort, detect
from photo_pipeline.detectors.inference.session import Session
from photo_pipeline.detectors.registry import run_detectors
from photo_pipeline.domain.values.stage import Box

QUICK: Final = Effort(longest=400, candidates=300, faces=100, in_doubt=True)
"""Finds faces of at least 1/40 of the longest side, in a third of the usual time. Smaller faces are
rarely the subject of a photo. ``in_doubt`` also accepts doubtful faces, such as those of pets."""
MIN_SCORE: Final = 0.9
FACES_TO_SHOW: Final[Detector[Session]] = replace(FACES, infer=partial(detect, effort=QUICK))


def search_faces(picture: Image.Image) -> tuple[Box, ...] | None:
    """Return the faces in an upright RGB picture, or None if the model is missing or fails.

    Raises MemoryError.
    """
    found = run_detectors(picture, {FACES_TO_SHOW.name: {"score": MIN_SCORE}}, (FACES_TO_SHOW,))
    faces = found.facts.get(FACES_TO_SHOW.name)
    return None if faces is None else tuple(tuple(face["box"]) for face in faces)
