"""The stage reads text with the real OCR model."""

from typing import Any

import numpy as np
import pytest
from PIL import Image, ImageDraw

from photo_pipeline.detectors.detector import _load_once
from photo_pipeline.detectors.text import reader
from photo_pipeline.domain.values.moderation import Flag
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.pipeline.stages.detect import DetectParameters, detect
from support.models import change_model_settings
from support.notices import PHONE, notice
from support.ocr_model import ocr_model_folder
from support.pictures import raw_png, save
from support.wide_gamut import display_p3, in_merged_colours

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def ocr_model() -> None:
    change_model_settings(ocr_model=ocr_model_folder())
    _load_once.cache_clear()  # an earlier test may have found the model missing


def _facts(picture: Image.Image, **typed: Any) -> Any:
    parameters = DetectParameters(detectors=(), rendition="original", review_text="phone", **typed)
    return detect({"original": raw_png(picture)}, parameters).facts


def _flags(facts: Any) -> dict[str, bool]:
    return {flag.name: flag.checked for flag in map(Flag.model_validate, facts.get("flags", ()))}


def test_lines_have_text_box_and_flags() -> None:
    first, second = _facts(notice("Bakery", PHONE))["text"]
    assert (first["text"], first.get("flags"), second["flags"]) == ("Bakery", None, ["phone"])
    assert second["box"] == pytest.approx([0.05, 0.62, 0.8, 0.26], abs=0.07)


@pytest.mark.parametrize("angle", [25, 90, 180, 270])
def test_rotated_text_is_read(angle: int) -> None:
    picture = notice(PHONE).rotate(angle, Image.Resampling.BICUBIC, expand=True, fillcolor="white")
    assert _flags(_facts(picture)) == {"phone": True}


def test_a_long_line_is_read_to_its_end() -> None:
    picture = Image.new("RGB", (2000, 48), "white")
    text = "a red bicycle for sale, " * 8 + PHONE
    ImageDraw.Draw(picture).text((10, 10), text, "black", font_size=20)
    facts = _facts(picture)
    assert len(facts["text"]) > 1
    assert _flags(facts) == {"phone": True}


@pytest.mark.parametrize("angle", [0, 180])
def test_small_line_on_a_sticker_is_read(monkeypatch: pytest.MonkeyPatch, angle: int) -> None:
    sticker = Image.new("RGB", (290, 46), "gold")
    text = "Call 07700 900123 for a better price"
    ImageDraw.Draw(sticker).text((145, 23), text, "black", font_size=15, anchor="mm")
    # Whether the model takes the whole sticker for the line depends on the photo around it.
    whole_sticker = np.array([(0, 0), (0, 46), (290, 46), (290, 0)], float)
    monkeypatch.setattr(reader, "_find_lines", lambda *_: [whole_sticker])
    assert _flags(_facts(sticker.rotate(angle))) == {"phone": True}


def test_text_that_only_a_view_shows_is_flagged() -> None:
    (line,) = _facts(notice(PHONE, ink="#808080", paper="#80808000"))["text"][:1]
    assert (line["view"], line["flags"]) == ("on_black", ["phone"])


def test_text_that_only_a_wide_gamut_screen_shows_is_flagged() -> None:
    original = save(in_merged_colours(notice(PHONE)), icc_profile=display_p3())
    parameters = DetectParameters(detectors=(), rendition="original", review_text="phone")
    assert _flags(detect({"original": original}, parameters).facts) == {"phone": True}
    clipped = raw_png(open_upright(original))
    assert _flags(detect({"original": clipped}, parameters).facts) == {}


def test_text_that_was_cropped_away_is_not_read() -> None:
    facts = _facts(notice("Bakery", PHONE), edit={"crop": [0, 0, 1, 0.5]})
    assert ([line["text"] for line in facts["text"]], _flags(facts)) == (["Bakery"], {})


def test_too_much_text_is_flagged_as_unchecked(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reader, "MAX_TOTAL_LENGTH", 10)
    assert _flags(_facts(notice(*["Bakery"] * 4))) == {"phone": False}


@pytest.mark.parametrize("size", [(1, 1), (2000, 1), (1, 2000)])
def test_a_blank_picture_of_any_shape_has_no_text(size: tuple[int, int]) -> None:
    facts = _facts(Image.new("RGB", size))
    assert (facts["text"], _flags(facts)) == ([], {})
