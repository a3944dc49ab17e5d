"""Line breaks in watermarks, and phone numbers beside Arabic and Hebrew."""

import io
from itertools import groupby
from typing import Any

import numpy as np
import pytest
from PIL import Image

from photo_pipeline.api.uploading.fields import parse_text
from photo_pipeline.domain.values.stage import Attribution, Output, Subject
from photo_pipeline.imaging.watermark import lettering
from photo_pipeline.imaging.watermark.personal import wrap
from photo_pipeline.pipeline.stages.watermark import STAGE
from support.noto import NEEDS_FRIBIDI
from support.pictures import save

ARABIC, HEBREW = "معرض السيارات", "סוכנות רכב"
NUMBER = "+971 50 123 4567"


def run(text: str, size: tuple[int, int] = (640, 480), **attribution: Any) -> Output:
    preset = STAGE.typed({"renditions": ["x"], "text": text, "opacity": 1})
    subject = Subject(attribution=Attribution(year="2026", **attribution))
    inputs = {"x": save(Image.new("RGB", size), "PNG")}
    return STAGE.transform(inputs, STAGE.for_photo(preset, subject))


def line_heights(output: Output) -> list[int]:
    pixels = np.asarray(Image.open(io.BytesIO(output.pictures[0].data)).convert("L"))
    return [len(list(rows)) for has_ink, rows in groupby(pixels.max(axis=1) > 60) if has_ink]


def shows(text: str, part: str) -> bool:
    """Return whether the last line of the drawn *text* has *part* at its left end."""
    wanted = np.asarray(lettering.letters(f"\u200e{part}", 40)) > 128
    height, width = wanted.shape
    drawn = np.asarray(lettering.letters(text, 40))[-60:, : width + 8] > 128
    windows = np.lib.stride_tricks.sliding_window_view(drawn, (height, width))
    return bool((windows & wanted).sum(axis=(2, 3)).max() > 0.8 * wanted.sum())


@pytest.mark.parametrize("size", [(1280, 853), (320, 213)])
@pytest.mark.parametrize("year", ["2026", "{year}"])
def test_line_break_starts_a_legible_line(year: str, size: tuple[int, int]) -> None:
    heights = line_heights(run(f"{year} LAKEVIEW HOLIDAY HOMES\nBERLIN\n\n{NUMBER}\n", size))
    assert len(heights) == 3
    assert min(heights) >= 6


def test_only_the_long_line_is_wrapped() -> None:
    assert len(line_heights(run("SHOP\n" + "HOLIDAY HOMES " * 4 + "\nBERLIN"))) == 4


def test_illegible_lines_are_omitted() -> None:
    assert run("ONE\nTWO\nTHREE\nFOUR", (320, 24)).facts["marks"] == {}


def test_line_break_in_a_value_is_a_space() -> None:
    output = run("SHOP\n{metadata.town}", metadata={"town": "NEW\nYORK"})
    assert output.facts["text"] == "SHOP\nNEW YORK"
    assert len(line_heights(output)) == 2


@NEEDS_FRIBIDI
@pytest.mark.parametrize("name", [ARABIC, HEBREW])
def test_mark_or_line_break_puts_a_number_in_order(name: str) -> None:
    assert not shows(f"{name} {NUMBER}", NUMBER)
    assert shows(f"{name} \u200e{NUMBER}", NUMBER)
    assert shows(f"{name}\n{NUMBER}", NUMBER)


@NEEDS_FRIBIDI
def test_mark_puts_arabic_digits_in_order() -> None:
    assert not shows(f"{ARABIC} ٩٨٢ ٤٣٦", "٩٨٢")
    assert shows(f"{ARABIC} \u200e٩٨٢ ٤٣٦", "٩٨٢")


@NEEDS_FRIBIDI
@pytest.mark.parametrize("width", [5, 9, 12, 14])
def test_marked_number_is_not_wrapped(width: int) -> None:
    assert shows(wrap(f"{ARABIC} \u200e{NUMBER}", width), NUMBER)


@NEEDS_FRIBIDI
def test_wrapped_line_keeps_the_direction_of_its_paragraph() -> None:
    assert shows(wrap(f"{HEBREW} BMW?", 6), "?BMW")


@NEEDS_FRIBIDI
@pytest.mark.parametrize("form", ["\u200e{}", "\u202a{}\u202c", "\u202d{}\u202c", "\u2066{}\u2069"])
def test_value_keeps_the_direction_of_its_number(form: str) -> None:
    number = form.format(NUMBER)
    creator = run("{creator}", creator=parse_text("creator", f"{ARABIC} {number}"))
    metadata = run(ARABIC + " {metadata.phone}", metadata={"phone": number})
    assert creator.facts["text"] == f"{ARABIC} \u200e{NUMBER}"
    assert creator.pictures == metadata.pictures
    assert creator.facts["user_texts"] == [f"{ARABIC} {NUMBER}"], "a verdict stays valid"


@NEEDS_FRIBIDI
def test_value_cannot_reverse_its_words() -> None:
    output = run("{creator}", creator=f"{HEBREW} me\u200f \u202bcall\u202c \u202e321")
    assert output.facts["text"] == f"{HEBREW} me call 321"


def test_mark_in_a_latin_value_needs_no_shaping(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(lettering, "can_shape", lambda: False)
    assert run("{creator}", creator=f"Shop \u200e{NUMBER}").facts["text"] == f"Shop {NUMBER}"
    assert parse_text("creator", f"Shop \u202a{NUMBER}\u202c") == f"Shop {NUMBER}"
