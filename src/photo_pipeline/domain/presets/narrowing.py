"""Remove from a preset the pictures and the metadata that another preset does not have."""

from collections.abc import Collection
from typing import Any

from photo_pipeline.domain.presets.detect import blurred_name
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.presets.restrictions import blurs_more, surplus_pictures
from photo_pipeline.domain.presets.stored import (
    blur_lists,
    blur_score,
    kept_groups,
    rendition_names,
    renditions_to_blur,
    substitute_bounds,
    watermarked_source,
)
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.domain.values.texts.groups import Group, with_implied


def narrowed(preset: Preset, limit: Preset) -> Preset:
    """Return *preset* within *limit*. If no picture would remain, all need signed URLs instead."""
    fields = _without_pictures(preset, surplus_pictures(preset, limit)).model_dump()
    stages = fields["stages"]
    kept = with_implied(kept_groups(preset.stages))
    allowed = kept & with_implied(kept_groups(limit.stages))
    if allowed != kept and "resize" in stages:
        if Group.CREATOR in allowed:
            allowed -= {Group.ORIGIN}  # implied
        metadata = stages["resize"].setdefault("metadata", {})
        metadata["keep"] = sorted(map(str, allowed))
    if blurs_more(limit, preset):
        stages["detect"]["blur_score"] = blur_score(limit.stages)
    return Preset.model_validate(fields)


def _without_pictures(preset: Preset, pictures: set[str]) -> Preset:
    if not pictures:
        return preset
    dropped = set(pictures)
    dropped |= {f"{name}-watermarked" for name in dropped}
    dropped |= {blurred_name(name) for name in dropped}

    fields = preset.model_dump()
    needed = [rendition_names(preset.stages), *substitute_bounds(preset.stages).values()]
    if any(dropped.issuperset(names) for names in needed):
        fields["serve"] = Serve.SIGNED
    else:
        _drop(dropped, fields["stages"])
    return Preset.model_validate(fields)


def _drop(pictures: Collection[str], stages: dict[str, Any]) -> None:
    resize = stages["resize"]
    resize["sizes"] = [side for side in resize["sizes"] if str(side) not in pictures]
    tables = resize.get("renditions", ())
    resize["renditions"] = [table for table in tables if table["name"] not in pictures]
    if watermark := stages.get("watermark"):
        watermark["renditions"] = [
            entry
            for entry in watermark["renditions"]
            if f"{watermarked_source(entry)}-watermarked" not in pictures
        ]
    if detect := stages.get("detect"):
        kept = [name for name in renditions_to_blur(stages) if blurred_name(name) not in pictures]
        for key in blur_lists(stages):
            # An empty list would leave its faces or plates sharp in the copies of the other list.
            detect[key] = [name for name in detect[key] if name in kept] or kept
        if detect["rendition"] in pictures:
            detect["rendition"] = ORIGINAL
