"""Estimate how likely a picture is to be pornographic.

The model is Marqo's (Apache-2.0), or that in PHOTO_UNSAFE_MODEL. While Marqo's is missing, Yahoo's
Open-NSFW (2016, BSD-2-Clause) replaces it if it is installed. Neither recognizes violence, weapons
or hate. The default thresholds are those that Yahoo published.
"""

import io
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final, Literal

import numpy as np
from PIL import Image

from photo_pipeline.detectors.detector import SCORE_DIGITS, Detector, Facts, Loaded, Thresholds
from photo_pipeline.detectors.inference.classifier import ImageClassifier, TimmClassifier
from photo_pipeline.detectors.inference.classifier_files import (
    CONFIG,
    MARQO,
    OPEN_NSFW,
    WEIGHTS,
    classifier_folder,
    custom_classifier,
    sha256_of,
    weight_files,
)
from photo_pipeline.detectors.inference.model_settings import model_settings
from photo_pipeline.detectors.inference.nsfw_files import (
    NSFW_CONFIG,
    NSFW_WEIGHTS,
    open_nsfw_problem,
    unsafe_model_reason,
    wants_marqo,
)
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.inference.session import Session, open_session, run
from photo_pipeline.detectors.models import UNSAFE_MODEL as MODEL
from photo_pipeline.imaging.scale import BILINEAR, shrink

SAMPLES: Final = Path(__file__).parents[1] / "samples"
MARQO_REVIEW, MARQO_BLOCK = 0.5, 0.9  # probabilities; chosen, not measured
MARQO_SCALE: Final = {0.0: 0.0, MARQO_REVIEW: 0.2, MARQO_BLOCK: 0.8, 1.0: 1.0}
"""Maps Marqo's probabilities to scores, with linear interpolation between these points. The
thresholds of presets were made for Open-NSFW's scores, and so keep their meaning."""

# Open-NSFW's input:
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
    _safe, unsafe = probabilities[0]
    return float(unsafe)


def _marqo_score(classifier: TimmClassifier, picture: Image.Image) -> float:
    probability = classifier.score(picture)
    return float(np.interp(probability, list(MARQO_SCALE), list(MARQO_SCALE.values())))


def _checked_scorer(weights: Path, config: Path) -> Scorer:
    """Load a model with Marqo's architecture, and check that it passes the harmless samples.

    This self-check detects swapped classes or a wrong conversion.
    """
    classifier = TimmClassifier(weights, config, model_settings().unsafe_labels)
    for path in sorted(SAMPLES.glob("*.jpg")):
        with Image.open(path) as sample:
            probability = classifier.score(sample.convert("RGB"))
        if probability >= MARQO_REVIEW:
            raise ModelUnavailableError(f"failed its self-check: it flags the sample {path.name}")
    return partial(_marqo_score, classifier)


def _load_marqo() -> Loaded[Scorer]:
    scorer = _checked_scorer(NSFW_WEIGHTS.path(), NSFW_CONFIG.path())
    return Loaded(scorer, NSFW_WEIGHTS.sha256, MARQO)


def _load_open_nsfw() -> Loaded[Scorer]:
    return Loaded(partial(_open_nsfw_score, open_session(MODEL.read())), MODEL.sha256, OPEN_NSFW)


def _load_custom(source: str) -> Loaded[Scorer]:
    folder = classifier_folder(source)
    files = weight_files(folder)
    if files == [folder / WEIGHTS]:
        scorer = _checked_scorer(folder / WEIGHTS, folder / CONFIG)
    else:
        scorer = ImageClassifier(folder, model_settings().unsafe_labels).score
    sha256 = sha256_of(*files)
    if sha256 == NSFW_WEIGHTS.sha256:
        return Loaded(scorer, sha256, MARQO)
    is_local = folder == Path(source).expanduser()  # clients must not see the server's paths
    return Loaded(scorer, sha256, folder.name if is_local else source)


def _load() -> Loaded[Scorer]:
    if source := custom_classifier():
        return _load_custom(source)
    if reason := unsafe_model_reason():
        raise ModelUnavailableError(reason)
    if wants_marqo():
        try:
            return _load_marqo()
        except Exception:
            if open_nsfw_problem():  # the fallback below cannot run either
                raise
    return _load_open_nsfw()


def default_model_failure() -> str | None:
    """Load the default model if it is selected; return why that fails, and what follows."""
    try:
        if wants_marqo():
            _load_marqo()
    except Exception as error:  # noqa: BLE001  # onnxruntime's errors have no common class
        effect = "gates hold every photo" if open_nsfw_problem() else "Open-NSFW replaces it"
        return f"the NSFW model is unavailable ({error}), so {effect}"
    return None


UNSAFE: Final = Detector(
    name="unsafe", version=2, available=unsafe_model_reason, load=_load, infer=detect
)
