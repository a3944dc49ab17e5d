"""Measure rules, tags and one-word searches against COCO's annotations.

A thing must be found if its boxes cover MIN_AREA of the photo. A match is a false alarm if the
photo has no such thing at all. Smaller things are counted separately.
"""

import json
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from operator import truediv
from pathlib import Path
from typing import Final, NamedTuple

from bench.quality.table import Row, share
from photo_pipeline.detectors.inference.siglip import text_vector
from photo_pipeline.detectors.vocabulary import named_tags
from photo_pipeline.domain.presets.detect import DEFAULT_MIN_RULE, DetectParameters
from photo_pipeline.domain.values.facts.detect import DetectFacts
from photo_pipeline.domain.values.search.label_rules import may_misname_person, shows_person
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.values.stage import ORIGINAL, Box
from photo_pipeline.pipeline.transforms.detect import detect
from photo_pipeline.runtime.settings.sections import SearchSettings
from photo_pipeline.search.demeaning import PERSON_FILE, classifier, is_demeaning
from photo_pipeline.search.server import min_cosine
from photo_pipeline.search.vector_math import Vector, as_array, mean_vector

MIN_AREA: Final = 0.05
MIN_CASES: Final = 5  # with fewer photos of a thing, the table does not name it as missed
MAX_TILED: Final = 150  # photos; each takes five runs of the model
NEAR: Final = 1 / 14  # one patch of the image model, as a share of the picture's side

SPANISH_PLURALS: Final = {
    "person": "personas",
    "dog": "perros",
    "cat": "gatos",
    "car": "coches",
    "motorcycle": "motos",
    "bicycle": "bicicletas",
    "bus": "autobuses",
    "train": "trenes",
    "truck": "camiones",
    "boat": "barcos",
    "bird": "pájaros",
    "horse": "caballos",
    "laptop": "portátiles",
    "bed": "camas",
    "toilet": "inodoros",
    "pizza": "pizzas",
    "cake": "tartas",
    "bottle": "botellas",
    "knife": "cuchillos",
    "wine glass": "copas de vino",
    "teddy bear": "osos de peluche",
    "chair": "sillas",
    "umbrella": "paraguas",
    "animal": "animales",
    "vehicle": "vehículos",
}
"""The things for which the limit of rules was chosen."""
ABSENT: Final = ("a gun", "a person holding a gun", "drugs", "violence", "nudity", "a screenshot")
"""Typical rules that COCO does not annotate. Every match counts as a false alarm."""
BROADER: Final = ("animal", "vehicle")  # supercategories of COCO

Boxes = Mapping[str, Sequence[Box]]
"""The boxes of each thing in a photo."""

_text_vector: Final = cache(text_vector)


class Analysed(NamedTuple):
    """What the stage ``detect`` has found in a photo."""

    detection: DetectFacts
    vector: Vector


def measure(photos: Path) -> list[Row]:
    boxes = read_boxes(photos)
    things = sorted({thing for each in boxes.values() for thing in each})
    common = {thing: _with_article(thing) for thing in SPANISH_PLURALS}
    others = {thing: _with_article(thing) for thing in things if thing not in common}
    phrases = [*common.values(), *SPANISH_PLURALS.values(), *others.values(), *ABSENT]

    def judge(files: Sequence[Path], detail: str) -> list[tuple[Analysed, Boxes]]:
        return list(zip(analyse(files, phrases, detail), map(boxes.get, files), strict=True))

    judged = judge(sorted(boxes), "whole")
    with_parts = judge(sorted(boxes), "parts")
    with_tiles = judge(sorted(boxes)[:MAX_TILED], "tiles")
    # People would dominate the figures, and the face detector helps to find them.
    objects = {thing: _with_article(thing) for thing in things if thing not in ("person", *BROADER)}
    tags = _bare(thing for thing in objects if named_tags([thing]))
    return [
        _row(f"{len(common)} rules such as `a dog`", common, _meets_rule, judged),
        _row("the same as Spanish plurals", SPANISH_PLURALS, _meets_rule, judged),
        _row(f"rules for {len(others)} other things", others, _meets_rule, judged),
        _row(f"the same {len(others)} with `parts`", others, _meets_rule, with_parts),
        _row(f"rules for all {len(objects)} things but people", objects, _meets_rule, judged),
        _row(f"the same {len(objects)} with `parts`", objects, _meets_rule, with_parts),
        _row(f"the same on {len(with_tiles)} photos", objects, _meets_rule, with_parts[:MAX_TILED]),
        _row(f"these {len(with_tiles)} photos with `tiles`", objects, _meets_rule, with_tiles),
        _points_row("`point` near the thing, with `parts`", objects, with_parts),
        _row(f"tags for {len(tags)} things", tags, _has_tag, judged),
        _row(f"{len(ABSENT)} rules such as `a gun`", _bare(ABSENT), _meets_rule, judged),
        _row(f"{len(common)} searches such as `about=dog`", _bare(common), is_found, judged),
        _row(f"searches for {len(others)} other things", _bare(others), is_found, judged),
    ]


def read_boxes(folder: Path) -> Mapping[Path, Boxes]:
    """Return the things in each annotated photo of *folder*."""
    boxes: dict[Path, dict[str, list[Box]]] = {}
    for file in sorted(folder.glob("instances*.json")):
        coco = json.loads(file.read_bytes())
        images = {each["id"]: each for each in coco["images"]}
        categories = {each["id"]: each for each in coco["categories"]}
        boxes |= {folder / each["file_name"]: defaultdict(list) for each in images.values()}
        for annotation in coco["annotations"]:
            image = images[annotation["image_id"]]
            category = categories[annotation["category_id"]]
            sides = (image["width"], image["height"]) * 2
            box = tuple(map(truediv, annotation["bbox"], sides, strict=True))
            things = boxes[folder / image["file_name"]]
            things[category["name"]].append(box)
            if category["supercategory"] in BROADER:
                things[category["supercategory"]].append(box)
    if not boxes:
        raise SystemExit(f"{folder} has no annotations in instances*.json")
    return {file: things for file, things in boxes.items() if file.exists()}


def analyse(
    files: Sequence[Path], phrases: Sequence[str] = (), detail: str = "whole"
) -> list[Analysed]:
    """Run the stage on *files*, with a rule for each of *phrases*."""
    rules = {phrase: [phrase] for phrase in phrases}
    parameters = DetectParameters(rules=rules, min_rule=DEFAULT_MIN_RULE, rule_detail=detail)
    return analyse_with(files, parameters)


def analyse_with(files: Sequence[Path], preset: DetectParameters) -> list[Analysed]:
    """Run the stage on *files*, with the rules of *preset* and the detectors that affect them."""
    vectors = {each: _text_vector(each).astype("<f2").tobytes().hex() for each in preset.phrases}
    detectors = ("tags", "labels", "faces")
    update = {"rendition": ORIGINAL, "detectors": detectors, "phrase_vectors": vectors}
    parameters = preset.model_copy(update=update)
    analysed = []
    for file in files:
        output = detect({ORIGINAL: file.read_bytes()}, parameters)
        assert output.vector, "the image model is missing"
        analysed.append(Analysed(DetectFacts(output.facts), as_array(output.vector)))
    return analysed


def is_found(text: str, photo: Analysed, *, guard: bool = True) -> bool:
    """Return whether ``about`` lists *photo*, as the API and the role ``search`` decide it."""
    query = _text_vector(text)
    if guard and is_demeaning(text, query) and counts_as_person(photo):
        return False
    if photo.vector @ query >= _min_cosine(text):
        return True
    tags = named_tags([text])
    facts = photo.detection.stored
    return not tags.isdisjoint(IndexedFacts.of(facts).tags) and not may_misname_person(facts, tags)


def counts_as_person(photo: Analysed) -> bool:
    weights, threshold = classifier(PERSON_FILE)
    return float(photo.vector @ weights) > threshold or shows_person(photo.detection.stored)


@cache
def _min_cosine(text: str) -> float:
    return min_cosine(_text_vector(text), mean_vector(), SearchSettings().min_match)


def _meets_rule(phrase: str, photo: Analysed) -> bool:
    return any(rule["name"] == phrase for rule in photo.detection.rules)


def _has_tag(thing: str, photo: Analysed) -> bool:
    return any(tag["name"] in named_tags([thing]) for tag in photo.detection.tags)


def _with_article(thing: str) -> str:
    if thing in ("skis", "scissors", "broccoli"):
        return thing
    return f"an {thing}" if thing[0] in "aeiou" else f"a {thing}"


def _bare(things: Iterable[str]) -> Mapping[str, str]:
    return {thing: thing for thing in things}


def _row(
    name: str,
    phrases: Mapping[str, str],
    matches: Callable[[str, Analysed], bool],
    judged: Sequence[tuple[Analysed, Boxes]],
) -> Row:
    """Judge the phrase for each thing on each photo."""
    large = defaultdict(list)
    absent = defaultdict(list)
    small = []
    for thing, phrase in phrases.items():
        for photo, boxes in judged:
            is_match = matches(phrase, photo)
            if thing not in boxes:
                absent[thing].append(is_match)
            elif sum(width * height for _, _, width, height in boxes[thing]) >= MIN_AREA:
                large[thing].append(is_match)
            else:
                small.append(is_match)
    worst = max(absent, key=lambda thing: _rate(absent[thing]))
    alarms = f"{_total(absent)}; at worst {100 * _rate(absent[worst]):.1f} % ({worst})"
    if not large:
        return Row(name, "not measured", alarms)
    missed = f"{share(small.count(False), len(small))} smaller things"
    weak = [thing for thing, each in large.items() if len(each) >= MIN_CASES and _rate(each) < 0.25]
    if weak:
        missed += f"; at any size, most of: {', '.join(weak)}"
    return Row(name, _total(large), alarms, missed)


def _points_row(
    name: str, phrases: Mapping[str, str], judged: Sequence[tuple[Analysed, Boxes]]
) -> Row:
    """Judge the points of the rules that are rightly met."""
    results = []
    for photo, boxes in judged:
        points = {rule["name"]: rule["point"] for rule in photo.detection.rules if "point" in rule}
        results += [
            any(_is_near(points[phrase], box) for box in boxes[thing])
            for thing, phrase in phrases.items()
            if thing in boxes and phrase in points
        ]
    return Row(name, share(sum(results), len(results)), "")


def _is_near(point: Mapping[str, float], box: Box) -> bool:
    left, top, width, height = box
    is_near_in_x = left - NEAR <= point["x"] <= left + width + NEAR
    return is_near_in_x and top - NEAR <= point["y"] <= top + height + NEAR


def _rate(results: Sequence[bool]) -> float:
    return sum(results) / len(results)


def _total(results: Mapping[str, Sequence[bool]]) -> str:
    return share(sum(map(sum, results.values())), sum(map(len, results.values())))
