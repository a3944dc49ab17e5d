"""Tag pictures with the words whose SigLIP vectors match best.

The vectors of the words ship in ``vocabulary.npy``, so that tags need only the image model.

A *logit* is the model's raw measure of how well a phrase matches a picture. ``score`` maps it to
the range from 0 to 1. A *match* measures the same for a picture together with its parts.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import partial
from importlib.resources import files
from operator import itemgetter
from typing import Final, NamedTuple

import numpy as np
from PIL import Image

from photo_pipeline.detectors.detector import SCORE_DIGITS, Detector, Facts, Loaded, Thresholds
from photo_pipeline.detectors.genres import genre_directions, select_genres
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.inference.session import Array
from photo_pipeline.detectors.inference.siglip import (
    LOGIT_SCALE,
    PictureVectors,
    load_image_model,
    logit,
    picture_vector,
    picture_vectors,
    probability,
)
from photo_pipeline.detectors.models import IMAGE_MODEL, image_model_problem, siglip_turned_off
from photo_pipeline.detectors.subject import locate_subject, subject_weights
from photo_pipeline.detectors.vocabulary import Word, vocabulary, vocabulary_names
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.values.facts.detect import EXTRA_TAGS_MISSING, SUBJECT, ScoredName

VECTORS_FILE: Final = "vocabulary.npy"

MAX_SUBJECTS: Final = 5
MAX_BELOW_BEST: Final = 1.5
"""In logits. Words further below the best word are mostly associations: "tiger" for a cat."""
RUNNER_UP_PENALTY: Final = -1.0
"""Logits added to all words but the best. If even the best is doubtful, the rest are guesses."""
MAX_SIMILARITY: Final = 0.6
"""A word is dropped if it is more similar than this to a better word, such as "tram" to "bus"."""
MAX_CANDIDATES: Final = 100  # Only this many best phrases are examined; the rest score too low.

BONUS: Final = {
    "person": 4.0,
    "sky": 3.7,
    **dict.fromkeys(("sea", "mountain"), 3.0),
    **dict.fromkeys(("dog", "car", "tree", "grass"), 2.5),
    **dict.fromkeys(("cat", "food"), 2.0),
    **dict.fromkeys(("bicycle", "horse", "bird", "flower", "night", "snow"), 1.5),
    **dict.fromkeys(("beach", "child", "kitchen", "bathroom"), 1.0),
    **dict.fromkeys(("street", "forest", "bedroom", "airplane", "train", "boat", "wedding"), 0.0),
}
"""Common words that become tags even if they are not the subject, and their extra logits.

The model learned from captions, which rarely mention that there is a person or a sky. The values
are calibrated on photos: ``tests/bench/tags.py``."""

GOOD_MATCH: Final = -5.0
"""The logit that becomes the score 0.5. The model's own probability is 0.007 there, because it was
trained to match whole captions, not to name one thing in a picture."""
LOGITS_PER_UNIT: Final = 2.0  # flattens the sigmoid, so that clear matches still differ

BEST_PARTS: Final = 3
"""A match averages the whole picture and this many best parts. A single part is too noisy."""
MIN_DETAIL_MATCH: Final = 12.0
MIN_DETAIL_PARTS: Final = 3
"""A detail word must be the best of all words, not only of detail words, for this many parts."""
DETAIL_SCORE: Final = 0.5
ON_THE_FACE: Final = frozenset({"eyeglasses", "sunglasses"})
"""These details would describe what the blurring of faces hides."""


def score(logit: float) -> float:
    return round(probability((logit - GOOD_MATCH) / LOGITS_PER_UNIT), SCORE_DIGITS)


def vectors_of(phrases: Iterable[str], parameters: DetectParameters) -> Array:
    """Return a row for each of a preset's *phrases*, or raise ModelUnavailableError."""
    encoded = parameters.phrase_vectors
    if isinstance(encoded, str):  # a string is the reason why the vectors are unavailable
        raise ModelUnavailableError(encoded)
    rows = [np.frombuffer(bytes.fromhex(encoded[phrase]), "<f2") for phrase in phrases]
    return np.array(rows, np.float32)


class WordVectors(NamedTuple):
    """A row for each phrase of the vocabulary: its word and its vector.

    ``centred`` has the vectors minus their ``mean``, for comparing words with each other.
    """

    words: tuple[Word, ...]
    vectors: Array
    centred: Array
    mean: Array


def detect(
    model: WordVectors,
    picture: Image.Image,
    thresholds: Thresholds,
    parameters: DetectParameters | None = None,
) -> Facts:
    """Return the facts of ``detect_main_tags``, with details and genres after the other tags.

    The fact ``subject`` says where crops should go. It comes from the same run of the model.
    """
    vectors = picture_vectors(picture)
    facts = dict(detect_main_tags(model, picture, thresholds, parameters))
    facts[SUBJECT] = locate_subject(vectors).model_dump()
    if thresholds["score"] > DETAIL_SCORE:
        return facts
    skipped = {tag["name"] for tag in facts["tags"]}
    if parameters is not None and parameters.blur_faces:
        skipped |= ON_THE_FACE
    names = [*select_details(model, vectors), *select_genres(vectors.whole)]
    details = [
        {"name": name, "score": DETAIL_SCORE, "detail": True}
        for name in names
        if name not in skipped
    ]
    return {**facts, "tags": [*facts["tags"], *details]}


def detect_main_tags(
    model: WordVectors,
    picture: Image.Image,
    thresholds: Thresholds,
    parameters: DetectParameters | None,
) -> Facts:
    """Return ``tags``, best first, with name and score (0 to 1).

    If the ``extra_tags`` of *parameters* cannot be checked, ``extra_tags_missing`` has the reason.
    """
    vector = picture_vector(picture)
    scored_tags = list(select_tags(model, vector, thresholds["score"]))
    facts = {}
    if parameters is not None and parameters.extra_tags:
        extra_tags = parameters.extra_tags
        try:
            logits = logit(vectors_of(extra_tags, parameters) @ vector)
            scored_tags += zip(extra_tags, map(score, logits), strict=True)
        except ModelUnavailableError as error:
            facts[EXTRA_TAGS_MISSING] = str(error)
    return {"tags": best_scores(scored_tags, thresholds["score"]), **facts}


def best_scores(scores: Iterable[tuple[str, float]], min_score: float) -> list[ScoredName]:
    """Return the names that reach *min_score*, best first; a repeated name keeps its best score."""
    best: dict[str, float] = {}
    for name, value in sorted(scores, key=itemgetter(1), reverse=True):
        if value >= min_score:
            best.setdefault(name, value)
    return [{"name": name, "score": value} for name, value in best.items()]


def select_tags(model: WordVectors, vector: Array, min_score: float) -> Iterator[tuple[str, float]]:
    """Yield the words for a picture's *vector* with their scores, and the tags that they imply."""
    logits = logit(model.vectors @ vector)
    best_logit = logits.max()
    chosen_rows: dict[Word, int] = {}  # the row of each chosen word

    def is_subject(word: Word, row: int) -> bool:
        is_near_best = logits[row] >= best_logit - MAX_BELOW_BEST
        if not is_near_best or len(chosen_rows) >= MAX_SUBJECTS:
            return False
        # A word must differ from the chosen words, except from its own broader tags.
        rival_rows = [each for other, each in chosen_rows.items() if other.name not in word.broader]
        similarities = model.centred[rival_rows] @ model.centred[row]
        return bool((similarities <= MAX_SIMILARITY).all())

    for row in np.argsort(-logits, kind="stable")[:MAX_CANDIDATES]:
        word = model.words[row]
        penalty = 0 if logits[row] == best_logit else RUNNER_UP_PENALTY
        adjustment = BONUS.get(word.name, penalty)  # a common word gets its bonus instead
        word_score = score(logits[row] + adjustment)
        if word_score < min_score or word in chosen_rows:
            continue
        is_common = word.name in BONUS
        if is_common or is_subject(word, row):
            chosen_rows[word] = row
            for name in (word.name, *word.broader):
                yield name, word_score


def select_details(model: WordVectors, picture: PictureVectors) -> list[str]:
    """Return the detail words that *picture* shows, best first, each with its broader tags."""
    best_rows = (picture.parts @ model.vectors.T).argmax(axis=1)
    parts_won = Counter(model.words[row] for row in best_rows)
    matches = {}
    for word, count in parts_won.items():
        if word.is_detail and count >= MIN_DETAIL_PARTS:
            first_row = model.words.index(word)
            phrases = model.vectors[first_row : first_row + len(word.phrases)]
            matches[word] = match_parts(model, picture, phrases).match
    names = []
    for word in sorted(matches, key=matches.__getitem__, reverse=True):
        if matches[word] >= MIN_DETAIL_MATCH:
            names += [word.name, *word.broader]
    return list(dict.fromkeys(names))


class PartsMatch(NamedTuple):
    """How well a phrase matches, and the centre of its best part in fractions of the picture."""

    match: float
    x: float
    y: float


def match_parts(model: WordVectors, picture: PictureVectors, phrases: Array) -> PartsMatch:
    """Return the best match among the vectors *phrases*.

    Some parts resemble every text. Subtracting the mean word leaves what is special to a phrase.
    """
    directions = (phrases - model.mean) * LOGIT_SCALE
    by_part = directions @ picture.parts.T
    best_parts = np.sort(by_part)[:, -BEST_PARTS:]
    matches = (directions @ picture.whole + best_parts.sum(axis=1)) / (1 + BEST_PARTS)
    best_phrase = matches.argmax()
    x, y = picture.centres[by_part[best_phrase].argmax()]
    return PartsMatch(float(matches[best_phrase]), float(x), float(y))


def word_vectors() -> WordVectors:
    with files(__package__).joinpath(VECTORS_FILE).open("rb") as file:
        stored = {phrase.decode(): values for phrase, values in np.load(file)}
    rows = [(word, stored[phrase]) for word in vocabulary() for phrase in word.phrases]
    vectors = _normalized(np.array([values for _, values in rows], np.float32))
    words = tuple(word for word, _ in rows)
    mean = vectors.mean(0)
    return WordVectors(words, vectors, centred=_normalized(vectors - mean), mean=mean)


def _normalized(rows: Array) -> Array:
    return np.asarray(rows / np.linalg.norm(rows, axis=1, keepdims=True))


def _load() -> Loaded[WordVectors]:
    load_image_model()
    # A confined sandbox cannot read these files later.
    vocabulary_names()
    genre_directions()
    subject_weights()
    return Loaded(word_vectors(), IMAGE_MODEL.sha256)


TAGS: Final = Detector(
    name="tags",
    version=4,
    available=image_model_problem,
    load=_load,
    infer=detect,
    turned_off=siglip_turned_off,
)


def tags_detector(parameters: DetectParameters) -> Detector[WordVectors]:
    return replace(TAGS, infer=partial(detect, parameters=parameters))
