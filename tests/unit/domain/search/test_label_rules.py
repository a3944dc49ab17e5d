"""Which results of detection are shown and searched."""

from typing import Any

import pytest

from photo_pipeline.detectors.genres import MIN_MATCH
from photo_pipeline.detectors.labels import GROUPS
from photo_pipeline.detectors.vocabulary import vocabulary
from photo_pipeline.domain.photo import DETECT, StageSlot
from photo_pipeline.domain.values.moderation import Gate, Moderation
from photo_pipeline.domain.values.search.label_rules import (
    ANIMALS,
    GENRES_NOT_WITH_PEOPLE,
    IMAGENET,
    NEVER,
    NOT_WITH_PEOPLE,
    PEOPLE,
    allow_labels,
    shown_facts,
)
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.views.document import status_document
from photo_pipeline.domain.views.review_item import review_item
from photo_pipeline.domain.views.summary import summary
from photo_pipeline.runtime.urls.public_url import UNKNOWN
from support.labels import allowing
from support.pipeline import make_photo

FACE = {"faces": [{"box": [0, 0, 1, 1], "score": 0.95}]}


def named(kind: str, **scores: float) -> dict[str, Any]:
    return {kind: [{"name": name, "score": score} for name, score in scores.items()]}


def test_rules_name_only_what_the_models_find() -> None:
    assert {*IMAGENET, *GROUPS} >= NEVER | NOT_WITH_PEOPLE | ANIMALS
    assert {*IMAGENET, *(word.name for word in vocabulary())} >= PEOPLE
    assert MIN_MATCH.keys() >= GENRES_NOT_WITH_PEOPLE
    assert {IMAGENET[index] for index in GROUPS["monkey"]} <= NEVER
    animal_groups = {name for name, classes in GROUPS.items() if IMAGENET[min(classes)] in ANIMALS}
    assert animal_groups <= ANIMALS | NEVER
    assert ANIMALS & {"puffer", "abacus"} == {"puffer"}  # the last animal, and the first thing


def test_stored_demeaning_labels_are_neither_shown_nor_searched() -> None:
    labels = named("labels", gorilla=0.9, diaper=0.5, abaya=0.4, rifle=0.3, crib=0.2)
    slot = StageSlot(facts=labels | named("groups", monkey=0.9))
    photo = make_photo((DETECT,)).model_copy(update={"stages": {DETECT: slot}})
    assert status_document(photo).detection == named("labels", crib=0.2) | {"groups": []}
    assert summary(photo).labels == ["crib"]
    assert list(review_item(photo, Moderation(gate=Gate.HOLD), UNKNOWN).labels) == ["crib"]
    assert IndexedFacts.of(slot.facts).tags == ("crib",)


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        pytest.param(named("groups", dog=0.6), "ashcan beagle dog", id="nobody"),
        pytest.param(FACE | named("groups", dog=0.6), "person", id="portrait"),
        pytest.param(FACE | named("groups", dog=0.9), "beagle dog person", id="certain dog"),
        pytest.param(FACE | named("groups", monkey=0.9), "person", id="certain monkey"),
        pytest.param(
            named("tags", person=0.6) | named("groups", dog=0.9), "person", id="no animal"
        ),
        pytest.param(FACE | named("tags", animal=0.6), "animal beagle person", id="with an animal"),
    ],
)
def test_person_is_no_animal_and_no_rubbish(facts: dict[str, Any], expected: str) -> None:
    labels = named("labels", beagle=0.3, ashcan=0.2)
    assert IndexedFacts.of(facts | labels).tags == tuple(expected.split())


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        pytest.param({}, "macro nature wildlife", id="nobody"),
        pytest.param(FACE, "nature person", id="face"),
        pytest.param(named("tags", person=0.6), "nature person", id="tag"),
        pytest.param(named("labels", groom=0.8), "nature person", id="label"),
        pytest.param(FACE | named("tags", animal=0.9), "animal nature person", id="with an animal"),
    ],
)
def test_person_is_neither_wildlife_nor_macro(facts: dict[str, Any], expected: str) -> None:
    names = ("nature", "macro", "wildlife")
    genres = [{"name": name, "score": 0.5, "detail": True} for name in names]
    with_genres = facts | {"tags": [*facts.get("tags", ()), *genres]}
    assert IndexedFacts.of(with_genres).tags == tuple(expected.split())


def test_operators_own_names_are_not_filtered() -> None:
    own = named("tags", gorilla=0.9, person=0.6) | named("rules", rifle=0.7)
    own["objects"] = [{"label": "revolver", "score": 0.8}]
    assert shown_facts(own) == own
    assert IndexedFacts.of(own).tags == ("gorilla", "person", "revolver")


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        (FACE | named("tags", buffet=0.9, food=0.7), {"buffet": 0.9, "food": 0.7, "person": 0.7}),
        (FACE | named("tags"), {"person": 0.5}),
        (named("tags", wedding=0.8), {"wedding": 0.8, "person": 0.8}),
        (named("tags") | named("labels", ballplayer=0.8), {"person": 0.5}),
        (named("tags") | named("labels", ballplayer=0.2), {}),
    ],
)
def test_other_results_add_the_tag_person(
    facts: dict[str, Any], expected: dict[str, float]
) -> None:
    assert shown_facts(facts)["tags"] == named("tags", **expected)["tags"]


def test_face_adds_no_tags_if_their_detector_has_not_run() -> None:
    assert shown_facts(FACE) == FACE


@pytest.mark.parametrize(
    ("allowed", "expected"),
    [(["Rifle", "crib"], ["rifle"]), (["ALL"], ["baboon", "mask", "rifle"])],
)
def test_allowed_labels_are_shown_and_searched(allowed: list[str], expected: list[str]) -> None:
    slot = StageSlot(facts=FACE | named("labels", baboon=0.4, mask=0.3, rifle=0.2))
    photo = make_photo((DETECT,)).model_copy(update={"stages": {DETECT: slot}})
    with allowing(*allowed):
        assert list(review_item(photo, Moderation(gate=Gate.HOLD), UNKNOWN).labels) == expected
        assert set(IndexedFacts.of(slot.facts).tags) == {*expected, "person"}


def test_misspelt_allowed_label_gets_a_suggestion() -> None:
    with pytest.raises(ValueError, match="'riffle' is not a withheld label; did you mean rifle"):
        allow_labels(["riffle"])
