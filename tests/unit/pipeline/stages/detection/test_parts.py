"""Rules and detail tags use the parts of a picture. Made-up vectors test the limits."""

from collections.abc import Iterator
from typing import Any, Final

import numpy as np
import pytest
from PIL import Image

from photo_pipeline.detectors import genres, rules, subject, tags
from photo_pipeline.detectors.detector import Detector, Loaded
from photo_pipeline.detectors.flags import add_flags
from photo_pipeline.detectors.inference import siglip
from photo_pipeline.detectors.inference.siglip import LOGIT_SCALE, PictureVectors
from photo_pipeline.detectors.models import PROBLEMS
from photo_pipeline.detectors.registry import run_detectors
from photo_pipeline.detectors.vocabulary import Word
from photo_pipeline.domain.presets.detect import DEFAULT_MIN_RULE, DetectParameters
from photo_pipeline.domain.presets.stored import moderation_parameters
from photo_pipeline.domain.values.search.label_rules import shown_facts
from photo_pipeline.domain.values.search.terms import IndexedFacts, detail_tags
from photo_pipeline.imaging.views import Views
from photo_pipeline.pipeline.stages.detect import STAGE

WORDS: Final = (
    Word("dog", ("dog",)),
    Word("pizza", ("pizza",), ("food",), is_detail=True),
    Word("sunglasses", ("sunglasses",), is_detail=True),
    Word("doll", ("doll",)),
)
AXES: Final = ("dog", "pizza", "sunglasses", "doll", "gun", "landscape", "nothing")
UNIT: Final = dict(zip(AXES, np.eye(len(AXES), dtype=np.float32), strict=True))
VECTORS: Final = np.array([UNIT[word.name] for word in WORDS])
MODEL: Final = tags.WordVectors(WORDS, VECTORS, VECTORS, mean=np.zeros(len(AXES), np.float32))
RULES: Final = {"weapon": ["a gun"]}


def _seen(*parts: str, match: float = 20, landscape: float = 0) -> PictureVectors:
    """Return a photo of a dog. Three equal *parts* give their word that *match*.

    The centre of each part is at x = 0.25 and y = 0.5. *landscape* is the match of that genre.
    """
    rows = [UNIT[name] * match * 4 / 3 / LOGIT_SCALE for name in parts]
    rows += [UNIT["dog"] / 100] * 3
    centres = np.tile(np.array([0.25, 0.5], np.float32), (len(rows), 1))
    whole = UNIT["dog"] * 0.15 + UNIT["landscape"] * landscape / LOGIT_SCALE
    return PictureVectors(whole, np.array(rows), centres, np.arange(len(rows))[None])


@pytest.fixture
def runs(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[PictureVectors]]:
    """The results of the model's next runs. A test must use up all of them."""
    results: list[PictureVectors] = []
    for module in (siglip, rules):
        monkeypatch.setattr(module, "region_vectors", lambda *_: results.pop(0))
    directions = dict.fromkeys(genres.MIN_MATCH, UNIT["nothing"]) | {"landscape": UNIT["landscape"]}
    monkeypatch.setattr(genres, "genre_directions", lambda: directions)
    monkeypatch.setattr(subject, "subject_weights", lambda: UNIT["dog"])
    yield results
    assert not results


def _facts(**given: Any) -> dict[str, Any]:
    """Run the detectors in the order of the stage."""
    phrases = {"a gun": "gun", "a dog": "nothing", "a pizza": "nothing", "a landscape": "nothing"}
    vectors = {text: UNIT[axis].astype("<f2").tobytes().hex() for text, axis in phrases.items()}
    parameters = DetectParameters(min_rule=DEFAULT_MIN_RULE, phrase_vectors=vectors, **given)
    picture = Image.new("RGB", (100, 50))
    facts = dict(tags.detect(MODEL, picture, parameters.wanted["tags"], parameters))
    if parameters.rules:
        facts |= rules.rules_detector(parameters).infer(MODEL, picture, parameters.wanted["rules"])
    siglip.picture_vector(picture)  # the stored vector needs no further run
    return rules.with_tagged_rules(facts, parameters)


def test_rules_see_parts_only_if_the_preset_asks(runs: list[PictureVectors]) -> None:
    runs += [_seen("gun", "gun", "gun", match=11.5)] * 2
    assert _facts(rules=RULES)["rules"] == []
    expected = {"name": "weapon", "score": 0.5, "point": {"x": 0.25, "y": 0.5}}
    assert _facts(rules=RULES, rule_detail="parts")["rules"] == [expected]


def test_rule_needs_its_own_threshold_also_by_a_tag(runs: list[PictureVectors]) -> None:
    runs += [_seen("gun", "gun", "gun", match=11.5)] * 3
    given = {"rules": RULES | {"pet": ["a dog"]}, "rule_detail": "parts"}

    def met(**thresholds: float) -> set[str]:
        return {rule["name"] for rule in _facts(**given, rule_thresholds=thresholds)["rules"]}

    assert met(weapon=0.5) == {"weapon", "pet"}
    assert met(weapon=0.51) == {"pet"}
    assert met(pet=1) == {"weapon"}


@pytest.mark.parametrize(("in_view", "expected"), [(0.2, 0.3), (0.9, 0.9)])
def test_rule_has_the_best_score_of_all_views(in_view: float, expected: float) -> None:
    parameters = DetectParameters(rules=RULES)
    scores = [0.3, in_view]
    detector = Detector(
        name="rules",
        version=1,
        available=lambda: None,
        load=lambda: Loaded(None, None),
        infer=lambda *_: {"rules": [{"name": "weapon", "score": scores.pop(0)}]},
    )
    picture = Image.new("RGB", (8, 8))
    found = run_detectors(picture, {"rules": parameters.wanted["rules"]}, [detector])

    add_flags(Views(pictures={"on black": picture}), found, parameters, [detector])

    assert found.facts["rules"] == [{"name": "weapon", "score": expected}]


def test_tile_has_a_lower_score_and_a_point_in_the_whole_picture(
    runs: list[PictureVectors],
) -> None:
    top_right = _seen("gun", "gun", "gun", match=13)
    runs += [_seen(), _seen(), _seen(), top_right, _seen()]
    expected = {"name": "weapon", "score": 0.5, "point": {"x": 0.55, "y": 0.3}}
    assert _facts(rules=RULES, rule_detail="tiles")["rules"] == [expected]


def test_rule_that_only_a_tag_meets_has_no_point(runs: list[PictureVectors]) -> None:
    runs.append(_seen())
    (rule,) = _facts(rules={"pet": ["a dog"]}, rule_detail="parts")["rules"]
    assert rule.keys() == {"name", "score"}


@pytest.mark.parametrize("rule_detail", ["whole", "parts"])
def test_details_follow_the_other_tags_and_meet_no_rule(
    runs: list[PictureVectors], rule_detail: str
) -> None:
    runs.append(_seen("pizza", "pizza", "pizza"))
    facts = _facts(rules={"meal": ["a pizza"]}, rule_detail=rule_detail)
    main_tag, *details = facts["tags"]
    assert main_tag.keys() == {"name", "score"}
    assert details == [{"name": name, "score": 0.5, "detail": True} for name in ("pizza", "food")]
    assert facts["rules"] == []


@pytest.mark.parametrize(
    ("seen", "given"),
    [
        pytest.param(_seen("pizza", "pizza", "pizza", match=11), {}, id="weak match"),
        pytest.param(_seen("pizza", "pizza", match=40), {}, id="two parts"),
        pytest.param(_seen("doll", "doll", "doll"), {}, id="no detail word"),
        pytest.param(_seen("pizza", "pizza", "pizza"), {"min_tag": 0.6}, id="min_tag"),
        pytest.param(_seen(*["sunglasses"] * 3), {"blur_faces": ["640"]}, id="blurred face"),
        pytest.param(_seen(landscape=3), {}, id="weak genre"),
        pytest.param(_seen(landscape=9), {"min_tag": 0.6}, id="genre and min_tag"),
    ],
)
def test_detail_is_left_out(
    runs: list[PictureVectors], seen: PictureVectors, given: dict[str, Any]
) -> None:
    runs.append(seen)
    assert [tag["name"] for tag in _facts(**given)["tags"]] == ["dog"]


def test_genre_is_a_searchable_detail_that_meets_no_rule(runs: list[PictureVectors]) -> None:
    runs.append(_seen(landscape=4))
    facts = _facts(rules={"view": ["a landscape"]})
    assert facts["tags"][1:] == [{"name": "landscape", "score": 0.5, "detail": True}]
    assert "landscape" in IndexedFacts.of(facts).tags
    assert detail_tags(facts) == {"landscape"}, "a deletion does not select by it"
    assert facts["rules"] == []


@pytest.mark.parametrize("given", [{}, {"min_tag": 0.9}, {"blur_faces": ["640"]}])
def test_subject_lies_in_the_patches_of_its_parts(
    runs: list[PictureVectors], given: dict[str, Any]
) -> None:
    runs.append(_seen("pizza", "pizza"))  # one row of patches: two of pizza, three of the dog
    assert _facts(**given)["subject"]["columns"] == "0000ffffff"


@pytest.mark.parametrize(("version", "is_outdated"), [(3, True), (tags.TAGS.version, False)])
def test_reprocessing_repeats_tags_without_genres(version: int, is_outdated: bool) -> None:
    reports = {name: {"status": "run", "version": version} for name in PROBLEMS}
    assert STAGE.complete({"detectors": reports}) is not is_outdated


def test_details_do_not_lower_the_score_of_a_person() -> None:
    dog = {"name": "dog", "score": 0.9}
    chair = {"name": "chair", "score": 0.5, "detail": True}
    shown = shown_facts({"tags": [dog, chair], "faces": [{"box": [0, 0, 1, 1]}]})
    assert shown["tags"] == [dog, {"name": "person", "score": 0.9}, chair]


def test_only_another_rule_detail_than_whole_changes_a_preset() -> None:
    whole, parts = (
        DetectParameters(rules=RULES, rule_detail=each).model_dump() for each in ("whole", "parts")
    )
    assert "rule_detail" not in whole
    assert moderation_parameters({"detect": whole}) != moderation_parameters({"detect": parts})
