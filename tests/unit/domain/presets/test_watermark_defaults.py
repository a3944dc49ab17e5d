"""What a watermark covers and restricts, and how it looks, if the preset does not say."""

import io
from dataclasses import replace

import pytest
from PIL import Image

from photo_pipeline.domain.presets.combining import preset_for_owner, preset_in_trash
from photo_pipeline.domain.presets.preset import Preset, make_presets
from photo_pipeline.domain.presets.restrictions import Stricter, added_restrictions
from photo_pipeline.domain.presets.stored import rendition_names
from photo_pipeline.domain.presets.visibility import Restriction
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.pipeline.stages.watermark import looks
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.settings import read_settings
from support.pictures import gaussian_noise, save
from support.pipeline import tiny_stage
from support.presets import STAGES, preset_with


def watermarked(preset: Preset) -> list[str]:
    return preset.stages["watermark"]["renditions"]


def public_and_clean(preset: Preset) -> set[str]:
    names = rendition_names(preset.stages)
    return {name for name in names if preset.restriction(name, "resize") is Restriction.NONE}


@pytest.mark.parametrize(
    ("sizes", "expected", "public"),
    [
        ([2048, 1280, 640, 320], ["2048", "1280"], {"640", "320"}),
        ([3840, 2048, 1280, 641, 640], ["2048", "1280", "3840", "641"], {"640"}),
        ([1600, 1200, 800, 400], ["1600", "1200", "800"], {"400"}),
        ([600, 300, 100], ["600", "300"], {"100"}),
    ],
)
def test_every_rendition_above_a_thumbnail_gets_a_watermark(sizes, expected, public) -> None:
    preset = preset_with({"resize.sizes": sizes, "watermark": True})

    assert watermarked(preset) == expected
    assert public_and_clean(preset) == public


@pytest.mark.parametrize(
    "keys", [{}, {"resize.delivery": True}, {"resize.renditions": {"name": "a", "width": 640}}]
)
def test_preset_with_only_thumbnails_gets_no_watermark(keys) -> None:
    keys = {"resize.sizes": [256]} | keys

    assert preset_with(keys) == preset_with(keys | {"watermark": False})


@pytest.mark.parametrize(
    "keys",
    [
        {"watermark": True},
        {"Watermark.opacity": 0.6},
        {"detect.blur_faces": ["256-watermarked"]},
        {"resize.sizes": [641, 256]},
    ],
)
def test_thumbnail_keeps_a_watermark_that_its_preset_needs(keys) -> None:
    assert "256" in watermarked(preset_with({"resize.sizes": [256]} | keys))


def test_copy_of_the_original_is_no_thumbnail() -> None:
    stages = {"resize": STAGES["resize"], "poster": tiny_stage(ORIGINAL, "poster")} | STAGES

    preset = make_presets({"avatar": {"resize": {"sizes": [256]}}}, stages).named("avatar")

    assert watermarked(preset) == ["256", "poster"]


def test_owners_edit_keeps_the_stored_watermark_of_a_thumbnail() -> None:
    stored = preset_with({"resize.sizes": [256], "watermark": True})

    assert preset_for_owner(stored, preset_with({"resize.sizes": [256]})) == stored


def test_web_keeps_its_small_pictures_and_its_animation_public() -> None:
    web = read_plans(read_settings({})).presets.named("web")

    assert watermarked(web) == ["1920", "1280", "share"]
    assert public_and_clean(web) == {"640", "320", "card", "motion"}


def test_large_animation_gets_no_watermark_and_is_not_public() -> None:
    motion = {"name": "motion", "longest_side": 1280, "format": "webp", "animation": "all"}
    preset = preset_with({"resize.renditions": motion})

    assert watermarked(preset) == ["2048", "1280"]
    assert public_and_clean(preset) == {"640", "320"}


def test_clean_rendition_is_public_only_below_every_watermarked_one() -> None:
    preset = preset_with({"watermark.renditions": ["2048", "640"]})

    assert public_and_clean(preset) == {"320"}


def test_presets_with_many_or_oddly_named_renditions_open() -> None:
    many = {"name": "more", "width": 900}
    crowded = preset_with({"resize.sizes": list(range(1000, 1016)), "resize.renditions": many})
    odd = {"name": "3840-watermarked", "width": 100}
    taken = preset_with({"resize.sizes": [3840, 2048, 1280], "resize.renditions": odd})

    STAGES["watermark"].typed(crowded.stages["watermark"])
    assert public_and_clean(crowded) == {"more"}
    assert watermarked(taken) == ["2048", "1280"]
    assert "3840" not in public_and_clean(taken)


def test_blurred_copies_are_as_restricted_as_their_sources() -> None:
    sources = ["1280", "1280-watermarked", "640"]
    preset = preset_with({"detect.blur_faces": sources})

    levels = [preset.restriction(f"{name}-blurred", "detect") for name in sources]

    assert levels == [Restriction.REDIRECTED, Restriction.NONE, Restriction.NONE]


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("640", Restriction.NONE),
        ("1280-watermarked", Restriction.NONE),
        ("1280", Restriction.REDIRECTED),
        (ORIGINAL, Restriction.REDIRECTED),
    ],
)
def test_pictures_of_other_stages_are_as_restricted_as_their_sources(source, expected) -> None:
    stages = STAGES | {"poster": replace(tiny_stage(source, "poster"), after="detect")}

    preset = make_presets({}, stages).named("default")

    assert preset.restriction("poster", "poster") is expected


@pytest.mark.parametrize(
    "looser",
    [
        {"watermark": False},
        {"watermark.unmarked": "served"},
        {"watermark.renditions": ["2048"]},
    ],
)
def test_default_is_a_restriction_that_a_photo_keeps(looser) -> None:
    default = preset_with({})
    other = preset_with(looser)

    assert Stricter.ACCESS in added_restrictions(default, other)
    assert Stricter.ACCESS not in added_restrictions(other, default)
    for kept in (preset_in_trash(default, other), preset_for_owner(other, default)):
        assert public_and_clean(kept) == {"640", "320"}


def test_trash_does_not_enlarge_a_clean_thumbnail() -> None:
    own = preset_with({"resize.renditions": {"name": "small", "width": 300}})
    new = preset_with({"resize.renditions": {"name": "small", "width": 3000}, "watermark": False})

    assert preset_in_trash(own, new).stages["resize"] == own.stages["resize"]


def test_default_text_names_no_creator_that_the_metadata_drop() -> None:
    assert preset_with({}).stages["watermark"]["text"] == "© {year} {creator}"
    assert preset_with({"resize.metadata.keep": []}).stages["watermark"]["text"] == "© {year}"


FAINT_LOOK = ["2048", {"name": "1280", "opacity": 0.3}]


@pytest.mark.parametrize(
    ("keys", "contrasts"),
    [
        ({"watermark.opacity": 0.5}, [3, 3]),
        ({"watermark.opacity": 0.3}, [1, 1]),
        ({"watermark.opacity": 0.3, "watermark.contrast": 2}, [2, 2]),
        ({"watermark.renditions": FAINT_LOOK}, [3, 1]),
        ({"watermark.renditions": FAINT_LOOK, "watermark.contrast": 3}, [3, 3]),
        (
            {
                "watermark.opacity": 0.3,
                "watermark.renditions": ["2048", {"name": "1280", "opacity": 0.8}],
            },
            [1, 3],
        ),
    ],
)
def test_low_opacity_is_kept_unless_the_preset_sets_a_contrast(keys, contrasts) -> None:
    parameters = STAGES["watermark"].typed(preset_with(keys).stages["watermark"])

    assert [style.contrast for style in looks(parameters).values()] == contrasts


def test_stored_preset_keeps_its_contrast() -> None:
    stored = preset_with({}).stages["watermark"] | {"opacity": 0.3}

    assert STAGES["watermark"].typed(stored).contrast == 3


def copy_of(stage: str, keys: dict) -> bytes:
    """Return the copy that *stage* makes of the rendition `small`."""
    preset = preset_with({"resize.sizes": [], "watermark.text": "x", **keys})
    small = keys["resize.renditions"]
    source = save(gaussian_noise((96, 64), 40).convert("RGB"), small["format"].upper())
    parameters = STAGES[stage].typed(preset.stages[stage])
    (copy,) = STAGES[stage].transform({"small": source}, parameters).pictures
    assert Image.open(io.BytesIO(copy.data)).size == (96, 64)
    return copy.data


@pytest.mark.parametrize(
    ("source_format", "options", "equal_quality"),
    [
        ("webp", {}, 92),
        ("avif", {}, 92),
        ("jpeg", {"progressive": True}, 92),
        ("jpeg", {"format": "avif"}, 85),
        ("webp", {"format": "jpeg"}, 88),
    ],
)
def test_watermarked_copy_inherits_the_quality(source_format, options, equal_quality) -> None:
    small = {"name": "small", "width": 96, "format": source_format, "quality": 92}

    def copy_with(**more) -> bytes:
        keys = {"resize.renditions": small, "watermark.encoding": options | more}
        return copy_of("watermark", keys)

    assert copy_with() == copy_with(quality=equal_quality)
    assert copy_with() != copy_with(quality=70)


@pytest.mark.slow
def test_blurred_copy_inherits_the_quality() -> None:
    small = {"name": "small", "width": 96, "format": "webp", "quality": 92}
    keys = {"resize.renditions": small, "detect.rendition": "small", "detect.blur_faces": ["small"]}
    keys |= {"detect.detectors": ["faces"]}

    assert copy_of("detect", keys) == copy_of("detect", keys | {"detect.blur_encoding.quality": 92})
