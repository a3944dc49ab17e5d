"""Check a preset's moderation rules, whose phrases describe what a moderator should see."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import product
from typing import Any, Final, NamedTuple

from PIL import Image

from photo_pipeline.detectors.detector import Detector, Facts, Thresholds
from photo_pipeline.detectors.inference.session import Array
from photo_pipeline.detectors.inference.siglip import (
    PictureVectors,
    logit,
    picture_vector,
    picture_vectors,
    region_vectors,
)
from photo_pipeline.detectors.tags import (
    TAGS,
    WordVectors,
    best_scores,
    detect_main_tags,
    match_parts,
    score,
    vectors_of,
)
from photo_pipeline.detectors.vocabulary import named_tags
from photo_pipeline.domain.presets.detect import DEFAULT_MIN_SCORE, DetectParameters
from photo_pipeline.domain.values.facts.detect import RULES, DetectFacts, ScoredName
from photo_pipeline.domain.values.search.label_rules import shown_facts

MATCH_TO_LOGIT: Final = -16.5
"""Added to a match, so that the default ``min_rule`` gives about 1 % of false alarms."""
TILE_SIZE: Final = 0.6
"""The share of the width and height in each corner's tile. Tiles overlap, so few things are cut."""
TILE_PENALTY: Final = -1.5
"""Added to the match of a tile, because each tile is another chance for a false alarm."""
POINT_DIGITS: Final = 3


class _Area(NamedTuple):
    """The whole picture or a tile. Its centres are fractions of the whole picture."""

    vectors: PictureVectors
    penalty: float = 0.0


def rules_detector(parameters: DetectParameters) -> Detector[WordVectors]:
    """Return the detector for the rules of a preset; it shares the model of ``tags``."""
    return replace(TAGS, name=RULES, version=3, infer=partial(_check_rules, parameters))


def _check_rules(
    parameters: DetectParameters, model: WordVectors, picture: Image.Image, _: Thresholds
) -> Facts:
    """Return the ``rules`` that are met, best first, each with the score of its best phrase or tag.

    The model matches a short phrase such as "a person" poorly, so a phrase that names a tag of the
    picture also gets that tag's score. The tags are selected here, because the detector ``tags``
    may be off, and skips views.
    """
    phrases = {name: vectors_of(each, parameters) for name, each in parameters.rules.items()}
    if parameters.rule_detail == "whole":
        scored = _score_whole(picture, phrases)
    else:
        areas = [_Area(picture_vectors(picture))]
        if parameters.rule_detail == "tiles":
            areas += _tiles(picture)
        scored = _score_parts(model, areas, phrases)
    # A preset may raise min_tag to show fewer tags. That must not make its rules miss photos.
    min_tag = min(parameters.min_tag, DEFAULT_MIN_SCORE)
    tag_facts = detect_main_tags(model, picture, {"score": min_tag}, parameters)
    by_tags = _score_by_tags(tag_facts, parameters)
    return {RULES: _met_rules([*by_tags, *scored], parameters)}


def with_tagged_rules(facts: Facts, parameters: DetectParameters) -> dict[str, Any]:
    """Return the *facts* of all detectors, and add each rule that names one of the final tags.

    Clients also see tags that come from other detectors: a face gives the tag ``person``, for
    example. The detector ``rules`` runs without those results, so it cannot check such tags.
    """
    if RULES not in facts:
        return dict(facts)
    by_tags = _score_by_tags({"tags": [], **facts}, parameters)
    return {**facts, RULES: _met_rules([*DetectFacts(facts).rules, *by_tags], parameters)}


def _met_rules(scored: list[ScoredName], parameters: DetectParameters) -> list[ScoredName]:
    """Return each rule that reaches its threshold, with a point only if the match there does."""
    met = [each for each in scored if each["score"] >= parameters.threshold_of(each["name"])]
    rules = best_scores(((each["name"], each["score"]) for each in met), min_score=0)
    points = {each["name"]: each["point"] for each in met if "point" in each}
    for rule in rules:
        if point := points.get(rule["name"]):
            rule["point"] = point
    return rules


def _score_whole(picture: Image.Image, phrases: Mapping[str, Array]) -> Iterator[ScoredName]:
    for name, vectors in phrases.items():
        cosines = vectors @ picture_vector(picture)
        yield {"name": name, "score": score(logit(float(cosines.max())))}


def _score_parts(
    model: WordVectors, areas: Sequence[_Area], phrases: Mapping[str, Array]
) -> Iterator[ScoredName]:
    """Yield each rule with its best match in any of the *areas*."""
    for name, vectors in phrases.items():
        candidates = []
        for area in areas:
            found = match_parts(model, area.vectors, vectors)
            candidates.append(found._replace(match=found.match + area.penalty))
        best = max(candidates)
        point = {"x": round(best.x, POINT_DIGITS), "y": round(best.y, POINT_DIGITS)}
        yield {"name": name, "score": score(best.match + MATCH_TO_LOGIT), "point": point}


def _tiles(picture: Image.Image) -> Iterator[_Area]:
    width, height = picture.size
    spans = ((0, TILE_SIZE), (1 - TILE_SIZE, 1))
    for (left, right), (top, bottom) in product(spans, spans):
        tile = region_vectors(picture, (left * width, top * height, right * width, bottom * height))
        centres = tile.centres * TILE_SIZE + (left, top)
        yield _Area(tile._replace(centres=centres), TILE_PENALTY)


def _score_by_tags(facts: Facts, parameters: DetectParameters) -> Iterator[ScoredName]:
    """Yield each rule that names a tag in *facts*, with the score of the tag.

    Details do not count. They would hold more photos under presets that were tuned without them.
    """
    tags = DetectFacts(shown_facts(facts)).main_tags
    score_by_tag = {tag["name"]: tag["score"] for tag in tags}
    extra_tags = score_by_tag.keys() & parameters.extra_tags
    for name, phrases in parameters.rules.items():
        for tag in named_tags(phrases, extra_tags) & score_by_tag.keys():
            yield {"name": name, "score": score_by_tag[tag]}
