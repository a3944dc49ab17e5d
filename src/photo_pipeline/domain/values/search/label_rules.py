"""Decide which results of detection are shown and searched: none may demean a person.

Stored facts keep what the models returned. The rules apply when the facts are read, so they also
cover photos that were stored before a rule was added. An operator's own objects, tags and rules are
not filtered. PHOTO_ALLOWED_LABELS exempts labels from the rules.
"""

import tomllib
from collections.abc import Iterable, Mapping
from importlib.resources import files
from typing import Any, Final

from photo_pipeline.domain.values.facts.detect import DetectFacts, ScoredName
from photo_pipeline.runtime.text.user_input import find_similar, find_word

IMAGENET: Final = tuple((files(__package__) / "imagenet.txt").read_text("utf-8").splitlines())
_RULES: Final = tomllib.loads((files(__package__) / "label_rules.toml").read_text("utf-8"))
NEVER: Final = frozenset(_RULES["never"])
NOT_WITH_PEOPLE: Final = frozenset(_RULES["not_with_people"])
GENRES_NOT_WITH_PEOPLE: Final = frozenset(_RULES["genres_not_with_people"])
_IMAGENET_ANIMALS: Final = IMAGENET[:398]  # ImageNet lists the animals first
ANIMALS: Final = frozenset((*_IMAGENET_ANIMALS, *_RULES["animal_groups"]))
PEOPLE: Final = frozenset(_RULES["people"])
# The labels to withhold from a photo of a person, depending on whether it also shows an animal.
_WITH_PERSON_AND_ANIMAL: Final = NEVER | NOT_WITH_PEOPLE
_WITH_PERSON_ALONE: Final = _WITH_PERSON_AND_ANIMAL | ANIMALS

PERSON: Final = "person"
MIN_LIKELY_SCORE: Final = 0.5
MIN_CERTAIN_SCORE: Final = 0.8
"""In tests, portraits got the group ``dog`` with scores of up to 0.65."""

ALL: Final = "all"
_NEVER_BY_TAG: Final = {name.casefold(): name for name in NEVER}

_allowed: frozenset[str] = frozenset()


def allow_labels(names: Iterable[str]) -> None:
    """Exempt the labels *names*, or ALL, in this process. Raise ValueError for an unknown name."""
    global _allowed  # noqa: PLW0603  # every status document, event and search key depends on it
    _allowed = parse_allowed_labels(names)


def parse_allowed_labels(names: Iterable[str]) -> frozenset[str]:
    known = (ALL, *sorted(_WITH_PERSON_ALONE), *IMAGENET)
    labels = set()
    for name in names:
        label = find_word(name, known)
        if label is None:
            similar = find_similar(name, known)
            hint = f"; did you mean {similar}?" if similar else ""
            raise ValueError(f"{name!r} is not a withheld label{hint}")
        labels.add(label)
    return _WITH_PERSON_ALONE if ALL in labels else _WITH_PERSON_ALONE & labels


def allowed_labels() -> frozenset[str]:
    return _allowed


def withheld_labels(tags: Iterable[str]) -> list[str]:
    """Return the labels among the lower-case *tags* that are withheld from every photo."""
    labels = {_NEVER_BY_TAG[tag] for tag in tags if tag in _NEVER_BY_TAG}
    return sorted(labels - _allowed)


def shown_facts(facts: Mapping[str, Any]) -> dict[str, Any]:
    """Return the *facts* of ``detect`` without demeaning names, and with the tag ``person``."""
    detection = DetectFacts(facts)
    shown = dict(facts)
    withheld = NEVER
    if shows_person(facts):
        withheld = _WITH_PERSON_AND_ANIMAL if _shows_animal(detection) else _WITH_PERSON_ALONE
        if detection.is_tagged:
            shown["tags"] = _tags_with_person(detection)
    for kind in facts.keys() & {"labels", "groups"}:
        shown[kind] = [
            each for each in facts[kind] if each["name"] not in withheld or each["name"] in _allowed
        ]
    return shown


def _tags_with_person(detection: DetectFacts) -> list[ScoredName]:
    """Return the tags for a photo of a person: with ``person``, and without demeaning genres."""
    tags = [*detection.main_tags]
    details = detection.tags[len(tags) :]
    if PERSON not in _names(tags):
        # `person` is the last main tag, with the lowest score, because the person may be small.
        score = min((tag["score"] for tag in tags), default=MIN_LIKELY_SCORE)
        tags.append({"name": PERSON, "score": score})
    return tags + [tag for tag in details if tag["name"] not in GENRES_NOT_WITH_PEOPLE]


def shows_person(facts: Mapping[str, Any]) -> bool:
    detection = DetectFacts(facts)
    names = _names(detection.tags) | _names(detection.labels, MIN_LIKELY_SCORE)
    return bool(detection.face_count or names & PEOPLE)


def may_misname_person(facts: Mapping[str, Any], names: Iterable[str]) -> bool:
    """Return whether the photo shows a person, and has none of *names* as a tag.

    A label is not enough: ImageNet puts a rider and a horse into the group ``dog``.
    """
    return shows_person(facts) and {PERSON, *_names(DetectFacts(facts).tags)}.isdisjoint(names)


def _shows_animal(detection: DetectFacts) -> bool:
    if detection.is_tagged:  # unlike ImageNet, the tagging model can tell people from animals
        return "animal" in _names(detection.tags)
    names = _names(detection.labels, MIN_CERTAIN_SCORE)
    names |= _names(detection.groups, MIN_CERTAIN_SCORE)
    return bool(names & (ANIMALS - NEVER))


def _names(found: Iterable[ScoredName], min_score: float = 0) -> set[str]:
    return {each["name"] for each in found if each.get("score", 0) >= min_score}
