"""Show the checks and restrictions of each own preset, including its shared lines."""

from typing import Final

from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.errors import SettingsError
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.finding import Finding, ok
from photo_pipeline.runtime.settings import Settings

_CHECKS: Final = (
    *("rules", "rule_thresholds", "review_text", "review_words", "review_codes", "review_stages"),
    *("blur_faces", "blur_plates"),
)
"""The parameters of ``detect`` that are off by default, and hold or blur photos."""


def read_own_presets(settings: Settings) -> list[Preset]:
    """Return the site's own presets; none without a presets file, or if a preset is invalid."""
    if settings.process.presets_file is None:
        return []
    try:
        presets = read_plans(settings).presets
    except SettingsError:  # another check reports it
        return []
    return [preset for preset in presets if preset.name in presets.own_names]


async def describe(preset: Preset) -> Finding:
    parts = [f"gate {preset.gate}", f"serve {preset.serve}"]
    parts.append("watermark" if "watermark" in preset.stages else "no watermark")
    if detect := preset.stages.get("detect"):
        parts += [f"detect.{name}" for name in _CHECKS if detect.get(name)]
    else:
        parts.append("no detection")
    return ok(", ".join(parts))
