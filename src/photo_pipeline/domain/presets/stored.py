"""Read single values from the stage parameters that a preset stores as JSON.

These functions skip validation, because a stored preset may have parameters that the stages'
models refuse.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from math import inf
from typing import Any, Final, NamedTuple

from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.values.pictures.content_credentials import Choice, is_copy
from photo_pipeline.domain.values.stage import ORIGINAL

type StoredStages = Mapping[str, Mapping[str, Any]]
"""The type of ``Preset.stages``: the parameters of each stage, by stage name."""

WATERMARK_TEXT: Final = "© {year} {creator}"
DEFAULT_FALLBACK: Final = "© {year}"  # Every photo has a year, so this can always be drawn.
LEGACY_WATERMARK_TEXT: Final = "© Photo Pipeline"
LEGACY_WATERMARK_TEXTS: Final = (LEGACY_WATERMARK_TEXT, "Photo Pipeline")
"""Stored presets have one of these texts if their site had not chosen any."""
_LEGACY_TOLERANCE: Final = 0.05
SERVED: Final = "served"
REDIRECTED: Final = "redirected"
LEGIBLE_CONTRAST: Final = 3.0
"""A watermark's default contrast, which WCAG 2.2 requires for large text and graphics."""
BLUR_FACES: Final = "blur_faces"
BLUR_PLATES: Final = "blur_plates"
_BLUR_LISTS: Final = (BLUR_FACES, BLUR_PLATES)
_RULE_CHECKS: Final = ("rules", "min_rule", "rule_thresholds", "rule_detail")
_TEXT_CHECKS: Final = ("review_text", "review_words")
_TAG_PARAMETERS: Final = ("extra_tags", "min_tag", "min_label", "min_face")
"""These decide which tags a photo gets. A rule also matches if its phrase names such a tag."""


class Bounds(NamedTuple):
    """The largest size of a picture."""

    width: float = inf
    height: float = inf

    def fits_into(self, other: Bounds) -> bool:
        return self.width <= other.width and self.height <= other.height


def keeps_hdr(stages: StoredStages) -> bool:
    return bool(stages.get("resize", {}).get("hdr", True))


def keeps_wide_gamut(stages: StoredStages) -> bool:
    return bool(stages.get("resize", {}).get("wide_gamut"))


def makes_delivery(stages: StoredStages) -> bool:
    return bool(stages.get("resize", {}).get("delivery"))


def kept_groups(stages: StoredStages) -> Sequence[str]:
    groups = listed_groups(stages.get("resize", {}))
    return MetadataParameters().keep if groups is None else groups


def listed_groups(parameters: Mapping[str, Any]) -> Sequence[str] | None:
    """Return the metadata groups that *parameters* keep, or None if they do not say."""
    groups: Sequence[str] | None = parameters.get("metadata", {}).get("keep")
    return groups


def on_demand_options(stages: StoredStages) -> dict[str, Any]:
    """Return the parameters of ``resize`` that also apply to on-demand sizes."""
    resize = stages.get("resize", {})
    return {name: resize[name] for name in ("metadata", "hdr", "sharpen") if name in resize}


def default_focal_point(stages: StoredStages) -> Sequence[float] | None:
    """Return the point that crops keep if the photo has no focal point of its own."""
    point: Sequence[float] | None = stages.get("resize", {}).get("focal_point")
    return point


def rendition_names(stages: StoredStages) -> set[str]:
    """Return the names of the renditions that ``resize`` makes."""
    return set(rendition_bounds(stages))


def rendition_bounds(stages: StoredStages) -> dict[str, Bounds]:
    """Return the bounds of the renditions that ``resize`` makes, by name."""
    resize = stages.get("resize", {})
    bounds = {str(side): Bounds(side, side) for side in resize.get("sizes", ())}
    for table in resize.get("renditions", ()):
        side = table.get("longest_side") or inf
        bounds[table["name"]] = Bounds(table.get("width") or side, table.get("height") or side)
    return bounds


def substitute_bounds(stages: StoredStages) -> dict[str, dict[str, Bounds]]:
    """Return the bounds of the copies that stand in for restricted pictures, by stage and name."""
    bounds = rendition_bounds(stages)
    sources = watermarked_sources(stages)
    watermarked = {f"{name}-watermarked": bounds.get(name, Bounds()) for name in sources}
    bounds |= watermarked
    substitutes = {}
    if unmarked_access(stages) != SERVED:
        substitutes["watermark"] = watermarked
    if to_blur := renditions_to_blur(stages):
        substitutes["detect"] = {f"{name}-blurred": bounds.get(name, Bounds()) for name in to_blur}
    return substitutes


def watermarked_source(entry: str | Mapping[str, Any]) -> str:
    """Return the name in an *entry* of ``watermark.renditions``."""
    return entry if isinstance(entry, str) else str(entry["name"])


def watermarked_sources(stages: StoredStages) -> list[str]:
    """Return the names of the pictures that get a watermarked copy."""
    entries = stages.get("watermark", {}).get("renditions", ())
    return [watermarked_source(entry) for entry in entries]


def sets_quality(stages: StoredStages, name: str) -> bool:
    """Return whether the preset sets a quality for the rendition *name*, or for its source."""
    resize = stages.get("resize", {})
    name = name.removesuffix("-watermarked")
    named = (each for each in resize.get("renditions", ()) if each["name"] == name)
    table = next(named, resize)  # the renditions in `sizes` use the quality of the stage
    return table.get("quality") is not None


def credentials_choice(stages: StoredStages, name: str) -> Choice:
    """Return where the C2PA manifest of the rendition *name* goes. A copy follows its source."""
    tables = {table["name"]: table for table in stages.get("resize", {}).get("renditions", ())}
    sources = [source for source in tables if is_copy(name, source) or name == source]
    if not sources:
        return "auto"
    closest = max(sources, key=len)  # "a-b-blurred" is a copy of "a-b" rather than of "a"
    choice: Choice = tables[closest].get("credentials", "auto")
    return choice


def unmarked_access(stages: StoredStages) -> str:
    """Return who gets pictures without a watermark. A stored preset may lack the parameter."""
    return str(stages.get("watermark", {}).get("unmarked", SERVED))


def with_unmarked(stages: StoredStages, access: str) -> StoredStages:
    return {**stages, "watermark": {**stages["watermark"], "unmarked": access}}


def with_legacy_defaults(stages: StoredStages) -> Iterator[StoredStages]:
    """Yield *stages*, and each form in which a site may have stored them without choosing a value.

    A stored preset includes the defaults, and those of ``resize.tolerance``, ``watermark.text`` and
    ``watermark.unmarked`` may be legacy ones. That is no change by the operator.
    """
    forms = {name: [parameters] for name, parameters in stages.items()}
    resize = stages.get("resize", {})
    if resize.get("tolerance") == 0:
        forms["resize"].append({**resize, "tolerance": _LEGACY_TOLERANCE})
    watermark = stages.get("watermark", {})
    if watermark.get("text") in (WATERMARK_TEXT, DEFAULT_FALLBACK):
        accesses = [watermark]
        if watermark.get("unmarked") == REDIRECTED:
            without_access = {key: value for key, value in watermark.items() if key != "unmarked"}
            accesses += [without_access, {**watermark, "unmarked": SERVED}]
        for parameters, text in product(accesses, LEGACY_WATERMARK_TEXTS):
            forms["watermark"].append({**parameters, "text": text})
    for chosen in product(*forms.values()):
        yield dict(zip(forms, chosen, strict=True))


def analysed_picture(stages: StoredStages) -> str:
    return str(stages.get("detect", {}).get("rendition", ORIGINAL))


def reads_text(stages: StoredStages) -> bool:
    detect = stages.get("detect", {})
    return any(detect.get(name) for name in ("read_text", "review_text", "review_words"))


def renditions_to_blur(stages: StoredStages) -> Sequence[str]:
    detect = stages.get("detect", {})
    names = [name for key in _BLUR_LISTS for name in detect.get(key) or ()]
    return tuple(dict.fromkeys(names))


def blur_lists(stages: StoredStages) -> set[str]:
    """Return which of BLUR_FACES and BLUR_PLATES are set. Each applies to all blurred copies."""
    detect = stages.get("detect", {})
    return {key for key in _BLUR_LISTS if detect.get(key)}


def blurs_plates(stages: StoredStages) -> bool:
    return BLUR_PLATES in blur_lists(stages)


def blur_score(stages: StoredStages) -> float:
    return float(stages["detect"]["blur_score"])


def extra_tags(stages: StoredStages) -> Sequence[str]:
    return tuple(stages.get("detect", {}).get("extra_tags") or ())


def review_text(stages: StoredStages) -> Sequence[str]:
    return tuple(stages.get("detect", {}).get("review_text") or ())


def review_words(stages: StoredStages) -> Sequence[str]:
    return tuple(stages.get("detect", {}).get("review_words") or ())


def review_stages(stages: StoredStages) -> Sequence[str]:
    return tuple(stages.get("detect", {}).get("review_stages") or ())


def review_stage_parameters(stages: StoredStages) -> StoredStages:
    """Return the parameters of the stages whose flags hold a photo, in pipeline order."""
    listed = review_stages(stages)
    return {name: parameters for name, parameters in stages.items() if name in listed}


def holds_every_photo(stages: StoredStages) -> bool:
    return bool(stages.get("detect", {}).get("review") == 0)


def has_rules(stages: StoredStages) -> bool:
    return bool(stages.get("detect", {}).get("rules"))


def checks_text(stages: StoredStages) -> bool:
    detect = stages.get("detect", {})
    return any(detect.get(name) for name in _TEXT_CHECKS)


def stores_text(stages: StoredStages) -> bool:
    """Return whether detection reads the text in the picture, and keeps it."""
    return reads_text(stages) and not renditions_to_blur(stages)


def moderation_parameters(stages: StoredStages) -> list[Any]:
    """Return the parameters that affect the verdict: some of ``detect``, and its review stages."""
    names = ["detectors", "review", "block", "review_codes", "review_stages"]
    names += [*_RULE_CHECKS, *_TEXT_CHECKS]
    if has_rules(stages):
        names += _TAG_PARAMETERS
    values = [stages.get("detect", {}).get(name) for name in names]
    return [*values, *review_stage_parameters(stages).items()]
