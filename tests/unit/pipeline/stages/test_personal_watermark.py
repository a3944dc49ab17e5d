"""Placeholders, fallbacks and the owner's logo in watermarks."""

import io
from base64 import b64encode
from collections.abc import Iterator
from typing import Any

import pytest
from PIL import Image, ImageChops

from photo_pipeline.domain.values.stage import Attribution, Output, Subject
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.imaging.watermark import personal
from photo_pipeline.imaging.watermark.arrangement import arrange
from photo_pipeline.imaging.watermark.lettering import fitting_size
from photo_pipeline.imaging.watermark.mark import HALO_WIDTH_SHARE
from photo_pipeline.imaging.watermark.style import WatermarkStyle
from photo_pipeline.pipeline.stages.watermark import STAGE
from support import noto
from support.pictures import save

GREY = Image.new("RGB", (320, 240), (90, 90, 90))
INPUTS = dict.fromkeys("xy", save(GREY, "PNG"))
PRESET = {"renditions": ["x"], "text": "© {creator}", "fallback_text": "© Shop"}


@pytest.fixture(autouse=True, scope="module")
def _fonts() -> Iterator[None]:
    with noto.installed_fonts(noto.FONTS):
        yield


def parameters(preset: dict[str, Any], **attribution: Any) -> dict[str, Any]:
    """Return what a worker sends to the sandbox, and hashes."""
    subject = Subject(attribution=Attribution(**{"year": "2019", **attribution}))
    return STAGE.for_photo(STAGE.typed(PRESET | preset), subject).model_dump(mode="json")


def run(preset: dict[str, Any], **attribution: Any) -> Output:
    output = STAGE.transform(INPUTS, STAGE.typed(parameters(preset, **attribution)))
    for picture in output.pictures:
        assert ImageChops.difference(Image.open(io.BytesIO(picture.data)), GREY).getbbox()
    return output


def notes(output: Output) -> list[str]:
    return [note["code"] for note in output.facts.get("notes", ())]


def png(image: Image.Image) -> str:
    return b64encode(save(image, "PNG")).decode()


def stray_pixels() -> Image.Image:
    image = Image.new("RGBA", (300, 300))
    image.putpixel((0, 0), (255, 0, 0, 255))
    image.putpixel((299, 299), (255, 0, 0, 255))
    return image


RED, BLUE = (png(Image.new("RGB", (60, 30), colour)) for colour in ("red", "blue"))


@pytest.mark.parametrize(
    ("text", "attribution", "drawn"),
    [
        ("© {year} {creator}", {"creator": "Ann", "owner_name": "Bo"}, "© 2019 Ann"),
        ("© {creator}", {"owner_name": "Bo", "embedded_creator": "Cy"}, "© Bo"),
        ("© {creator}", {"creator": "\u200b", "owner_name": " ", "embedded_creator": "Cy"}, "© Cy"),
        ("{owner} / {copyright}", {"owner_name": "Bo", "copyright": "CC BY"}, "Bo / CC BY"),
        ("{metadata.a.b} {metadata.n}", {"metadata": {"a": {"b": "Set"}, "n": 0}}, "Set 0"),
        ("{metadata.a.b}", {"metadata": {"a.b": "Dotted"}}, "Dotted"),
        ("{x} {} {0} {{year}} {Year} {year", {}, "{x} {} {0} {2019} {Year} {year"),
        ("© {creator}", {"creator": "{year} {owner} \\1"}, "© {year} {owner} \\1"),
        ("© {creator}", {"creator": " Ann\r\n\tL\u202ee\x00e\ud800\ufe0f "}, "© Ann Lee"),
        *[
            ("© {owner}", {"owner_name": name}, "© Ana Lima")
            for name in (
                "Ana Lima 📷",
                "✨ Ana Lima ✨",
                "Ana Lima 🇧🇷",
                "𝓐𝓷𝓪 𝓛𝓲𝓶𝓪",  # noqa: RUF001
                "Ana👩🏽\u200d💻Lima",
            )
        ],
        ("© {creator}", {"creator": "© Ana Lima"}, "© Ana Lima"),
        ("© {year} {copyright}", {"copyright": "Copyright (C) Ana"}, "© 2019 Ana"),
        ("{copyright}", {"copyright": "© Ana"}, "© Ana"),
        pytest.param(
            "© {creator}", {"creator": noto.HINDI}, f"© {noto.HINDI}", marks=noto.NEEDS_FRIBIDI
        ),
        ("© {creator}", {"creator": "Ann " * 250}, f"© {'Ann ' * 49}Ann…"),
    ],
)
def test_placeholders_are_filled(text: str, attribution: dict[str, Any], drawn: str) -> None:
    output = run({"text": text}, **attribution)
    assert (output.facts["text"], notes(output)) == (drawn, [])


def test_reprocessing_redraws_a_name_that_earlier_releases_could_not_draw() -> None:
    plain, emoji = (STAGE.typed(parameters({}, creator=name)) for name in ("Ana", "Ana 📷"))
    assert STAGE.ingredients(plain) != STAGE.ingredients(emoji)


@pytest.mark.parametrize("emoji", ["🏄\u200d♂\ufe0f", "🏄🏽\u200d♀\ufe0f", "❤\ufe0f\u200d🔥"])
def test_emoji_sequence_is_omitted_as_a_whole(emoji: str) -> None:
    assert run({}, creator=f"Kai {emoji}").facts["text"] == "© Kai"


def test_filled_text_looks_like_the_same_text_in_a_preset() -> None:
    filled = run({"scale": 0.5}, creator="Ann Lee")
    assert filled.pictures == run({"scale": 0.5, "text": "© Ann Lee"}).pictures


@pytest.mark.parametrize(
    "name",
    [
        None,
        "",
        " \t",
        "\x00\x1b",
        "\u200b\u200d\ufeff",
        "\u2800",
        "\u3164",
        "\u0301",
        "..",
        "🎞 ❤",
        "Ann \u13e3",
    ],
)
def test_unusable_name_gets_the_fallback(name: str | None) -> None:
    output = run({}, creator=name)
    assert (output.facts["text"], notes(output)) == ("© Shop", ["watermark_fallback"])
    assert "Ann" not in str(output.facts)


@pytest.mark.parametrize("value", [True, ["a"], {"a": 1}, None])
def test_metadata_that_is_no_text_or_number_is_missing(value: object) -> None:
    assert run({"text": "{metadata.k}"}, metadata={"k": value}).facts["text"] == "© Shop"


def test_fallback_may_have_placeholders_and_ends_with_the_year() -> None:
    preset = {"fallback_text": "by {owner}", "text": "{copyright}"}
    assert run(preset, owner_name="Bo").facts["text"] == "by Bo"
    assert run(preset).facts["text"] == "© 2019"


def test_name_that_is_too_long_for_the_picture_gets_the_fallback() -> None:
    style = WatermarkStyle(text="{owner}", fallback_text="© Shop")
    assert personal.choose(style, (160, 120), {"owner": "山" * 200}, None).text == "© Shop"


@pytest.mark.slow
@pytest.mark.parametrize("size", [(320, 240), (240, 320), (2048, 1365)])
@pytest.mark.parametrize("word", ["Ann Lee ", "W", "山田", noto.URDU, noto.HINDI, noto.THAI])
def test_long_name_is_legible_and_inside_the_picture(word: str, size: tuple[int, int]) -> None:
    name = (word * 200)[:200].strip()
    style, text, *_ = personal.choose(WatermarkStyle(text="© {owner}"), size, {"owner": name}, None)
    assert text == f"© {name}"
    shape, ((x, y),) = arrange(size, style)
    assert 0 <= x <= size[0] - shape.size[0]
    assert 0 <= y <= size[1] - shape.size[1]
    assert fitting_size(style.text, shape.size, HALO_WIDTH_SHARE) >= max(11, size[0] / 110)


def test_name_of_one_letter_does_not_cover_the_photo() -> None:
    assert run({"text": "{creator}"}, creator="I").facts["marks"]["x"]["box"][3] < 0.25


def test_owner_logo_replaces_text_and_image() -> None:
    expected = run({"image": RED}).pictures
    for preset in ({"owner_logo": True}, {"owner_logo": True, "image": BLUE}):
        output = run(preset, creator="Ann", owner_logo=RED)
        assert (output.pictures, output.facts["text"], notes(output)) == (expected, None, [])
    without = run({"owner_logo": True}, creator="Ann")
    assert (without.facts["text"], notes(without)) == ("© Ann", [])


@pytest.mark.parametrize(
    "logo",
    [
        RED[:80],
        b64encode(b"no picture").decode(),
        png(Image.new("RGBA", (60, 30))),
        png(stray_pixels()),
        png(Image.new("RGB", (2000, 1), "red")),
        png(Image.new("RGB", (1, 2000), "red")),
        png(Image.new("1", (3000, 3000))),
    ],
    ids=["cut", "garbage", "transparent", "stray pixels", "wide", "tall", "too many pixels"],
)
def test_unusable_logo_gets_the_text(logo: str) -> None:
    output = run({"owner_logo": True}, creator="Ann", owner_logo=logo)
    assert (output.facts["text"], notes(output)) == ("© Ann", ["watermark_fallback"])


def test_logo_is_not_decoded_before_the_transform() -> None:
    personal.read_logo.cache_clear()
    STAGE.ingredients(STAGE.typed(parameters({"owner_logo": True}, owner_logo=png(GREY))))
    assert personal.read_logo.cache_info().misses == 0


def test_rendition_with_its_own_text_reports_it() -> None:
    preset = {"owner_logo": True, "renditions": ["x", {"name": "y", "text": "by {creator}"}]}
    facts = run(preset, creator="Ann", owner_logo=RED).facts
    assert (facts["text"], facts["marks"]["y"]["text"]) == (None, "by Ann")


def test_parameters_hold_only_what_may_be_drawn() -> None:
    everything = {"creator": "Ann", "owner_name": "Bo", "owner_logo": RED, "metadata": {"a": 1}}
    assert parameters({}, **everything) == parameters({}, creator="Ann")
    fixed = {"text": "© {Shop}"}
    assert not STAGE.needs_attribution(STAGE.typed(fixed))
    assert parameters(fixed, **everything) == STAGE.typed(PRESET | fixed).model_dump(mode="json")


def test_stored_copies_are_checked_with_the_same_watermark() -> None:
    typed = STAGE.typed(parameters({"owner_logo": True}, owner_logo=RED))
    (picture,) = STAGE.transform(INPUTS, typed).pictures
    assert STAGE.check is not None
    assert STAGE.check(INPUTS, {picture.name: picture.data}, typed) == {
        picture.name: picture.receipt
    }


def test_copy_of_the_original_has_the_texts_of_upload_and_sidecar() -> None:
    texts, sidecar = {"creator": "Ann"}, {"digital_source_type": "trainedAlgorithmicMedia"}
    subject = Subject(texts=texts, sidecar=sidecar)
    typed = STAGE.for_photo(STAGE.typed({"renditions": ["original"]}), subject)
    (picture,) = STAGE.transform({"original": save(GREY, "JPEG")}, typed).pictures
    assert read_metadata(picture.data).fields == texts | sidecar
    assert STAGE.for_photo(STAGE.typed({}), subject) == STAGE.typed({})
