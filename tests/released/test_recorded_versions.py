"""``recover`` recognises the preset versions in the recovery records of a release."""

import json

from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.settings import read_settings
from released.archives import stored_by
from released.releases import RELEASES

(WITH_TOLERANCE,) = (release for release in RELEASES if release.name == "7a24534")


def test_exact_sizes_do_not_make_an_unchanged_preset_unknown() -> None:
    """Otherwise ``recover`` would make every photo of that preset private."""
    stored = stored_by(WITH_TOLERANCE)
    recorded = json.loads((stored / "effective_presets.json").read_text())
    environment = {
        "PHOTO_PRESETS_FILE": str(stored / "presets.toml"),
        "PHOTO_SIGNING_SECRETS": "x" * 32,
    }
    preset = read_plans(read_settings(environment)).presets.named("signed")
    assert recorded["signed"]["stages"]["resize"]["tolerance"] == 0.05
    assert preset.stages["resize"]["tolerance"] == 0
    assert preset.is_recorded_as(recorded["signed"]["version"])
    assert not preset.changed(on_demand=False).is_recorded_as(recorded["signed"]["version"])
