"""Estimate how likely a picture is to be pornographic, with PHOTO_UNSAFE_MODEL or Open-NSFW.

Yahoo's Open-NSFW (2016, BSD-2-Clause) recognises nothing else: no violence, weapons or hate. The
default thresholds are those of its publisher.
"""

import io
from collections.abc import Callable
from functools import partial
from typing import Final, Literal

import numpy as np
from PIL import Image

from photo_pipeline.detectors.detector import SCORE_DIGITS, Detector, Facts, Loaded, Thresholds
from photo_pipeline.detectors.inference.classifier import ImageClassifier
from photo_pipeline.detectors.inference.classifier_files import (
    classifier_folder,
    onnx_files,
    sha256_of,
)
from photo_pipeline.detectors.inference.model_settings import model_settings
from photo_pipeline.detectors.inference.session import Session, open_session, run
from photo_pipeline.detectors.models import UNSAFE_MODEL as MODEL
from photo_pipeline.detectors.models import unsafe_model_problem
from photo_pipeline.imaging.scale import BILINEAR, shrink

RESIZED_SIDE: Final = 256
CROP_SIDE: Final = 224
MEAN: Final = np.array([104, 117, 123], np.float32)  # blue, green, red

Band = Literal["ok", "review", "block"]
Scorer = Callable[[Image.Image], float]


def band(score: float, thresholds: Thresholds) -> Band:
    """Return the band of *score*: harmless, doubtful enough for a review, or clearly unsafe."""
    if score >= thresholds["block"]:
        return "block"
    return "review" if score >= thresholds["review"] else "ok"


def detect(scorer: Scorer, picture: Image.Image, thresholds: Thresholds) -> Facts:
    # Use the rounded score for the band too, so that they never contradict each other.
    score = round(scorer(picture), SCORE_DIGITS)
    return {"unsafe": {"score": score, "band": band(score, thresholds)}}


def _open_nsfw_score(session: Session, picture: Image.Image) -> float:
    # As in training: resize the picture to a square, and later crop its centre.
    small = shrink(picture, (RESIZED_SIDE, RESIZED_SIDE), by=BILINEAR)
    # Encode as JPEG, like the training data; without this, scores differ by up to 0.14.
    stream = io.BytesIO()
    small.save(stream, "JPEG")
    edge = (RESIZED_SIDE - CROP_SIDE) // 2
    centre = slice(edge, edge + CROP_SIDE)
    with Image.open(stream) as decoded:
        bgr = np.asarray(decoded, np.float32)[centre, centre, ::-1]
    (probabilities,) = run(session, np.ascontiguousarray((bgr - MEAN)[None]))
    return float(probabilities[0][1])  # class 0 is safe, class 1 unsafe


def _load() -> Loaded[Scorer]:
    settings = model_settings()
    if settings.unsafe_model is None:
        return Loaded(partial(_open_nsfw_score, open_session(MODEL.read())), MODEL.sha256)
    folder = classifier_folder(settings.unsafe_model)
    classifier = ImageClassifier(folder, settings.unsafe_labels)
    return Loaded(classifier.score, sha256_of(*onnx_files(folder)))


UNSAFE: Final = Detector(
    name="unsafe", version=2, available=unsafe_model_problem, load=_load, infer=detect
)
