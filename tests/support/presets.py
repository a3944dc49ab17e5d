"""Make presets from dotted keys, which tests can combine with ``|``."""

from dataclasses import replace
from typing import Any

from photo_pipeline.domain.presets.preset import Preset, make_presets
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.pipeline.stages import load
from support.pipeline import tiny_stage

STAGES = {
    "resize": load("resize"),
    "vision": replace(tiny_stage(ORIGINAL, "unused"), writes=lambda _: (), in_every_preset=False),
    "watermark": load("watermark"),
    "detect": load("detect"),
}


def preset_with(keys: dict[str, Any]) -> Preset:
    """Return a preset with these *keys*. Those below ``resize.renditions`` make one rendition."""
    root: dict[str, Any] = {}
    for path, value in keys.items():
        *parents, key = path.split(".")
        table = root
        for parent in parents:
            table = table.setdefault(parent, {})
        table[key] = value
    if rendition := root.get("resize", {}).get("renditions"):
        root["resize"]["renditions"] = [rendition]
    return make_presets({"web": root}, STAGES).named("web")
