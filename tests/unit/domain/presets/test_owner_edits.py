"""An owner's edit never loosens the photo's preset, and never escapes a stricter one."""

from typing import Any

import pytest

from photo_pipeline.domain.moderation import Gate
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.owner_edits import preset_for_owner
from photo_pipeline.domain.presets.plans import Plans
from photo_pipeline.domain.presets.preset import Preset, Serve, make_presets
from photo_pipeline.stages import load_all

STAGES = load_all()
WITHHELD = {"watermark": {"unmarked": "withheld"}}
STRICTER: list[tuple[dict[str, Any], dict[str, Any]]] = [
    ({}, {"gate": "hold"}),
    ({"gate": "hold"}, {"gate": "block"}),
    ({}, {"serve": "signed"}),
    ({}, {"on_demand": False}),
    ({"watermark": False}, WITHHELD),
    ({"watermark": {"unmarked": "signed"}}, WITHHELD),
    ({}, {"detect": {"blur_faces": ["1280"]}}),
]


def preset(table: dict[str, Any]) -> Preset:
    return make_presets({"web": table}, STAGES).named("web")


@pytest.mark.parametrize(("loose", "strict"), STRICTER)
def test_stricter_preset_applies(loose: dict[str, Any], strict: dict[str, Any]) -> None:
    assert preset_for_owner(preset(loose), preset(strict)) == preset(strict)
    assert preset_for_owner(preset(strict), preset(loose)) == preset(strict)


def test_other_changes_wait_for_reprocessing() -> None:
    own = preset({"gate": "hold"})
    assert preset_for_owner(own, preset({"gate": "hold", "resize": {"sizes": [99]}})) is own


def test_new_rule_of_a_gate_applies() -> None:
    current = preset({"gate": "hold", "detect": {"review_codes": True}})
    assert preset_for_owner(preset({"gate": "hold"}), current) is current


@pytest.mark.parametrize("detect", [False, True, {"blur_faces": ["1280"]}])
def test_new_gate_applies_without_the_loss_of_the_watermark(detect: object) -> None:
    own = preset({**WITHHELD, "detect": detect})
    moderated = {"gate": "hold", "detect": {"detectors": ["unsafe"], "review": 0.1}}
    current = preset(
        {**moderated, "serve": "signed", "watermark": False, "resize": {"sizes": [99]}}
    )
    chosen = preset_for_owner(own, current)
    assert (chosen.gate, chosen.serve, chosen.withheld) == (Gate.HOLD, Serve.SIGNED, own.withheld)
    assert chosen.version not in (own.version, current.version)
    assert Plans(make_presets({}, STAGES), STAGES).stages_of(chosen) == tuple(STAGES)
    parameters = DetectParameters.model_validate(chosen.stages["detect"])
    assert (parameters.review, parameters.rendition) == (0.1, "1280" if detect else "original")
    assert bool(parameters.blur_faces) is isinstance(detect, dict)
