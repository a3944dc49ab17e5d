"""Contact details and listed words in text, without the OCR model."""

from dataclasses import replace
from typing import Any

import pytest
from pydantic import ValidationError

from photo_pipeline.detectors import registry
from photo_pipeline.detectors.detector import Loaded
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.text import checks
from photo_pipeline.detectors.text.checks import MAX_LINES, add_text, check_lines
from photo_pipeline.detectors.text.reader import TEXT, Line, Reading
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.detect import CONTACT_KINDS, DetectParameters
from photo_pipeline.domain.values.moderation import Flag, Gate, Moderation, judged
from support.notices import PHONE

ALL = DetectParameters(
    review_text=CONTACT_KINDS, review_words=["Free gift", "envío", "微信", "c++"]
)
FOUND = Flag(kind="text", name="phone")
UNCHECKED = Flag(kind="text", name="phone", checked=False)


def _lines(*texts: str) -> list[Line]:
    return [Line(text, 0.99, [0, row / 100, 0.5, 0.01]) for row, text in enumerate(texts)]


def _flags(lines: list[Line]) -> list[list[str]]:
    return [each.flags for each in check_lines(lines, ALL)]


EXAMPLES = {
    "phone": "(202) 555-0143|+44 7700 900123|06.39.98.12.34|Tel. 555-0143|2O2 555 O143"
    "|2024-06-15 202 555 0143|0044 7700 900123|202\u200d555\u20130143|$20 202-555-0143"
    "|WhatsApp me: 8123 4567|Tél. : 20 123 456|8123 4567 (call or SMS)|WhatsAppme81234567"
    "|電話 5123 4567|TIf. 32 12 34 56"
    "|Tlf 20 22 24 26|Call me on 612.345.000|+34 612.345.000|50 EUR 612.345.678"
    "|612.345.678 EUR 50|Rp 500.000 0812 3456 7890|Sizes 36 38 40 - 0171 555 0199|06 12 14 16 18",
    "email": "ADA@EXAMPLE.ORG|ada @ example. com|ada [at] example (dot) es|ada@gmail",
    "url": "www.example.travel|at example.net now|t.me/example|example dot com|example.c\u043em",
    "handle": "follow @example|IG: example",
    "word": "a FREE  GIFT!|freegift|free-gift|ENVIO|加微信好友|C++",
}
HARMLESS = (
    "2024-06-15 14:32|15.06.202414:32|125.000.000 €|120 x 60 x 75 cm|ISBN 978-3-16-148410-0"
    "|1914-1918|2 @ 3.50|Stop. Come in|carefree gifts|reenvio|9:00-12:00 14:00-18:00|4711"
    "|4006381333931|5 901234 123457|1 2 3 4 5 6 7 8 9 10 11 12"
    "|Rp 185.000.000|IDR 123.456.789|2019 Rp185.500.000|₩1,234,567,890|125 000 000 Ft|₹12,34,56,789"
    "|Call now: Rp 1.250.000|Valid 01.03.2025-15.03.2025|01.03.-15.03.2025|01/03/25 - 15/03/25"
    "|2025-03-01-2025-03-15|15.03.24 14.22|Call us 9.00-17.00|Sizes 36 38 40 42 44|104/110/116"
    "|7 7.5 8 8.5 9 9.5|0 36000 29145 2|Order 8123 4567|Hotel 8123 4567|iPhone 1234567"
    "|CC BY 4.0 creativecommons.org/licenses/by/4.0"
)


@pytest.mark.parametrize(
    ("name", "text"), [(name, text) for name, row in EXAMPLES.items() for text in row.split("|")]
)
def test_text_raises_only_its_own_flag(name: str, text: str) -> None:
    assert _flags(_lines("Straße", text, "below")) == [[], [name], []]


@pytest.mark.parametrize(
    "number", ["0171 555 0199", "06 39 98 12 34", "202-555-0143", "612 345 678", "2025550143"]
)
@pytest.mark.parametrize("line", ["{0} 5000 EUR", "{0} 24h", "ID 1234 {0}", "{0} {0}"])
def test_other_digits_do_not_hide_a_phone_number(number: str, line: str) -> None:
    assert _flags(_lines(line.format(number))) == [["phone"]]


@pytest.mark.parametrize("text", ["202-555-0143202-555-0144", "0171555019950EUR"])
def test_dropped_spaces_do_not_hide_a_phone_number(text: str) -> None:
    assert _flags(_lines(text)) == [["phone"]]


@pytest.mark.parametrize("text", HARMLESS.split("|"))
def test_harmless_text_raises_no_flag(text: str) -> None:
    assert _flags(_lines(text)) == [[]]


def test_phone_word_counts_in_its_line_and_directly_above_a_number() -> None:
    assert _flags(_lines("Tel:", "555 0143")) == [["phone"], ["phone"]]
    assert _flags(_lines("Call us today", "Order 8123 4567")) == [[], []]


def test_a_phrase_may_span_lines() -> None:
    assert _flags(_lines("get a free", "gift")) == [["word"], ["word"]]


@pytest.mark.parametrize(("distance", "flags"), [(0.06, ["phone"]), (0.3, [])])
def test_only_adjacent_numbers_form_a_phone_number(distance: float, flags: list[str]) -> None:
    numbers = enumerate(("202", "555", "0143"))
    lines = [Line(text, 1, [n * distance, 0.5, 0.05, 0.02]) for n, text in numbers]
    assert _flags(lines) == [flags] * 3


@pytest.fixture(autouse=True)
def scripted_model(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let tests pass the model's result, or its error, in place of a picture."""

    def infer(_model: None, result: Any, _thresholds: Any) -> dict[str, Reading]:
        if isinstance(result, Exception):
            raise result
        return {"text": result}

    monkeypatch.setattr(checks, "TEXT", replace(TEXT, load=lambda: Loaded(None, None), infer=infer))


def _read(*texts: str) -> Reading:
    return Reading(_lines(*texts), is_complete=True)


def _check(main: Any, views: Any = None, **typed: Any) -> tuple[list[Flag], Any]:
    found = registry.Detections()
    flags = add_text(main, views or {}, found, DetectParameters(review_text="phone", **typed))
    return flags, found.facts.get("text")


def test_all_lines_of_a_long_receipt_are_stored() -> None:
    articles = [f"article {number}" for number in range(120)]
    _, lines = _check(_read(*articles))
    assert [line["text"] for line in lines] == articles


def test_a_flagged_line_past_the_limit_is_stored() -> None:
    flags, lines = _check(_read(*["filler"] * MAX_LINES, PHONE))
    assert (flags, len(lines), lines[-1]["text"]) == ([FOUND], MAX_LINES, PHONE)


@pytest.mark.parametrize(
    "unread", [Reading([], is_complete=False), ModelUnavailableError("missing"), ValueError()]
)
def test_unread_text_is_flagged_as_unchecked(unread: Any) -> None:
    assert _check(unread)[0] == [UNCHECKED]
    assert _check(_read(), {"hdr": unread, "logo": _read()})[0] == [UNCHECKED]


def test_a_cropped_photo_stores_no_text_of_its_views() -> None:
    edit = {"crop": [0, 0, 0.5, 1]}
    assert _check(_read(), {"preview": _read(PHONE)}, edit=edit) == ([FOUND], [])


def test_blurred_photo_is_checked_but_stores_no_text() -> None:
    found = registry.Detections()
    parameters = DetectParameters(review_text="phone", blur_faces=["1280"])
    views = {"logo": _read("Ada", "+44 7700 900123")}
    assert add_text(_read(PHONE, "Bakery"), views, found, parameters) == [FOUND]
    assert found.facts == {
        "flagged_lines": [
            {"box": [0, 0, 0.5, 0.01], "flags": ["phone"]},
            {"box": [0, 0.01, 0.5, 0.01], "flags": ["phone"], "view": "logo"},
        ]
    }


@pytest.mark.parametrize("typed", [PHONE, "202©555©0143", "202🦊555🦊0143"])
def test_watermark_text_is_checked_as_it_is_drawn(typed: str) -> None:
    assert _check(_read(), watermark_texts=["Ada", typed]) == ([FOUND], [])


@pytest.mark.parametrize(
    "stored",
    [
        [{"kind": "text", "name": "phone"}, {"kind": "text", "name": "url", "checked": False}],
        [
            {"kind": "rule", "name": "text: phone"},
            {"kind": "rule", "name": "text not checked: url"},
        ],
    ],
    ids=["as texts", "as rules"],
)
def test_text_flags_give_review_and_never_block(stored: list[dict[str, object]]) -> None:
    flags = (FOUND, Flag(kind="text", name="url", checked=False))
    facts = {
        "detectors": {"unsafe": {"status": "run"}, "text": {"status": "run"}},
        "unsafe": {"score": 0, "band": "ok"},
        "flags": stored,
    }
    result = judged(Moderation(gate=Gate.BLOCK), facts, utc_now())
    assert (result.verdict, result.flags) == ("review", flags)
    assert result.reason == "text found: phone; text not checked: url (too much text)"


def test_text_is_off_by_default_and_a_misspelt_kind_is_refused() -> None:
    assert "text" not in DetectParameters().wanted
    with pytest.raises(ValidationError, match="phone"):
        DetectParameters(review_text=["fone"])


def test_phrase_is_found_where_it_overlaps_a_match_inside_a_word() -> None:
    parameters = DetectParameters(review_words=["win win"])
    (checked,) = check_lines(_lines("Darwin win win"), parameters)
    assert checked.flags == ["word"]
