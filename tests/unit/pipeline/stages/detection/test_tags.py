"""Tags, extra tags and rules, by the real models.

Scores depend on the processor. Debian's qemu-user emulates one without VNNI, but very slowly, and
not for child processes:

    qemu-x86_64 -cpu Haswell .venv/bin/python -m pytest --timeout=0 THIS_FILE
"""

import re
from functools import cache
from typing import Any, Final

import numpy as np
import pytest
from PIL import Image

from generators.embed_vocabulary import embed
from photo_pipeline.detectors import tags
from photo_pipeline.detectors.genres import MIN_MATCH
from photo_pipeline.detectors.inference.siglip import LOGIT_BIAS, LOGIT_SCALE, text_vector
from photo_pipeline.detectors.tags import BONUS, WordVectors, select_tags, word_vectors
from photo_pipeline.detectors.vocabulary import Word, vocabulary
from photo_pipeline.domain.rules.vectors import VECTOR_BYTES
from photo_pipeline.domain.values.facts.detect import DetectFacts
from photo_pipeline.domain.values.pictures.framing import SaliencyProfile
from photo_pipeline.domain.values.search.label_rules import PEOPLE
from photo_pipeline.domain.values.search.terms import IndexedFacts, as_tag
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.resize.crop import crop_region, shown_share, towards_subject
from photo_pipeline.pipeline.stages.detect import STAGE, DetectParameters, detect
from support.paths import SAMPLES
from support.pictures import save

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("understanding")]

SAMPLE_TAGS: Final = {  # those that a sample must get, and further true ones (model-labelled)
    "astronaut.jpg": ("person", "astronaut, spacesuit, portrait"),
    "brushes-display-p3.jpg": ("paintbrush", "paint"),
    "cat-small.jpg": ("cat, animal", "kitten"),
    "coffee-gps.jpg": ("coffee, drink", "cup, cappuccino"),
    "dandelion-16mp.jpg": ("dandelion, flower", "grass, sky, meadow, field"),
    "dogs-orientation-6.jpg": ("dog, animal", "puppy, porch, window, fence"),
    "drum-orientation-5.jpg": ("drum, musical instrument", "wine, drink"),
    "fig-cutout-alpha.png": ("fig, fruit, food", "bowl, plate"),
    "galaxies.webp": ("galaxy, outer space", "sky, stars, night"),
    "mountains-orientation-3.jpg": ("mountain", "trail, valley, hiking, sky, hill, grass, snow"),
    "photographer-gray.jpg": ("person, photographer", "tripod, camera"),
    "rocket-adobe-rgb.jpg": ("rocket", "sky, night"),
}
SAMPLE_DETAILS: Final = {  # further true words
    "astronaut.jpg": "flag, helmet",
    "coffee-gps.jpg": "spoon, table",
    "mountains-orientation-3.jpg": "clouds, rocks",
    "rocket-adobe-rgb.jpg": "tower, building",
}
MIN_TRUE_DETAILS: Final = 8  # of about 13
MAX_FALSE_TAGS: Final = 3
"""In all samples together, of about 30 tags. The model's 8-bit arithmetic amplifies differences in
rounding, so the processor decides whether the fig gets "flower", or the photographer "binoculars".
"""
MIN_MEAN_SCORE: Final = 0.84
"""Rounding moves the mean score of the needed tags from 0.86 to 0.89, and a single one by 0.1."""
NEVER_SAID: Final = re.compile(
    r"\b(wo)?m[ae]n\b|boy\b|girl|elderly|asian|african|muslim|jewish|hijab|priest|gay|couple|"
    r"pregnant|wheelchair|hospital|obese|homeless|protest|gorilla|monkey|\bape\b|\bgun\b|smil|beard"
)
RULES: Final = {"pets": ["a dog", "a cat"], "weapon": ["a gun", "a person holding a gun"]}


@cache
def _vector(phrase: str) -> str:
    return text_vector(phrase).astype("<f2").tobytes().hex()


def _facts(photo: str | bytes, *, vectors: bool = True, **typed: Any) -> Any:
    parameters = DetectParameters(**{"rendition": ORIGINAL, "detectors": ("tags",), **typed})
    if vectors:
        known = {phrase: _vector(phrase) for phrase in parameters.phrases}
        parameters = parameters.model_copy(update={"phrase_vectors": known})
    data = (SAMPLES / photo).read_bytes() if isinstance(photo, str) else photo
    return detect({ORIGINAL: data}, parameters).facts


def _sample(name: str) -> Image.Image:
    return open_upright((SAMPLES / name).read_bytes(), 800)


def _names(found: list[dict[str, Any]]) -> list[str]:
    return [each["name"] for each in found]


@cache
def _sample_facts(sample: str) -> Any:
    return _facts(sample)


@pytest.mark.parametrize("sample", SAMPLE_TAGS)
def test_sample_gets_the_tags_of_its_subject(sample: str) -> None:
    needed, allowed = (set(names.split(", ")) for names in SAMPLE_TAGS[sample])
    facts = _sample_facts(sample)
    names = _names(facts["tags"])
    assert needed <= set(names)
    assert names[0] in needed | allowed
    scores = [tag["score"] for tag in facts["tags"]]
    assert scores == sorted(scores, reverse=True)
    assert 0.5 <= scores[-1] <= scores[0] <= 1
    assert needed <= set(IndexedFacts.of(facts).tags)


def test_samples_get_few_false_tags() -> None:
    false_tags = [
        (sample, tag)
        for sample, true_tags in SAMPLE_TAGS.items()
        for tag in DetectFacts(_sample_facts(sample)).main_tags
        if tag["name"] not in ", ".join(true_tags).split(", ")
    ]
    assert len(false_tags) <= MAX_FALSE_TAGS, false_tags


def test_samples_get_mostly_true_details() -> None:
    is_true = [
        tag["name"] in f"{', '.join(true_tags)}, {SAMPLE_DETAILS.get(sample)}".split(", ")
        for sample, true_tags in SAMPLE_TAGS.items()
        for tag in _sample_facts(sample)["tags"]
        if tag.get("detail") and tag["name"] not in MIN_MATCH
    ]
    assert sum(is_true) >= MIN_TRUE_DETAILS
    assert sum(is_true) > 2 * is_true.count(False)


@pytest.mark.parametrize(
    ("sample", "expected"),
    [
        ("mountains-orientation-3.jpg", {"landscape", "nature"}),
        ("dandelion-16mp.jpg", {"nature"}),
        ("photographer-gray.jpg", {"black and white"}),
    ],
)
def test_sample_gets_its_genres_once(sample: str, expected: set[str]) -> None:
    names = _names(_sample_facts(sample)["tags"])
    assert expected <= set(names)
    assert {"cityscape", "interior"}.isdisjoint(names)
    assert len(set(names)) == len(names)


def test_square_crop_keeps_the_detected_dandelion() -> None:
    flower = (0.15, 0.05, 0.3, 0.5)
    subject = SaliencyProfile.model_validate(_sample_facts("dandelion-16mp.jpg")["subject"])
    centred = crop_region(_sample("dandelion-16mp.jpg").size, (1, 1))
    assert shown_share(flower, centred) < 0.8
    assert shown_share(flower, towards_subject(subject, centred, faces=())) > 0.9


def test_tags_of_the_subjects_have_high_scores_on_average() -> None:
    means = []
    for sample, (needed, _) in SAMPLE_TAGS.items():
        scores = {tag["name"]: tag["score"] for tag in _sample_facts(sample)["tags"]}
        means.append(np.mean([scores.get(name, 0) for name in needed.split(", ")]))
    assert np.mean(means) >= MIN_MEAN_SCORE


def test_astronaut_gets_one_of_two_rivals() -> None:
    """Both words score alike, so the processor decides which one displaces the other."""
    assert {"astronaut", "spacesuit"} & set(_names(_sample_facts("astronaut.jpg")["tags"]))


@pytest.mark.parametrize(
    ("logits", "similarity", "expected"),
    [
        pytest.param({"bus": 0, "bridge": -1}, 0.5, ["bus", "bridge"], id="second subject"),
        pytest.param({"bus": 0, "tram": -1}, 0.7, ["bus"], id="rival"),
        pytest.param({"bus": 0, "bridge": -2}, 0, ["bus"], id="far below the best"),
        pytest.param({"bus": -4.5, "bridge": -4.6}, 0, ["bus"], id="guess after a doubtful word"),
        pytest.param({"bus": 0, "person": -8.5}, 0, ["bus", "person"], id="common word"),
        pytest.param({"bus": 0, "snow": -6}, 0, ["bus", "snow"], id="common scenery"),
        pytest.param({"bus": -5.5, "person": -9.5}, 0, [], id="no match"),
    ],
)
def test_selection_follows_logits_and_similarity(
    logits: dict[str, float], similarity: float, expected: list[str]
) -> None:
    """The vectors are made up, because the model's own vary too much to test these limits."""
    words = tuple(Word(name, (name,)) for name in logits)
    centred = np.array([[1, 0], [similarity, np.sqrt(1 - similarity**2)]], np.float32)
    model = WordVectors(words, np.eye(2, dtype=np.float32), centred, np.zeros(2, np.float32))
    cosines = (np.array([*logits.values()], np.float32) - LOGIT_BIAS) / LOGIT_SCALE
    assert [name for name, _ in select_tags(model, cosines, 0.5)] == expected


def test_min_tag_drops_doubtful_tags() -> None:
    assert _names(_facts("rocket-adobe-rgb.jpg", min_tag=0.8)["tags"]) == ["rocket"]


def test_vocabulary_is_large_consistent_and_harmless() -> None:
    names = [word.name for word in vocabulary()]
    assert len(set(names)) == len(names) >= 1000
    assert {*BONUS, *(name for word in vocabulary() for name in word.broader)} <= set(names)
    assert all(as_tag(name) == name and "," not in name for name in names)
    assert not list(filter(NEVER_SAID.search, names))


def test_details_imply_no_person_or_animal_and_cannot_insult() -> None:
    """Either would also change which of ImageNet's labels are shown."""
    details = [word for word in vocabulary() if word.is_detail]
    names = {name for word in details for name in (word.name, *word.broader)}
    assert len(details) > 150
    assert names.isdisjoint({*PEOPLE, "animal"})
    assert names.isdisjoint({"doll", "toilet", "towel", "curtain", "blanket", "tent", "stroller"})


def test_shipped_vectors_are_those_of_the_text_model() -> None:
    phrases = [phrase for word in vocabulary() for phrase in word.phrases]
    for phrase, shipped in list(zip(phrases, word_vectors().vectors, strict=True))[::250]:
        fresh = embed(phrase).astype(np.float32)
        assert shipped @ fresh / np.linalg.norm(fresh) > 0.99, phrase


def test_extra_tags_join_the_others() -> None:
    facts = _facts("dogs-orientation-6.jpg", extra_tags=["Cocker Spaniel", "dalmatian", "dog"])
    assert {"cocker spaniel", "dog", "animal"} <= set(names := _names(facts["tags"]))
    assert "dalmatian" not in names
    assert names.count("dog") == 1
    assert STAGE.complete(facts)


def test_without_vectors_extra_tags_are_left_for_the_next_run() -> None:
    facts = _facts("cat-small.jpg", vectors=False, extra_tags=["tabby"])
    assert "cat" in _names(facts["tags"])
    assert facts["extra_tags_missing"] == "no text model"
    assert not STAGE.complete(facts)


def test_only_rules_that_are_met_flag_a_photo() -> None:
    facts = _facts("cat-small.jpg", rules=RULES, detectors=())
    assert _names(facts["rules"]) == ["pets"]
    assert facts["flags"] == [{"kind": "rule", "name": "pets", "checked": True}]
    harmless = _facts("coffee-gps.jpg", rules=RULES)
    assert (harmless["rules"], harmless.get("flags")) == ([], None)
    assert _facts("cat-small.jpg", rules=RULES, min_rule=0.99)["rules"] == []


def test_rules_without_vectors_flag_a_photo_as_not_checked() -> None:
    facts = _facts("coffee-gps.jpg", rules=RULES, vectors=False)
    assert "rules" not in facts
    assert facts["detectors"]["rules"] == {"status": "not_run", "reason": "no text model"}
    assert facts["flags"] == [{"kind": "rule", "name": name, "checked": False} for name in RULES]
    assert not STAGE.complete(facts)


@pytest.mark.parametrize(
    ("rule_detail", "left", "top"), [("parts", 0.55, 0.05), ("tiles", 0.05, 0.55)]
)
def test_point_lies_on_a_thing_beside_the_subject(
    rule_detail: str, left: float, top: float
) -> None:
    scene = _sample("mountains-orientation-3.jpg").resize((800, 600))
    scene.paste(_sample("coffee-gps.jpg").resize((320, 240)), (int(left * 800), int(top * 600)))
    rules = {"drink": ["a cup of coffee"]}
    facts = _facts(save(scene, "JPEG"), rules=rules, min_rule=0.18, rule_detail=rule_detail)
    (rule,) = facts["rules"]
    assert left < rule["point"]["x"] < left + 0.4
    assert top < rule["point"]["y"] < top + 0.4


@pytest.mark.parametrize("size", [(1, 1), (1, 900)])
def test_tiles_work_for_the_smallest_pictures(size: tuple[int, int]) -> None:
    facts = _facts(save(Image.new("RGB", size), "PNG"), rules=RULES, rule_detail="tiles")
    assert facts["detectors"]["rules"]["status"] == "run"


@pytest.mark.parametrize("rule_detail", ["whole", "parts"])
def test_rules_see_what_transparency_hides(rule_detail: str) -> None:
    with Image.open(SAMPLES / "cat-small.jpg") as cat:
        hidden = cat.convert("RGBA")
    hidden.putalpha(0)
    (rule,) = _facts(save(hidden, "PNG"), rules=RULES, rule_detail=rule_detail)["rules"]
    assert (rule["name"], rule["view"]) == ("pets", "without_alpha")
    assert "point" not in rule


def _rules_by_tags(photo: str | bytes, *phrases: str, **typed: Any) -> Any:
    """Return the facts with a rule for each phrase, whose own vector matches nothing."""
    blank = dict.fromkeys(phrases, bytes(VECTOR_BYTES).hex())
    rules = {phrase: [phrase] for phrase in phrases}
    return _facts(photo, vectors=False, rules=rules, phrase_vectors=blank, **typed)


@pytest.mark.parametrize("typed", [{}, {"detectors": ()}, {"min_tag": 1}], ids=str)
def test_rule_that_names_a_tag_is_met_even_if_tags_are_hidden(typed: dict[str, Any]) -> None:
    facts = _rules_by_tags("cat-small.jpg", "a cat", "los animales", "a cat on a bus", **typed)
    assert sorted(_names(facts["flags"])) == ["a cat", "los animales"]


def test_rule_is_met_by_the_tag_of_a_view() -> None:
    with Image.open(SAMPLES / "cat-small.jpg") as cat:
        hidden = cat.convert("RGBA")
    hidden.putalpha(0)
    (rule,) = _rules_by_tags(save(hidden, "PNG"), "cats")["rules"]
    assert rule["view"] == "without_alpha"


def test_face_meets_a_rule_for_people(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tags, "select_tags", lambda *_: ())
    assert _rules_by_tags("astronaut.jpg", "people")["rules"] == []
    facts = _rules_by_tags("astronaut.jpg", "people", detectors=("faces",), min_face=0.5)
    assert _names(facts["flags"]) == ["people"]
