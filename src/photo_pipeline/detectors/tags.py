"""Tag pictures with the words whose SigLIP vectors match best, and check a preset's own phrases.

The vectors of the words ship in ``vocabulary.npy``, so that tags need only the image model.

A *logit* is the model's raw measure of how well a phrase matches a picture. ``score`` maps it to
the range from 0 to 1.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import partial
from importlib.resources import files
from operator import itemgetter
from typing import Any, Final, NamedTuple

import numpy as np
from PIL import Image

from photo_pipeline.detectors.detector import SCORE_DIGITS, Detector, Facts, Loaded, Thresholds
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.inference.session import Array
from photo_pipeline.detectors.inference.siglip import (
    load_image_model,
    logit,
    picture_vector,
    probability,
)
from photo_pipeline.detectors.models import IMAGE_MODEL, image_model_problem, siglip_turned_off
from photo_pipeline.detectors.vocabulary import Word, named_tags, vocabulary, vocabulary_names
from photo_pipeline.domain.facts.detect import EXTRA_TAGS_MISSING, RULES, DetectFacts, ScoredName
from photo_pipeline.domain.presets.detect import DEFAULT_MIN_SCORE, DetectParameters
from photo_pipeline.domain.search.label_rules import shown_facts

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

    ``centred`` has the vectors minus their mean, for comparing words with each other.
    """

    words: tuple[Word, ...]
    vectors: Array
    centred: Array


def detect(
    model: WordVectors,
    picture: Image.Image,
    thresholds: Thresholds,
    parameters: DetectParameters | None = None,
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
    return {"tags": _best_scores(scored_tags, thresholds["score"]), **facts}


def _best_scores(scores: Iterable[tuple[str, float]], min_score: float) -> list[ScoredName]:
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


def word_vectors() -> WordVectors:
    with files(__package__).joinpath(VECTORS_FILE).open("rb") as file:
        stored = {phrase.decode(): values for phrase, values in np.load(file)}
    rows = [(word, stored[phrase]) for word in vocabulary() for phrase in word.phrases]
    vectors = _normalized(np.array([values for _, values in rows], np.float32))
    words = tuple(word for word, _ in rows)
    return WordVectors(words, vectors, centred=_normalized(vectors - vectors.mean(0)))


def _normalized(rows: Array) -> Array:
    return np.asarray(rows / np.linalg.norm(rows, axis=1, keepdims=True))


def _load() -> Loaded[WordVectors]:
    load_image_model()
    vocabulary_names()  # a confined sandbox cannot read the files later
    return Loaded(word_vectors(), IMAGE_MODEL.sha256)


TAGS: Final = Detector(
    name="tags",
    version=2,
    available=image_model_problem,
    load=_load,
    infer=detect,
    turned_off=siglip_turned_off,
)


def tags_detector(parameters: DetectParameters) -> Detector[WordVectors]:
    return replace(TAGS, infer=partial(detect, parameters=parameters))


def _check_rules(
    parameters: DetectParameters, model: WordVectors, picture: Image.Image, thresholds: Thresholds
) -> Facts:
    """Return the ``rules`` that are met, best first, each with the score of its best phrase or tag.

    A rule has phrases that describe what a moderator should see. The model matches a short phrase
    such as "a person" poorly, so a phrase that names a tag of the picture also gets that tag's
    score. The tags are selected here, because the detector ``tags`` may be off, and skips views.
    """
    # A preset may raise min_tag to show fewer tags. That must not make its rules miss photos.
    min_tag = min(parameters.min_tag, DEFAULT_MIN_SCORE)
    tag_facts = detect(model, picture, {"score": min_tag}, parameters)
    scores = list(_scores_by_tags(tag_facts, parameters))
    for name, phrases in parameters.rules.items():
        cosines = vectors_of(phrases, parameters) @ picture_vector(picture)
        best_logit = logit(float(cosines.max()))
        scores.append((name, score(best_logit)))
    return {RULES: _best_scores(scores, thresholds["score"])}


def with_tagged_rules(facts: Facts, parameters: DetectParameters) -> dict[str, Any]:
    """Return the *facts* of all detectors, and add each rule that names one of the final tags.

    Clients also see tags that come from other detectors: a face gives the tag ``person``, for
    example. The detector ``rules`` runs without those results, so it cannot check such tags.
    """
    if RULES not in facts:
        return dict(facts)
    scores = [(rule["name"], rule["score"]) for rule in DetectFacts(facts).rules]
    scores += _scores_by_tags({"tags": [], **facts}, parameters)
    return {**facts, RULES: _best_scores(scores, parameters.min_rule)}


def _scores_by_tags(facts: Facts, parameters: DetectParameters) -> Iterator[tuple[str, float]]:
    """Yield each rule that names a tag in *facts*, with the score of the tag."""
    score_by_tag = {tag["name"]: tag["score"] for tag in DetectFacts(shown_facts(facts)).tags}
    extra_tags = score_by_tag.keys() & parameters.extra_tags
    for name, phrases in parameters.rules.items():
        for tag in named_tags(phrases, extra_tags) & score_by_tag.keys():
            yield name, score_by_tag[tag]


def rules_detector(parameters: DetectParameters) -> Detector[WordVectors]:
    """Return the detector for the rules of a preset; it shares the model of ``tags``."""
    return replace(TAGS, name=RULES, version=2, infer=partial(_check_rules, parameters))
