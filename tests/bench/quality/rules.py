"""Measure rules and one-word searches against COCO's annotations.

A thing must be found if its boxes cover MIN_AREA of the photo. A match is a false alarm if the
photo has no such thing at all. Smaller things are counted separately.
"""

import json
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Final, NamedTuple

from bench.quality.table import Row, share
from photo_pipeline.detectors.inference.siglip import text_vector
from photo_pipeline.detectors.vocabulary import named_tags
from photo_pipeline.domain.facts.detect import DetectFacts
from photo_pipeline.domain.presets.detect import DEFAULT_MIN_RULE, DetectParameters
from photo_pipeline.domain.search.label_rules import may_misname_person, shows_person
from photo_pipeline.domain.search.terms import SearchTerms
from photo_pipeline.domain.stage import ORIGINAL
from photo_pipeline.search.demeaning import PERSON_FILE, classifier, is_demeaning
from photo_pipeline.search.server import min_cosine
from photo_pipeline.search.vector_math import Vector, as_array, mean_vector
from photo_pipeline.settings.sections import SearchSettings
from photo_pipeline.transforms.detect import detect

MIN_AREA: Final = 0.05
MIN_CASES: Final = 5  # with fewer photos of a thing, the table does not name it as missed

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

Areas = Mapping[str, float]
"""The share of a photo that each thing covers."""

_text_vector: Final = cache(text_vector)


class Analysed(NamedTuple):
    """What the stage ``detect`` has found in a photo."""

    detection: DetectFacts
    vector: Vector


def measure(photos: Path) -> list[Row]:
    areas = read_areas(photos)
    things = sorted({thing for each in areas.values() for thing in each})
    common = {thing: _with_article(thing) for thing in SPANISH_PLURALS}
    others = {thing: _with_article(thing) for thing in things if thing not in common}
    phrases = [*common.values(), *SPANISH_PLURALS.values(), *others.values(), *ABSENT]
    judged = list(zip(analyse(list(areas), phrases), areas.values(), strict=True))
    return [
        _row(f"{len(common)} rules such as `a dog`", common, _meets_rule, judged),
        _row("the same as Spanish plurals", SPANISH_PLURALS, _meets_rule, judged),
        _row(f"rules for {len(others)} other things", others, _meets_rule, judged),
        _row(f"{len(ABSENT)} rules such as `a gun`", _bare(ABSENT), _meets_rule, judged),
        _row(f"{len(common)} searches such as `about=dog`", _bare(common), is_found, judged),
        _row(f"searches for {len(others)} other things", _bare(others), is_found, judged),
    ]


def read_areas(folder: Path) -> Mapping[Path, Areas]:
    """Return the things in each annotated photo of *folder*."""
    areas: dict[Path, dict[str, float]] = {}
    for file in sorted(folder.glob("instances*.json")):
        coco = json.loads(file.read_bytes())
        images = {each["id"]: each for each in coco["images"]}
        categories = {each["id"]: each for each in coco["categories"]}
        areas |= {folder / each["file_name"]: defaultdict(float) for each in images.values()}
        for annotation in coco["annotations"]:
            image = images[annotation["image_id"]]
            category = categories[annotation["category_id"]]
            _, _, width, height = annotation["bbox"]
            area = width * height / (image["width"] * image["height"])
            things = areas[folder / image["file_name"]]
            things[category["name"]] += area
            if category["supercategory"] in BROADER:
                things[category["supercategory"]] += area
    if not areas:
        raise SystemExit(f"{folder} has no annotations in instances*.json")
    return {file: things for file, things in areas.items() if file.exists()}


def analyse(files: Sequence[Path], phrases: Sequence[str] = ()) -> list[Analysed]:
    """Run the stage on *files*, with a rule for each of *phrases*."""
    parameters = DetectParameters(
        rendition=ORIGINAL,
        detectors=("tags", "labels", "faces"),
        rules={phrase: [phrase] for phrase in phrases},
        min_rule=DEFAULT_MIN_RULE,
        phrase_vectors={each: _text_vector(each).astype("<f2").tobytes().hex() for each in phrases},
    )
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
    return not tags.isdisjoint(SearchTerms.of(facts).tags) and not may_misname_person(facts, tags)


def counts_as_person(photo: Analysed) -> bool:
    weights, threshold = classifier(PERSON_FILE)
    return float(photo.vector @ weights) > threshold or shows_person(photo.detection.stored)


@cache
def _min_cosine(text: str) -> float:
    return min_cosine(_text_vector(text), mean_vector(), SearchSettings().min_match)


def _meets_rule(phrase: str, photo: Analysed) -> bool:
    return any(rule["name"] == phrase for rule in photo.detection.rules)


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
    judged: Sequence[tuple[Analysed, Areas]],
) -> Row:
    """Judge the phrase for each thing on each photo."""
    large = defaultdict(list)
    absent = defaultdict(list)
    small = []
    for thing, phrase in phrases.items():
        for photo, areas in judged:
            is_match = matches(phrase, photo)
            if thing not in areas:
                absent[thing].append(is_match)
            elif areas[thing] >= MIN_AREA:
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


def _rate(results: Sequence[bool]) -> float:
    return sum(results) / len(results)


def _total(results: Mapping[str, Sequence[bool]]) -> str:
    return share(sum(map(sum, results.values())), sum(map(len, results.values())))
