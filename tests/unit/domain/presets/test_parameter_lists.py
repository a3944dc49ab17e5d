"""Somebody has decided for each parameter what it restricts, and if on-demand sizes use it."""

from typing import Any

import pytest

from photo_pipeline.domain.presets.combining import preset_before_detection, preset_for_older_job
from photo_pipeline.domain.presets.keys import documented_keys
from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.presets.preset import OWN_KEYS
from photo_pipeline.domain.presets.rendition import RenditionParameters
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.domain.presets.restrictions import Stricter, added_restrictions
from photo_pipeline.domain.presets.stored import on_demand_options
from photo_pipeline.pipeline.stages import load_all
from support.presets import preset_with

NOT_IN_ON_DEMAND_OPTIONS = {
    "sizes": "the URL gives the size",
    "renditions": "the URL gives the size and the format",
    "delivery": "it is never the source of a size",
    "quality": "`size_sources.py` converts it, outside of the hash",
    "tolerance": "on-demand sizes are exact",
    "wide_gamut": "`SizedPicture.parameters` adds it, outside of the hash",
    "focal_point": "`SizedPicture.parameters` adds it, unless the photo has its own",
}
"""Add a new parameter of ``resize`` here with a reason, or to ``on_demand_options``."""

GATED = {"gate": "hold"}
WITH_RULES = GATED | {"detect.rules": {"banned": ["a vape"]}}
BLURRED = {"detect.blur_faces": ["1280"]}
PROOF = {"watermark.unmarked": "withheld"}
CARD = {"resize.renditions.name": "card"}
BOX = CARD | {"resize.renditions.width": 800, "resize.renditions.height": 600}
DROPS = Stricter.RENDITIONS | Stricter.CONTENT

RESTRICTING: list[tuple[dict[str, Any], str, Any, Stricter]] = [
    ({}, "serve", "signed", Stricter.ACCESS),
    ({}, "on_demand", False, Stricter.ACCESS),
    ({"watermark.unmarked": "served"}, "watermark.unmarked", "redirected", Stricter.ACCESS),
    ({}, "watermark.unmarked", "signed", Stricter.ACCESS),
    ({}, "detect.blur_faces", ["1280"], Stricter.ACCESS),
    ({}, "detect.blur_plates", ["1280"], Stricter.ACCESS),
    (BLURRED, "detect.blur_plates", ["1280"], Stricter.ACCESS),
    ({"detect.blur_plates": ["1280"]}, "detect.blur_faces", ["1280"], Stricter.ACCESS),
    (BLURRED | {"detect.unblurred": "signed"}, "detect.unblurred", "withheld", Stricter.ACCESS),
    ({"gate": "off"}, "gate", "hold", Stricter.GATE),
    (GATED, "gate", "block", Stricter.GATE),
    (
        GATED | {"detect.detectors": ["unsafe"]},
        "detect.detectors",
        ["unsafe", "tags"],
        Stricter.CHECKS,
    ),
    (GATED, "detect.review", 0.1, Stricter.CHECKS),
    (GATED, "detect.block", 0.5, Stricter.CHECKS),
    (GATED, "detect.review_codes", True, Stricter.CHECKS),
    (GATED, "detect.review_text", ["phone"], Stricter.CHECKS),
    (GATED, "detect.review_words", ["sale"], Stricter.CHECKS),
    (GATED | {"vision": True}, "detect.review_stages", ["vision"], Stricter.CHECKS),
    (GATED, "detect.rules", {"banned": ["a vape"]}, Stricter.CHECKS),
    (WITH_RULES, "detect.rules", {"banned": ["a vape", "a gun"]}, Stricter.CHECKS),
    (WITH_RULES, "detect.min_rule", 0.1, Stricter.CHECKS),
    (WITH_RULES, "detect.rule_thresholds", {"banned": 0.1}, Stricter.CHECKS),
    (
        WITH_RULES | {"detect.rule_thresholds": {"banned": 0.5}},
        "detect.rule_thresholds",
        {},
        Stricter.CHECKS,
    ),
    (WITH_RULES, "detect.rule_detail", "tiles", Stricter.CHECKS),
    (WITH_RULES, "detect.extra_tags", ["vape"], Stricter.CHECKS),
    (WITH_RULES, "detect.min_tag", 0.2, Stricter.CHECKS),
    (WITH_RULES, "detect.min_label", 0.1, Stricter.CHECKS),
    (WITH_RULES, "detect.min_face", 0.6, Stricter.CHECKS),
    ({}, "resize.sizes", [2048, 1280], DROPS),
    (BOX, "resize.renditions.name", "tile", Stricter.RENDITIONS),
    (BOX, "resize.renditions.width", 400, Stricter.CONTENT),
    (BOX, "resize.renditions.height", 300, Stricter.CONTENT),
    (
        CARD | {"resize.renditions.longest_side": 800},
        "resize.renditions.longest_side",
        400,
        Stricter.CONTENT,
    ),
    ({}, "resize.metadata.keep", ["copyright"], Stricter.CONTENT),
    (PROOF, "watermark.renditions", ["1280"], Stricter.CONTENT),
    ({"detect.blur_faces": ["1280", "640"]}, "detect.blur_faces", ["640"], Stricter.CONTENT),
    ({"detect.blur_plates": ["1280", "640"]}, "detect.blur_plates", ["640"], Stricter.CONTENT),
    (BLURRED, "detect.blur_score", 0.4, Stricter.CONTENT),
]
"""A preset, one of its parameters, a stricter value, and what that value restricts."""

NOT_RESTRICTING = {
    "": ["description"],
    # These change how a picture looks, but not who gets it.
    # `delivery` is never public, and at least as restricted as the original.
    "resize.": ["quality", "tolerance", "hdr", "wide_gamut", "sharpen", "focal_point", "delivery"],
    "resize.renditions.": [
        *("format", "quality", "effort", "progressive", "chroma", "background"),
        *("fit", "gravity", "enlarge", "animation", "credentials"),
    ],
    "watermark.": [
        *("text", "fallback_text", "fonts", "font_files", "image", "image_file", "owner_logo"),
        *("tone", "opacity", "contrast", "position", "scale", "margin", "tile", "encoding"),
    ],
    # These add the operator's own texts.
    "resize.metadata.": ["data_mining", "alt_text"],
    # `rendition` follows the preset's sizes, and no check reads the results of the others.
    "detect.": ["rendition", "min_group", "min_object", "colours", "read_text", "blur_encoding"],
}
"""Add a new parameter here with a reason, or to ``RESTRICTING`` and ``added_restrictions``."""


def test_each_resize_parameter_is_decided_for_on_demand_sizes() -> None:
    keys = documented_keys(ResizeParameters)
    listed = on_demand_options({"resize": dict.fromkeys(keys)})
    assert sorted([*listed, *NOT_IN_ON_DEMAND_OPTIONS]) == keys


def test_each_parameter_is_classified() -> None:
    tables = {name: stage.parameters for name, stage in load_all().items()}
    tables["resize.metadata"] = MetadataParameters
    tables["resize.renditions"] = RenditionParameters
    keys = {f"{name}.{key}" for name, table in tables.items() for key in documented_keys(table)}

    restricting = {key for _, key, _, _ in RESTRICTING}
    others = [prefix + key for prefix, names in NOT_RESTRICTING.items() for key in names]
    assert sorted([*restricting, *others]) == sorted({*OWN_KEYS, *keys} - set(tables))


@pytest.mark.parametrize(("keys", "key", "value", "kind"), RESTRICTING)
def test_parameter_restricts(keys: dict[str, Any], key: str, value: Any, kind: Stricter) -> None:
    loose = preset_with(keys)
    strict = preset_with(keys | {key: value})

    assert added_restrictions(strict, loose) == kind
    assert not added_restrictions(strict, loose, ignore=kind)
    # An older job neither undoes the restriction, nor fails to add it.
    assert preset_for_older_job(strict, loose).version == strict.version
    if kind is not Stricter.RENDITIONS:  # of two names for one picture, the later one stays
        assert preset_for_older_job(loose, strict).version == strict.version
    if kind in Stricter.GATE | Stricter.CHECKS:
        assert preset_before_detection(strict, loose).version == strict.version


@pytest.mark.parametrize(
    ("key", "value"),
    [("extra_tags", ["vape"]), ("min_tag", 0.2), ("min_face", 0.6), ("min_label", 0.1)],
)
def test_parameters_of_tags_restrict_nothing_without_rules(key: str, value: Any) -> None:
    changed = preset_with(GATED | {f"detect.{key}": value})
    assert not added_restrictions(changed, preset_with(GATED))
