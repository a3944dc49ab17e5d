"""QR codes and barcodes in photos."""

import json
import re
from typing import Any, Final

import pytest
from PIL import Image

from photo_pipeline.detectors.codes import MAX_CODES, MAX_TEXT_LENGTH
from photo_pipeline.pipeline.stages.detect import DetectParameters, detect
from support.codes import code, photo_with_code
from support.pictures import raw_png

pytestmark = pytest.mark.slow

URL: Final = "https://example.org/menú?table=7"
QR_FLAG: Final = {"kind": "code", "name": "qr_code", "checked": True}


def _facts(picture: Image.Image, **typed: Any) -> Any:
    parameters = DetectParameters(**{"detectors": ("codes",), **typed})
    return detect({"1280": raw_png(picture)}, parameters).facts


def test_a_qr_code_has_format_text_and_box() -> None:
    photo = photo_with_code(URL)
    facts = _facts(photo)
    (found,) = facts["codes"]
    assert (found["format"], found["text"]) == ("qr_code", URL)
    side = code(URL).width - 32  # without the margins
    pixels = [share * length for share, length in zip(found["box"], photo.size * 2, strict=True)]
    assert pixels == pytest.approx([36, 36, side, side], abs=2)
    assert "flags" not in facts
    assert _facts(photo, review_codes=True)["flags"] == [QR_FLAG]


@pytest.mark.parametrize("angle", [0, 10, 90])
@pytest.mark.parametrize(
    ("drawn", "scale", "name"),
    [
        ("EAN13", 2, "ean_13"),
        ("Code128", 2, "code_128"),
        ("MicroQRCode", 4, "micro_qr_code"),
        ("DataMatrix", 8, "data_matrix"),
        ("Aztec", 8, "aztec"),
    ],
)
def test_other_formats_are_read_once(drawn: str, scale: int, name: str, angle: int) -> None:
    picture = Image.new("L", (1280, 960), "white")
    turned = code("4006381333931", drawn, scale).rotate(
        angle, Image.Resampling.BICUBIC, expand=True, fillcolor=255
    )
    picture.paste(turned, (500, 300))
    (found,) = _facts(picture)["codes"]
    assert (found["format"], found["text"]) == (name, "4006381333931")
    assert found["box"][:2] == pytest.approx([500 / 1280, 300 / 960], abs=0.06)


def test_a_photo_without_codes_is_not_flagged() -> None:
    facts = _facts(Image.new("RGB", (300, 200), "teal"), review_codes=True)
    assert (facts["codes"], facts.get("flags")) == ([], None)


@pytest.mark.parametrize("content", ["a\x1b[2J\0b\u202egpj.exe", bytes(range(256))])
def test_texts_have_no_control_characters(content: str | bytes) -> None:
    (found,) = _facts(code(content))["codes"]
    assert not re.search("[\0\x07\x1b\x9b\r\u202e]", found["text"])


def test_lines_of_a_text_stay() -> None:
    (found,) = _facts(code("BEGIN:VCARD\r\nFN:Ada\r\nEND:VCARD"))["codes"]
    assert found["text"] == "BEGIN:VCARD\nFN:Ada\nEND:VCARD"


def test_length_and_number_of_codes_are_limited() -> None:
    (long,) = _facts(code("7" * 3000))["codes"]
    assert long["text"] == "7" * (MAX_TEXT_LENGTH - 1) + "…"
    sheet = Image.new("L", (720, 720), "white")
    for n in range(36):
        sheet.paste(code(str(n)), (n % 6 * 120, n // 6 * 120))
    assert len(_facts(sheet)["codes"]) == MAX_CODES


@pytest.mark.parametrize("review_codes", [False, True])
def test_photos_with_blurred_faces_never_reveal_a_code(review_codes: bool) -> None:
    facts = _facts(
        photo_with_code(URL),
        detectors=("faces", "codes"),
        blur_faces=("1280",),
        review_codes=review_codes,
    )
    assert "codes" not in facts
    assert "example.org" not in json.dumps(facts)
    assert facts.get("flags", []) == [QR_FLAG] * review_codes


def test_review_codes_sees_what_transparency_hides() -> None:
    hidden = code(URL).convert("RGBA")
    hidden.putalpha(0)
    assert _facts(hidden)["codes"] == []
    assert _facts(hidden, review_codes=True)["flags"] == [QR_FLAG]
