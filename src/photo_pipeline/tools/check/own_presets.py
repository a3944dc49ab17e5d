"""Show what each own preset does, if the site's file has the table ``["*"]``."""

from typing import Final

from photo_pipeline.domain.presets.preset import OWN_PRESETS, Preset
from photo_pipeline.errors import SettingsError
from photo_pipeline.roles.presets_file import make_plans, read_presets_file
from photo_pipeline.settings import Settings
from photo_pipeline.tools.check.finding import Finding, ok

_CHECKS: Final = (
    *("rules", "review_text", "review_words", "review_codes", "review_stages"),
    *("blur_faces", "blur_plates"),
)
"""The parameters of ``detect`` that are off by default, and hold or blur photos."""


def merged_presets(settings: Settings) -> list[Preset]:
    """Return the presets that have the lines of the shared table; none if a preset is invalid."""
    file = read_presets_file(settings.process.presets_file)
    if OWN_PRESETS not in file.tables:
        return []
    try:
        presets = make_plans(file, settings).presets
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
