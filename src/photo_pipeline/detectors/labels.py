"""Classify pictures with EfficientNet-Lite0: the 1000 classes of ImageNet, and coarse groups.

ImageNet has no class for people, and few for buildings and scenes. Such photos get no label, or
the label of some minor object. ``domain/values/search/label_rules.py`` withholds demeaning labels.
"""

from collections.abc import Iterable, Mapping
from operator import itemgetter
from typing import Final

import numpy as np
from PIL import Image, ImageOps

from photo_pipeline.detectors.detector import SCORE_DIGITS, Detector, Facts, Loaded, Thresholds
from photo_pipeline.detectors.inference.conversion.efficientnet import SIDE
from photo_pipeline.detectors.inference.session import Array, Session, open_session, run
from photo_pipeline.detectors.models import LABEL_MODEL as MODEL
from photo_pipeline.domain.values.search.label_rules import IMAGENET as NAMES
from photo_pipeline.imaging.scale import BICUBIC, shrink

MAX_LABELS: Final = 5
CENTRE_CROP: Final = 0.875  # Share of the shorter side that is used, as in training.
MIN_CONFIDENT_SCORE: Final = 0.5
"""If no label or group reaches this score, labels must also be found in a mirrored, wider crop.
Things for which ImageNet has no class often resemble some class in one view only."""
MEAN: Final = np.array([123.675, 116.28, 103.53], np.float32)  # red, green, blue of ImageNet
STD: Final = np.array([58.395, 57.12, 57.375], np.float32)

GROUPS: Final[Mapping[str, Iterable[int]]] = {
    "airplane": (404, 895),
    "bear": range(294, 298),
    "bicycle": (444, 671),
    "big cat": range(286, 294),
    "bird": (*range(7, 25), *range(80, 101), *range(127, 147)),
    "boat": (472, 484, 510, 554, 576, 625, 628, 724, 780, 814, 833, 871, 914),
    "bus": (654, 779, 874),
    "butterfly": range(321, 327),
    "car": (407, 436, 468, 511, 609, 627, 656, 661, 751, 817),
    "cat": range(281, 286),
    "dog": range(151, 269),
    "fish": (*range(7), *range(389, 398)),
    "fruit": range(948, 958),
    "insect": range(300, 321),
    "monkey": range(365, 383),
    "motorcycle": (665, 670),
    "mushroom": (947, *range(991, 998)),
    "reptile": range(33, 69),
    "spider": range(72, 78),
    "train": (466, 547, 565, 705, 820),
}
"""The indexes of classes that people call by one name, such as all breeds of dogs. A group gets a
high score even if the model cannot decide between its classes."""


def detect(session: Session, picture: Image.Image, thresholds: Thresholds) -> Facts:
    """Return ``labels`` and ``groups``, highest score first, with name and score (0 to 1)."""
    scores = _classify(session, picture, CENTRE_CROP)
    best_score = scores.max()
    has_label = best_score >= thresholds["label"]
    if has_label and max(float(best_score), *_groups(scores).values()) < MIN_CONFIDENT_SCORE:
        mirrored_scores = _classify(session, ImageOps.mirror(picture), share=1)
        scores = np.minimum(scores, mirrored_scores)
    rounding_margin = 10**-SCORE_DIGITS  # a slightly lower score may round up to the threshold
    likely_classes = np.flatnonzero(scores >= thresholds["label"] - rounding_margin)
    named_scores = ((NAMES[i], scores[i]) for i in likely_classes)
    labels = _above(named_scores, thresholds["label"])
    groups = _above(_groups(scores).items(), thresholds["group"])
    return {"labels": labels[:MAX_LABELS], "groups": groups}


def _groups(scores: Array) -> dict[str, float]:
    return {name: float(scores[list(classes)].sum()) for name, classes in GROUPS.items()}


def _classify(session: Session, picture: Image.Image, share: float) -> Array:
    """Return the score of each class in the central square, a *share* of the shorter side."""
    side = max(1, round(min(picture.size) * share))
    left = (picture.width - side) // 2
    top = (picture.height - side) // 2
    small = shrink(picture, (SIDE, SIDE), (left, top, left + side, top + side), by=BICUBIC)
    planes = np.array([[np.asarray(band) for band in small.split()]], np.float32)
    ((scores,),) = run(session, (planes - MEAN[:, None, None]) / STD[:, None, None])
    return np.asarray(scores, np.float32)


def _above(scores: Iterable[tuple[str, float]], threshold: float) -> list[dict[str, object]]:
    rounded = ((name, round(float(score), SCORE_DIGITS)) for name, score in scores)
    matches = [(name, score) for name, score in rounded if score >= threshold]
    matches.sort(key=itemgetter(1), reverse=True)  # by score
    return [{"name": name, "score": score} for name, score in matches]


def _load() -> Loaded[Session]:
    return Loaded(open_session(MODEL.read()), MODEL.sha256)


LABELS: Final = Detector(
    name="labels", version=4, available=MODEL.problem, load=_load, infer=detect
)
