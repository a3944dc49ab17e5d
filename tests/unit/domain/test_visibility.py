"""Who gets a picture; a derived one is at least as restricted as its source."""

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.presets.visibility import Access, Restriction
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.pictures.edit import LastEdit, PhotoEdit
from photo_pipeline.domain.values.stage import EDITED, Picture
from photo_pipeline.domain.views.document import placeholder
from photo_pipeline.pipeline.stages import load_all
from photo_pipeline.pipeline.worker.execution.stage_runner import make_rendition, with_slot
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.site.check.processing import check_presets
from support.pipeline import make_photo


def preset_of(**table):
    return make_presets({"p": table}, load_all()).named("p")


def verdict(value):
    return {"moderation": Moderation(gate=Gate.HOLD, verdict=value)}


def cropped(*, original_released):
    last = LastEdit(
        at=utc_now(), revision=1, original_size=(2, 2), original_released=original_released
    )
    return {"edit": PhotoEdit(crop=(0, 0, 0.5, 0.5)), "last_edit": last}


SIGNED = {"serve": "signed"}
SERVING = {"watermark": {"unmarked": "served"}}
RESERVING = {"watermark": {"unmarked": "signed"}}
WITHHOLDING = {"watermark": {"unmarked": "withheld"}}
APPROVED = verdict(Verdict.APPROVED)


@pytest.mark.parametrize(
    ("table", "fields", "expected"),
    [
        # The last column has the original, a rendition, and a watermarked rendition.
        ({}, {}, "PUBLIC REDIRECTED PUBLIC"),
        (SIGNED, {}, "SIGNED REDIRECTED SIGNED"),
        (SERVING, {}, "PUBLIC PUBLIC PUBLIC"),
        (SERVING | SIGNED, {}, "SIGNED SIGNED SIGNED"),
        (RESERVING, {}, "RESERVED RESERVED PUBLIC"),
        (RESERVING | SIGNED, {}, "RESERVED RESERVED SIGNED"),
        (WITHHOLDING, {}, "WITHHELD WITHHELD PUBLIC"),
        (WITHHOLDING | SIGNED, APPROVED, "WITHHELD WITHHELD SIGNED"),
        ({}, verdict(Verdict.PASSED), "PUBLIC REDIRECTED PUBLIC"),
        (WITHHOLDING, verdict(Verdict.PENDING), "PENDING PENDING PENDING"),
        (RESERVING, verdict(Verdict.REVIEW), "HELD HELD HELD"),
        (SIGNED, verdict(Verdict.BLOCKED), "HELD HELD HELD"),
        (WITHHOLDING, verdict(Verdict.REJECTED), "HELD HELD HELD"),
        ({}, cropped(original_released=False), "PUBLIC REDIRECTED PUBLIC"),
        ({}, cropped(original_released=False) | APPROVED, "HELD REDIRECTED PUBLIC"),
        ({}, cropped(original_released=True) | APPROVED, "PUBLIC REDIRECTED PUBLIC"),
        ({}, {"edit": PhotoEdit(crop=(0, 0, 0.5, 0.5))} | APPROVED, "HELD REDIRECTED PUBLIC"),
        ({}, {"edit": PhotoEdit(flip=True)} | APPROVED, "PUBLIC REDIRECTED PUBLIC"),
    ],
)
def test_access_follows_from_preset_verdict_and_edit(table, fields, expected):
    photo = make_photo(("resize", "watermark"), preset=preset_of(**table), **fields)
    pictures = (("original", None), ("1280", "resize"), ("1280-watermarked", "watermark"))
    for (name, stage), access in zip(pictures, expected.split(), strict=True):
        assert photo.access(name, stage) is Access[access]
        assert photo.holds(name) is (access in ("HELD", "PENDING"))
        assert photo.withholds(name, stage) is (access in ("WITHHELD", "HELD", "PENDING"))
        if not photo.withholds(name, stage) and access != "REDIRECTED":  # depends on the reader
            assert photo.signs(name, stage) is (access != "PUBLIC")


def test_renditions_that_ignore_the_edit_are_withheld():
    photo = make_photo(("resize",), **cropped(original_released=True))
    photo = with_slot(photo, "resize", facts={"width": 2})  # as a release without edits stores it
    assert photo.access("1280", "resize") is Access.WITHHELD
    assert photo.access("original") is Access.PUBLIC


def test_renditions_that_match_the_edit_are_public():
    unedited = with_slot(make_photo(("resize",)), "resize", facts={"width": 2})
    edited = make_photo(("resize",), **cropped(original_released=True))
    edited = with_slot(edited, "resize", facts={"width": 1, EDITED: True})
    assert unedited.access("1280", "resize") is Access.PUBLIC
    assert edited.access("1280", "resize") is Access.PUBLIC


@pytest.mark.parametrize("unblurred", ["signed", "withheld"])
@pytest.mark.parametrize(
    ("unmarked", "expected"),
    [
        ("served", Restriction.NONE),
        ("signed", Restriction.RESERVED),
        ("withheld", Restriction.WITHHELD),
    ],
)
def test_a_blurred_copy_inherits_from_its_unmarked_source(unmarked, unblurred, expected):
    preset = preset_of(
        watermark={"unmarked": unmarked},
        detect={"blur_faces": ["640", "1280-watermarked"], "unblurred": unblurred},
    )
    assert preset.restriction("640-blurred", "detect") is expected
    assert preset.restriction("1280-watermarked-blurred", "detect") is Restriction.NONE
    # An API process of an earlier release reads only this list.
    assert ("640-blurred" in preset.withheld) is (expected is not Restriction.NONE)


def test_a_preset_stored_without_lineage_still_signs_its_blurred_copies():
    preset = preset_of(watermark={"unmarked": "signed"}, detect={"blur_faces": ["640"]})
    stored = preset.model_copy(update={"reserved": (), "reserved_stages": ()})
    stored = stored.model_copy(update={"withheld": ("original", "640"), "withheld_stages": ()})
    assert stored.reserves("640-blurred", "detect")
    assert stored.signs


@pytest.mark.parametrize(("height", "shown"), [(300, True), (100, False)], ids=["whole", "cropped"])
def test_the_placeholder_shows_no_more_than_a_public_rendition(height, shown):
    preset = preset_of(watermark={"unmarked": "withheld"})
    photo = make_photo(("resize", "watermark"), preset=preset, width=400, height=300)
    picture = Picture(name="1280-watermarked", data=b"", width=400, height=height, format="jpeg")
    renditions = (make_rendition(photo, "r", "watermark", picture),)
    photo = with_slot(photo, "resize", facts={"placeholder": "data:,"})
    assert bool(placeholder(with_slot(photo, "watermark", renditions=renditions))) is shown


@pytest.mark.parametrize(
    ("unmarked", "text"),
    [("withheld", "'p' withholds 640-blurred"), ("signed", "default, web, print-proof, p")],
)
async def test_check_warns_of_a_withheld_blurred_copy_and_needs_no_secret(tmp_path, unmarked, text):
    file = tmp_path / "presets.toml"
    file.write_text(f'[p]\nwatermark.unmarked = "{unmarked}"\ndetect.blur_faces = ["640"]\n')
    finding = await check_presets(read_settings({"PHOTO_PRESETS_FILE": str(file)}))
    assert text in finding.text


@pytest.mark.parametrize(("understanding", "warns"), [("tags", True), ("search", False)])
async def test_check_warns_of_rules_that_cannot_be_checked(tmp_path, understanding, warns):
    file = tmp_path / "presets.toml"
    file.write_text('[p]\ngate = "hold"\ndetect.rules.pets = ["a cat"]\n')
    variables = {"PHOTO_PRESETS_FILE": str(file), "PHOTO_UNDERSTANDING": understanding}
    finding = await check_presets(read_settings(variables))
    assert ("these presets hold every photo: p" in finding.text) == warns
