"""A long text without placeholders is wrapped where one line would be tiny or omitted."""

from typing import Any

import pytest
from PIL import Image

from photo_pipeline.domain.values.stage import Output
from photo_pipeline.imaging.watermark.personal import choose
from photo_pipeline.imaging.watermark.style import WatermarkStyle
from photo_pipeline.pipeline.stages.watermark import STAGE
from support.pictures import save

NOTICE = "© 2026 Lakeview Wedding Photography | www.example.com | @lakeview"


def run(size: tuple[int, int], **options: Any) -> Output:
    inputs = {"x": save(Image.new("RGB", size, "grey"), "JPEG")}
    return STAGE.transform(inputs, STAGE.typed({"renditions": ["x"], **options}))


@pytest.mark.parametrize("size", [(720, 1600), (288, 640), (144, 320), (640, 427)])
def test_notice_is_wrapped_like_one_with_a_placeholder(size: tuple[int, int]) -> None:
    fixed = run(size, text=NOTICE)
    template = NOTICE.replace("2026", "{year}")
    assert fixed.pictures == run(size, text=template, placeholder_values={"year": "2026"}).pictures
    assert fixed.facts["text"] == NOTICE
    assert "notes" not in fixed.facts


@pytest.mark.parametrize(
    ("text", "size"),
    [
        (NOTICE, (2048, 1365)),
        ("© 2026 Lakeview Wedding Photography", (320, 213)),
        ("Photo Pipeline", (144, 320)),
        ("Photo Pipeline", (60, 60)),
    ],
)
def test_legible_or_short_text_keeps_its_style(text: str, size: tuple[int, int]) -> None:
    style = WatermarkStyle(text=text)
    assert choose(style, size, {}, None).style == style


@pytest.mark.parametrize("size", [(160, 120), (320, 24)])
def test_text_that_cannot_fit_is_cut_off_with_a_note(size: tuple[int, int]) -> None:
    facts = run(size, text=f"{NOTICE} {NOTICE} {NOTICE}").facts
    assert facts["text"].startswith("© 2026 Lakeview")
    assert facts["text"].endswith("…")
    assert [note["code"] for note in facts["notes"]] == ["watermark_fallback"]


def test_url_is_not_broken_on_a_narrow_picture() -> None:
    lines = choose(WatermarkStyle(text=NOTICE), (144, 320), {}, None).style.text.split("\n")
    assert any("www.example.com" in line for line in lines)


def test_wrapped_text_leaves_half_of_a_small_picture_free() -> None:
    *_, height = run((160, 90), text=NOTICE).facts["marks"]["x"]["box"]
    assert height <= 0.5


def test_tiny_picture_is_not_covered_by_a_wrapped_text() -> None:
    assert run((64, 64), text=NOTICE).facts["marks"] == {}


def test_long_fallback_is_wrapped_too() -> None:
    output = run((288, 640), text="© {owner}", fallback_text=NOTICE)
    assert output.pictures == run((288, 640), text=NOTICE).pictures


def test_reprocessing_redraws_only_long_texts() -> None:
    assert STAGE.ingredients(STAGE.typed({"text": "© My Shop"})) == {}
    assert STAGE.ingredients(STAGE.typed({"text": NOTICE})) != {}
