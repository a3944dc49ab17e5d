"""For generated pairs of presets, a combination runs, and publishes no more than it may."""

import random
from itertools import product
from typing import Any, NamedTuple

import pytest

from photo_pipeline.domain.presets.combining import (
    combinations,
    preset_before_detection,
    preset_for_older_job,
)
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.restrictions import added_restrictions
from support.presets import STAGES, preset_with

OPTIONS: list[dict[str, Any]] = [
    {"serve": "signed"},
    {"on_demand": False},
    {"gate": "block"},
    {"resize.metadata.keep": []},
    {"resize.metadata.keep": ["caption", "creator"]},
    {"resize.renditions.name": "card", "resize.renditions.longest_side": 250},
    {"resize.renditions.name": "card", "resize.renditions.longest_side": 500},
    {"watermark.unmarked": "served"},
    {"watermark.unmarked": "signed"},
    {"watermark.unmarked": "withheld"},
    {"watermark.text": "other"},
    {"detect.review": 0.1},
    {"detect.review_codes": True},
    {"detect.review_words": ["sale"]},
    {"detect.rules": {"banned": ["a gun"]}},
    {"detect.rules": {"banned": ["a vape"]}},
    {"vision": True, "detect.review_stages": ["vision"]},
]


def generated_preset(seed: int) -> Preset:
    chance = random.Random(seed)  # noqa: S311
    sizes = chance.sample([200, 300, 400], chance.randint(1, 3))
    marked = [str(side) for side in sizes[: chance.randint(1, 2)]]
    keys = {"resize.sizes": sizes, "watermark.renditions": marked}
    keys["gate"] = chance.choice(["off", "hold"])
    if chance.random() < 0.25:
        suffix = chance.choice(["", "-watermarked"])
        keys["detect.blur_faces"] = [name + suffix for name in marked]
    for option in chance.sample(OPTIONS, chance.randint(0, 5)):
        keys |= option
    return preset_with(keys)


class Picture(NamedTuple):
    side: int
    changes: set[str]  # `watermarked` and `blurred`
    metadata: set[str]

    def is_within(self, other: Picture) -> bool:
        shows_no_more = self.side <= other.side and self.changes >= other.changes
        return shows_no_more and self.metadata <= other.metadata


def public_pictures(preset: Preset) -> list[Picture]:
    """Ask the stages what they make, and check that each finds its inputs."""
    resize = STAGES["resize"].typed(preset.stages["resize"])
    sides = {each.name: each.longest_side for each in resize.wanted}
    made = {"original"}
    pictures = []
    for stage, values in preset.stages.items():
        parameters = STAGES[stage].typed(values)
        assert made.issuperset(STAGES[stage].reads(parameters))
        for name in STAGES[stage].writes(parameters):
            made.add(name)
            source, *changes = name.split("-")
            if preset.serve == "public" and not preset.restriction(name, stage):
                pictures.append(Picture(sides[source], set(changes), set(resize.metadata.keep)))
    return pictures


def shows_no_more(preset: Preset, limit: Preset) -> bool:
    allowed = public_pictures(limit)
    return all(any(map(each.is_within, allowed)) for each in public_pictures(preset))


def held_photos(preset: Preset) -> set[object]:
    if preset.gate == "off":
        return set()
    detect = STAGES["detect"].typed(preset.stages["detect"])
    held = {"hold", preset.gate, *detect.phrases, *detect.review_words, *detect.review_stages}
    if detect.review_codes:
        held.add("code")
    return held | {score for score in (0.05, 0.15, 0.5) if score >= detect.review}


@pytest.fixture(scope="module")
def pairs() -> list[tuple[Preset, ...]]:
    return list(product(map(generated_preset, range(20)), repeat=2))


def test_older_job_leaves_the_restrictions_of_both(pairs: list[tuple[Preset, Preset]]) -> None:
    for own, of_job in pairs:
        both = preset_for_older_job(own, of_job)
        result = both if added_restrictions(both, own) else own

        assert shows_no_more(result, own), (own, of_job)
        assert shows_no_more(result, of_job), (own, of_job)
        assert held_photos(result) == held_photos(own) | held_photos(of_job)
        assert result.on_demand == (own.on_demand and of_job.on_demand)
        assert both in [*combinations(of_job, [own]), *combinations(own, [of_job])]


def test_pending_photo_gets_the_checks_of_both(pairs: list[tuple[Preset, Preset]]) -> None:
    for own, new in pairs:
        result = preset_before_detection(own, new)

        assert held_photos(result) == held_photos(own) | held_photos(new)
        assert public_pictures(result) == public_pictures(new)
