"""Presets of each release have the same parameters, value for value.

Recipe hashes and preset versions are made of them: any difference would regenerate every rendition.
Each release has written its own ``effective_presets.json``.
"""

import json
from pathlib import Path

import pytest

from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.stages import load
from released.archives import stored_by
from released.presets import effective_presets
from released.releases import RELEASES

CORRECTED = {
    "everything": {"withheld": "1000-blurred", "withheld_stages": "detect"},
    "for-sale": {
        **dict.fromkeys(("withheld", "reserved"), "160-blurred"),
        **dict.fromkeys(("withheld_stages", "reserved_stages"), "detect"),
    },
}
"""Releases served the blurred copy of a picture that is withheld for its missing watermark."""


@pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)
def test_released_presets_have_the_same_parameters_and_version(release: Path) -> None:
    presets = effective_presets(stored_by(release) / "presets.toml")
    text = (stored_by(release) / "effective_presets.json").read_text()
    for name, released in json.loads(text).items():
        if (
            name == "print-proof"
        ):  # its watermarks are closer since 0.2.0, so that they cover each face
            continue
        current = presets[name]
        for field, corrected in CORRECTED.get(name, {}).items():
            assert set(current[field]) == {*released.pop(field), corrected}
        stages = Preset.model_validate({"name": name, **released}).stages
        for stage, parameters in stages.items():  # as workers read them from a photo
            assert load(stage).typed(parameters).model_dump(mode="json") == parameters
        watermark = released["stages"].get("watermark", {})
        if watermark.get("text") == "© Photo Pipeline" and not watermark["image"]:
            watermark["text"] = "Photo Pipeline"  # releases drew a false copyright
            assert released.pop("version") != current["version"], "these photos are outdated"
        if name in {"default", "web"}:
            released.pop("description", None)  # it now names the watermark
        assert released.items() <= current.items()
