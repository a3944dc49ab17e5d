"""Presets with ``detect.review_stages``: errors, warnings, and combinations with other presets."""

from dataclasses import replace
from typing import Any

import pytest

from photo_pipeline.domain.presets.combining import (
    preset_before_detection,
    preset_for_owner,
    preset_in_trash,
)
from photo_pipeline.domain.presets.preset import Preset, Presets, make_presets
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.errors import InvalidPresetError
from photo_pipeline.pipeline.stages import load
from support.pipeline import tiny_stage

VISION = replace(tiny_stage(ORIGINAL, "heat-map"), in_every_preset=False)
STAGES = {
    "resize": load("resize"),
    "vision": VISION,
    "judging": replace(VISION, writes=lambda _: (), judge=lambda _: "violence"),
    "watermark": load("watermark"),
    "detect": load("detect"),
    "late": replace(VISION, writes=lambda _: ()),
}
CHECKED = {"gate": "hold", "vision": True, "detect": {"review_stages": ["vision"]}}
BLURRED = {"detect": {"blur_faces": ["1280"]}}


def presets(table: dict[str, Any]) -> Presets:
    return make_presets({"web": table}, STAGES)


def preset(table: dict[str, Any]) -> Preset:
    return presets(table).named("web")


@pytest.mark.parametrize("stage", ["unknown", "judging", "late", "resize", "detect"])
def test_listed_stage_must_be_an_own_stage_before_detect(stage: str) -> None:
    table = CHECKED | {"late": True, "detect": {"review_stages": [stage]}}
    with pytest.raises(InvalidPresetError, match=r"web.detect.review_stages.*available: vision\)"):
        presets(table)


@pytest.mark.parametrize(
    ("table", "key", "remedy"),
    [
        (CHECKED | {"gate": "off"}, "web.detect.review_stages", 'gate = "hold"'),
        (CHECKED | {"judging": True}, "web.judging", "detect.review_stages"),
        ({"gate": "hold", "judging": True, "detect": False}, "web.judging", "run detect"),
    ],
)
def test_check_that_holds_no_photo_gets_a_warning(
    table: dict[str, Any], key: str, remedy: str
) -> None:
    (warning,) = presets(table).warnings
    assert warning.key == key
    assert remedy in warning.remedy


@pytest.mark.parametrize(
    "table",
    [
        CHECKED,
        {"gate": "off", "judging": True},
        {"judging": True, "detect": False},
        {"gate": "hold", "judging": True, "detect": {"review_stages": ["judging"]}},
    ],
)
def test_other_presets_get_no_warning(table: dict[str, Any]) -> None:
    assert presets(table).warnings == ()


@pytest.mark.parametrize(
    "own",
    [{"gate": "hold"}, {"gate": "hold", "vision": True}, CHECKED | {"vision": {"suffix": "old"}}],
)
def test_owners_edit_gets_the_current_check(own: dict[str, Any]) -> None:
    assert preset_for_owner(preset(own), preset(CHECKED)) == preset(CHECKED)


def test_photo_that_keeps_its_stages_gets_the_check_but_no_further_picture() -> None:
    combined = preset_for_owner(preset(BLURRED), preset(CHECKED))

    assert list(combined.stages) == ["resize", "watermark", "vision", "detect"]
    assert combined.stages["detect"]["review_stages"] == ["vision"]
    assert combined.withholds("heat-map", "vision")  # it would show the faces
    assert not combined.withholds("1280-blurred", "detect")


@pytest.mark.parametrize("combine", [preset_in_trash, preset_before_detection])
@pytest.mark.parametrize("new", [{"late": True}, {"detect": False}, {"vision": {"suffix": "new"}}])
def test_photo_keeps_its_check_with_its_gate(combine: Any, new: dict[str, Any]) -> None:
    own = preset(CHECKED)
    combined = combine(own, preset(new | {"gate": "off"}))

    order = list(combined.stages)
    assert order.index("vision") < order.index("detect")
    assert combined.stages["vision"] == own.stages["vision"]
    assert combined.stages["detect"]["review_stages"] == ["vision"]


def test_pending_photo_is_held_if_its_check_gets_other_parameters() -> None:
    new = preset(CHECKED | {"vision": {"suffix": "new"}})

    combined = preset_before_detection(preset(CHECKED), new)

    assert (combined.stages["vision"]["suffix"], combined.stages["detect"]["review"]) == ("new", 0)
