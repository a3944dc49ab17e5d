"""Warnings about a watermark that protects less, or looks worse, than its author expects."""

from collections.abc import Iterator, Mapping
from math import isfinite
from typing import Any, Final

from photo_pipeline.domain.names import OWN_PRESETS
from photo_pipeline.domain.presets.detect import blurred_name
from photo_pipeline.domain.presets.encoding import AUTO, QUALITY, Encoding
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.presets.quality import equal_quality, quality_table, watermark_encoding
from photo_pipeline.domain.presets.stored import (
    WATERMARK_TEXT,
    StoredStages,
    rendition_bounds,
    renditions_to_blur,
    unmarked_access,
    watermarked_source,
)
from photo_pipeline.domain.presets.visibility import Restriction
from photo_pipeline.domain.presets.warnings import PresetWarning
from photo_pipeline.domain.stage import ORIGINAL
from photo_pipeline.text.user_input import find_word

_WATERMARK: Final = "watermark"


def watermark_warnings(
    preset: Preset, table: Mapping[str, Any], own_table: Mapping[str, Any]
) -> Iterator[PresetWarning]:
    """Yield the warnings about the watermark of an own *preset*.

    *own_table* has the preset's lines in the file, and *table* also those of ``["*"]``. A stored
    preset has all defaults, so only the tables show what the operator has decided.
    """
    if _WATERMARK not in preset.stages:
        return
    key = find_word(_WATERMARK, table)
    lines = table[key] if key and isinstance(table[key], Mapping) else {}
    is_shared = table != own_table and not find_word(_WATERMARK, own_table)
    author = OWN_PRESETS if is_shared else preset.name
    if not find_word("text", lines):
        yield from _default_text_warnings(author, preset.stages)
    if not lines:  # the operator has not asked for a watermark, and the first warning says so
        return
    if not find_word("unmarked", lines):
        yield from _clean_picture_warnings(author, preset)
    # An agency lists only its small renditions, and sells the larger ones with signed URLs.
    if not find_word("renditions", lines) or unmarked_access(preset.stages) == "withheld":
        yield from _largest_rendition_warnings(preset)
    yield from _quality_warnings(preset)


def _default_text_warnings(author: str, stages: StoredStages) -> Iterator[PresetWarning]:
    watermark = stages[_WATERMARK]
    if watermark["image"] is None and not all(map(_has_own_content, watermark["renditions"])):
        yield PresetWarning(
            key=f"{author}.watermark.text",
            problem=f'the preset draws the default text "{WATERMARK_TEXT}" on your photos',
            remedy="set your own text, or write watermark = false",
        )


def _has_own_content(entry: str | Mapping[str, Any]) -> bool:
    return isinstance(entry, Mapping) and bool(entry["text"] or entry["image"])


def _clean_picture_warnings(author: str, preset: Preset) -> Iterator[PresetWarning]:
    renditions = rendition_bounds(preset.stages)
    blurred = [name for name in renditions_to_blur(preset.stages) if name in renditions]
    clean = [*renditions, *map(blurred_name, blurred)]
    public = [name for name in clean if preset.restriction(name) is Restriction.NONE]
    if public and preset.serve is Serve.PUBLIC:
        yield PresetWarning(
            key=f"{author}.watermark.unmarked",
            problem=f"anybody gets pictures without the watermark, such as /photos/ID/{public[0]}",
            remedy='set unmarked = "signed", and run reprocess --outdated; '
            'if they are meant to be public, set unmarked = "served"',
        )


def _largest_rendition_warnings(preset: Preset) -> Iterator[PresetWarning]:
    watermarked = _watermarked_names(preset.stages)
    if ORIGINAL in watermarked:
        return
    sides = _uncropped_sides(preset.stages)
    largest_watermarked = max((sides.get(name, 0) for name in watermarked), default=0)
    larger = [name for name, side in sides.items() if side > largest_watermarked]
    if not larger:
        return
    is_served = unmarked_access(preset.stages) == "served"
    effect = "visitors get it clean" if is_served else "visitors never get that size"
    names = ", ".join(f'"{name}"' for name in (*larger, *watermarked))
    yield PresetWarning(
        key=f"{preset.name}.watermark.renditions",
        problem=f"the rendition {larger[0]} is larger than every watermarked one, so {effect}",
        remedy=f"set renditions = [{names}]",
    )


def _uncropped_sides(stages: StoredStages) -> dict[str, float]:
    """Return the longest side that the preset gives each rendition of the whole photo."""
    tables = stages.get("resize", {}).get("renditions", ())
    crops = {table["name"] for table in tables if table["fit"] == "fill"}
    return {
        name: max(filter(isfinite, bounds))
        for name, bounds in rendition_bounds(stages).items()
        if name not in crops
    }


def _quality_warnings(preset: Preset) -> Iterator[PresetWarning]:
    """Yield a warning for the first copy that does not keep the high quality of its rendition."""
    for name in _watermarked_names(preset.stages):
        source = quality_table(preset.stages, name)
        encoding = Encoding.model_validate(watermark_encoding(preset.stages, name))
        if source is None or encoding.quality is not None:
            continue
        named_format = source.values.get("format", AUTO)
        source_format = "jpeg" if named_format == AUTO else named_format
        copy_format = source_format if encoding.format == AUTO else encoding.format
        keeps_quality = source_format == "jpeg" and encoding == Encoding()
        if keeps_quality or "png" in (source_format, copy_format):
            continue
        if source.quality > QUALITY[source_format]:
            quality = equal_quality(source.quality, source_format, copy_format)
            yield PresetWarning(
                key=f"{preset.name}.watermark.encoding.quality",
                problem=f"{name} has the quality {source.quality}, but its watermarked copy gets "
                f"the default, {QUALITY[copy_format]}",
                remedy=f"set encoding.quality = {quality}",
            )
            return


def _watermarked_names(stages: StoredStages) -> list[str]:
    return [watermarked_source(entry) for entry in stages[_WATERMARK]["renditions"]]
