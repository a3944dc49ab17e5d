"""Text in the bundled fonts, those of the system, and those of a preset."""
# ruff: noqa: RUF001  # letters of many scripts are the point

import hashlib
import io
import re
import struct
import subprocess
import sys
import unicodedata
from base64 import b64encode
from collections.abc import Callable
from importlib.resources import files
from pathlib import Path

import pytest
from PIL import Image, ImageChops, ImageDraw, ImageFont, ImageStat, features

from photo_pipeline.imaging.watermark.font_files import BUNDLED_FONTS as FONTS
from photo_pipeline.imaging.watermark.font_files import Font
from photo_pipeline.imaging.watermark.lettering import (
    advance,
    can_shape,
    fitting_size,
    letters,
    missing_glyphs,
    needs_shaping,
)
from photo_pipeline.imaging.watermark.personal import wrap
from photo_pipeline.pipeline.stages.watermark import STAGE, WatermarkParameters
from support import noto

FOLDER = files("photo_pipeline.imaging.watermark").joinpath("fonts")
README = FOLDER.joinpath("README.md").read_text()

LINES = {
    "Latin": "© Zoë Łukasz Ğ",
    "Greek": "Φωτογραφία",
    "Cyrillic": "Фотография",
    "Armenian": "Լուսանկար",
    "Georgian": "ფოტო",
    "Hebrew": "צילום: דוד",
    "Arabic": "تصوير فوتوغرافي",
    "Persian": "عکس\u200cها",
    "Japanese": "© 山田太郎 フォト 2026",
    "Chinese": "摄影：王小明",
    "Korean": "사진 김철수",
}


def characters(font: str) -> set[int]:
    return set(Font(FOLDER.joinpath(font).read_bytes()).code_points)


def test_the_readme_lists_the_font_files() -> None:
    listed = dict(re.findall(r"^\| `(\S+)` \| [\d,]+ \| `(\w+)` \|$", README, re.MULTILINE))
    found = {name: FOLDER.joinpath(name).read_bytes() for name in FONTS}
    assert listed == {name: hashlib.sha256(data).hexdigest() for name, data in found.items()}
    for name in FONTS:
        assert FOLDER.joinpath(f"LICENSE-{name.removesuffix('.ttf')}.txt").read_text()


def test_the_readme_lists_the_characters() -> None:
    rows = re.findall(
        r"^\| .+ \| `(\w+)-(\w+)` \| (\d*) ?\| (\d*) ?\|$", README.split("\n## ")[1], re.MULTILINE
    )
    assert len(rows) > 80
    for column, font in enumerate(FONTS):
        has = characters(font)
        seen = set()
        for row in rows:
            block = has & set(range(int(row[0], 16), int(row[1], 16) + 1))
            assert len(block) == int(row[2 + column] or 0), (font, row)
            seen |= block
        assert all(unicodedata.category(chr(code)) == "Co" for code in has - seen)


@pytest.mark.parametrize("font", FONTS)
def test_font_lists_exactly_the_drawable_characters(font: str) -> None:
    """Compare with what FreeType draws for a noncharacter, which no font has."""
    data = io.BytesIO(FOLDER.joinpath(font).read_bytes())
    face = ImageFont.truetype(data, 20, layout_engine=ImageFont.Layout.BASIC)
    nothing = bytes(face.getmask("\uffff"))
    has = characters(font)
    for code in range(0x21, 0x3000, 7):
        if chr(code).isprintable() and unicodedata.category(chr(code))[0] in "LNS":
            drawn = bytes(face.getmask(chr(code)))
            assert (drawn != nothing) == (code in has), hex(code)


@pytest.mark.parametrize("script", LINES)
@noto.NEEDS_FRIBIDI
def test_lines_of_many_scripts_are_drawn(script: str) -> None:
    text = LINES[script]
    assert missing_glyphs(text) == ""
    WatermarkParameters(text=text)
    mask = letters(text, 40)
    assert mask.mode == "L"
    assert mask.width > 20 * len(text) / 3
    assert 20 < mask.height < 80
    box = mask.getbbox()
    assert box is not None
    assert box == (0, 0, *mask.size), "as large as its ink"


def test_missing_characters_are_listed_once_and_in_order() -> None:
    assert missing_glyphs("aᏣbᎳᏣ😀🎞") == "ᏣᎳ🎞"


@noto.NEEDS_FRIBIDI
def test_arabic_letters_join_and_run_from_right_to_left() -> None:
    assert can_shape(), "the tests need FriBiDi (Debian: libfribidi0)"
    word = letters("بيت", 60)
    apart = sum(letters(char, 60).width for char in "بيت")
    assert word.width < 0.8 * apart, "letters in the middle are narrower than alone"
    # The last letter, with its two dots above, is at the left; the first, with one below, right.
    ink = word.point(lambda value: 255 * (value > 128))
    right = ink.crop((word.width * 2 // 3, 0, word.width, word.height)).getbbox()
    left = ink.crop((0, 0, word.width // 3, word.height)).getbbox()
    assert left is not None
    assert right is not None
    assert left[1] < right[1]
    assert left[3] < right[3]


@noto.NEEDS_FRIBIDI
def test_hebrew_runs_from_right_to_left() -> None:
    """Yod, which hangs above the line, is read after alef: it is at the left."""
    mask = letters("אי", 60).point(lambda value: 255 * (value > 128))
    left = mask.crop((0, 0, letters("י", 60).width, mask.height)).getbbox()
    right = mask.crop((mask.width // 2, 0, mask.width, mask.height)).getbbox()
    assert left is not None
    assert right is not None
    assert left[3] < 0.75 * mask.height
    assert right[3] == mask.height


def test_combining_accents_look_like_composed_letters() -> None:
    assert letters("cafe\u0301", 40).tobytes() == letters("café", 40).tobytes()
    assert not needs_shaping("cafe\u0301")


def test_only_some_scripts_need_shaping() -> None:
    shaped = {script for script, text in LINES.items() if needs_shaping(text)}
    assert shaped == {"Hebrew", "Arabic", "Persian"}
    assert needs_shaping("x\u0331"), "there is no such letter in one character"


def test_without_fribidi_text_that_needs_it_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(features, "check_feature", lambda _: False)
    WatermarkParameters(text=LINES["Japanese"])
    with pytest.raises(ValueError, match="FriBiDi"):
        WatermarkParameters(text=LINES["Arabic"])


@pytest.mark.parametrize("text", ["© Photo", "山田", "© 山田 2026"])
def test_a_text_fills_its_box(text: str) -> None:
    size = fitting_size(text, (300, 80), 0)
    mask = letters(text, size)
    assert mask.width <= 302
    assert mask.height <= 82
    assert mask.width >= 290 or mask.height >= 76


def difference(one: Image.Image, other: Image.Image) -> float:
    """Return the mean difference of two masks of about the same size, at a coarse resolution."""
    assert one.size == pytest.approx(other.size, abs=3)
    small = (mask.resize((40, 4), Image.Resampling.BOX) for mask in (one, other))
    return ImageStat.Stat(ImageChops.difference(*small)).mean[0]


@pytest.mark.parametrize(
    ("line", "from_left_to_right"),
    [
        ("© 東京 مصر Ada", ["©", "東京", "مصر", "Ada"]),
        ("Ada مصر 東京 Lee", ["Ada", "مصر", "東京", "Lee"]),
        ("مصر Ada 東京 بيت", ["بيت", "Ada", "東京", "مصر"]),
        ("© 2026 مصر", ["مصر", "2026", "©"]),
    ],
)
@noto.NEEDS_FRIBIDI
def test_the_whole_line_has_bidirectional_order(line: str, from_left_to_right: list[str]) -> None:
    mask, x = letters(line, 100), 0.0
    for word in from_left_to_right:
        alone = letters(word, 100)
        differences = []
        for left in range(round(x) - 20, round(x) + 20, 2):
            part = mask.crop((left, 0, left + alone.width, mask.height))
            part = part.crop(part.getbbox()).resize(alone.size)
            differences.append(difference(part, alone))
        assert min(differences) < 12, word
        x += 100 * advance(f"{word} ")


@pytest.mark.parametrize(
    ("script", "text"), [("Arabic", noto.URDU), ("Devanagari", noto.HINDI), ("Thai", noto.THAI)]
)
@noto.NEEDS_FRIBIDI
def test_other_scripts_need_an_installed_font_or_one_of_the_preset(
    script: str, text: str, tmp_path: Path
) -> None:
    """Compare with Raqm and that font alone: Urdu must not mix in DejaVu's Arabic letters."""
    whole = Image.new("L", (600, 200))
    font = ImageFont.truetype(noto.font_file(script), 60, layout_engine=ImageFont.Layout.RAQM)
    ImageDraw.Draw(whole).text((20, 20), text, 255, font)
    expected = whole.crop(whole.getbbox())
    with noto.installed_fonts(tmp_path):
        with pytest.raises(ValueError, match="no font can draw"):
            WatermarkParameters(text=text)
        fonts = (noto.font_base64(script),)
        own = {"fonts": fonts, "text": text, "renditions": [{"name": "a", "text": f"© {text}"}]}
        WatermarkParameters.model_validate(own)
        assert difference(letters(text, 60, fonts), expected) < 3
    with noto.installed_fonts(noto.FONTS):
        WatermarkParameters(text=text)
        assert difference(letters(text, 60), expected) < 3


@noto.NEEDS_FRIBIDI
def test_fonts_of_the_preset_are_tried_first() -> None:
    assert letters("خان", 60, [noto.font_base64("Arabic")]).size != letters("خان", 60).size


@pytest.mark.parametrize("script", ["Arabic", "Devanagari", "Thai"])
def test_character_map_of_the_basic_plane_matches_freetype(script: str) -> None:
    font = Font(noto.font_file(script).read_bytes())
    face = ImageFont.truetype(noto.font_file(script), 9, layout_engine=ImageFont.Layout.BASIC)
    nothing = bytes(face.getmask("\uffff"))
    for char in filter(str.isalpha, map(chr, range(0x600, 0xE80))):
        assert (char in font) == (bytes(face.getmask(char)) != nothing), char


def as_collection(font: bytes) -> bytes:
    """Return a collection of *font* alone. The tables keep their offsets; the directory moves."""
    header = struct.pack(">4sIII", b"ttcf", 0x10000, 1, len(font))
    return header + font[len(header) :] + font


def as_symbol_font(font: bytes) -> bytes:
    """Return *font* with each character map marked as Windows' symbols, as in Wingdings."""
    changed = bytearray(font)
    (cmap_at,) = struct.unpack_from(">8xI", font, font.index(b"cmap"))
    (map_count,) = struct.unpack_from(">2xH", font, cmap_at)
    for index in range(map_count):
        struct.pack_into(">HH", changed, cmap_at + 4 + 8 * index, 3, 0)
    return bytes(changed)


def test_collection_is_drawn_with_its_first_font() -> None:
    collection = b64encode(as_collection(noto.font_file("Thai").read_bytes())).decode()
    WatermarkParameters(text="สม", fonts=[collection])
    assert letters("สม", 60, [collection]) == letters("สม", 60, [noto.font_base64("Thai")])


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda font: b"", "not a TrueType or OpenType font"),
        (lambda font: font[:100], "not a TrueType or OpenType font"),
        (lambda font: b"wOFF" + font[4:], "not a TrueType or OpenType font"),
        (lambda font: font.replace(b"cmap", b"cmaq", 1), "not a TrueType or OpenType font"),
        (lambda font: font.replace(b"head", b"heaa", 1), "the font is damaged"),
        (as_symbol_font, "has no Unicode characters"),
    ],
    ids=["empty", "cut", "web font", "no character map", "no header", "symbols"],
)
def test_unusable_font_is_refused(change: Callable[[bytes], bytes], message: str) -> None:
    font = b64encode(change(noto.font_file("Thai").read_bytes())).decode()
    with pytest.raises(ValueError, match=message):
        WatermarkParameters(text="Ada", fonts=[font])


def test_recipe_depends_on_installed_fonts_only_if_the_text_does(tmp_path: Path) -> None:
    def ingredients(name: str) -> object:
        parameters = WatermarkParameters(text="{owner}", placeholder_values={"owner": name})
        return STAGE.ingredients(parameters)

    with noto.installed_fonts(tmp_path):
        without = ingredients(noto.THAI)
    with noto.installed_fonts(noto.FONTS):
        assert ingredients(noto.THAI) != without
        assert ingredients("Ada 東京") == {}


@pytest.mark.slow
def test_confined_process_draws_with_installed_fonts() -> None:
    program = f"""
from pathlib import Path
from photo_pipeline.imaging.watermark import font_files, personal, style
from photo_pipeline.pipeline.stages.watermark import STAGE
from photo_pipeline.pipeline.worker.sandbox.barrier import confine
font_files.NOTO_FOLDER = Path({str(noto.FONTS)!r})
STAGE.warm()
confine()
style.check_drawable({noto.THAI + noto.URDU!r})
personal.wrap({noto.THAI!r}, 3)
"""
    subprocess.run([sys.executable, "-c", program], check=True)


@noto.NEEDS_FRIBIDI
def test_lines_end_between_words_or_syllables() -> None:
    assert wrap("Ada King Lovelace", 5) == "Ada King\nLovelace"
    assert wrap("山田太郎写真", 3) == "山田太\n郎写真"
    assert wrap("प्रिया" * 2, 0.1, [noto.font_base64("Devanagari")]).split() == ["प्रि", "या"] * 2


def test_variable_font_is_drawn_at_its_regular_weight() -> None:
    font = b64encode((noto.FONTS / "VariableBar.ttf").read_bytes()).decode()
    assert letters("I", 100, [font]).size == pytest.approx((12, 70), abs=1)
    assert STAGE.ingredients(WatermarkParameters(text="I", fonts=[font])) != {}
    assert STAGE.ingredients(WatermarkParameters(text="I", fonts=[noto.font_base64("Thai")])) == {}
