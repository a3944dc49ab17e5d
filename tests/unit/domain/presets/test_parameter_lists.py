"""Somebody has decided for each parameter whether on-demand sizes and gates depend on it."""

from typing import Any

import pytest

from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.keys import documented_keys
from photo_pipeline.domain.presets.preset import Preset, make_presets
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.domain.presets.restrictions import is_stricter
from photo_pipeline.domain.presets.stored import moderation_parameters, on_demand_options
from photo_pipeline.stages import load_all

NOT_IN_ON_DEMAND_OPTIONS = {
    "sizes": "the URL gives the size",
    "renditions": "the URL gives the size and the format",
    "quality": "applies only to `sizes`",
    "tolerance": "on-demand sizes are exact",
    "wide_gamut": "`SizedPicture.parameters` adds it, outside of the hash",
    "focal_point": "`SizedPicture.parameters` adds it, unless the photo has its own",
}
"""Add a new parameter of ``resize`` here with a reason, or to ``on_demand_options``."""

NOT_IN_MODERATION_PARAMETERS = {
    "rendition": "follows the preset's sizes, whose changes wait for reprocessing",
    "min_group": "no rule reads groups",
    "min_object": "no rule reads objects",
    "colours": "no rule reads colours",
    "read_text": "only stores the text",
    "blur_faces": "restricts pictures, which `adds_restriction` compares",
    "unblurred": "restricts pictures, which `adds_restriction` compares",
    "blur_score": "changes only the blurred copies",
    "blur_encoding": "changes only the blurred copies",
}
"""Add a new parameter of ``detect`` here with a reason, or to ``moderation_parameters``."""


def test_each_resize_parameter_is_decided_for_on_demand_sizes() -> None:
    keys = documented_keys(ResizeParameters)
    listed = on_demand_options({"resize": dict.fromkeys(keys)})
    assert sorted([*listed, *NOT_IN_ON_DEMAND_OPTIONS]) == keys


def test_each_detect_parameter_is_decided_for_gates() -> None:
    keys = documented_keys(DetectParameters)
    names_as_values = {key: key for key in keys}
    listed = moderation_parameters({"detect": names_as_values})
    assert sorted([*listed, *NOT_IN_MODERATION_PARAMETERS]) == keys


def gated(detect: dict[str, Any]) -> Preset:
    return make_presets({"shop": {"gate": "hold", "detect": detect}}, load_all()).named("shop")


@pytest.mark.parametrize(
    "change", [{"extra_tags": ["vape"]}, {"min_tag": 0.2}, {"min_face": 0.6}, {"min_label": 0.9}]
)
def test_parameters_of_tags_change_a_gate_only_with_rules(change: dict[str, Any]) -> None:
    rules = {"rules": {"banned": ["a vape", "a person"]}}
    assert is_stricter(gated(rules | change), gated(rules))
    assert not is_stricter(gated(change), gated({}))
