"""Warnings about clean public pictures, the default text, and copies that lose their quality."""

import re
import tomllib

import pytest

from photo_pipeline.domain.presets.preset import Presets
from photo_pipeline.domain.presets.shared import make_site_presets
from photo_pipeline.stages import load_all
from support.manual import PACKAGE

BUILT_IN = tomllib.loads((PACKAGE / "presets.toml").read_text())
TEXT = 'watermark.text = "Ada"\n'
SIGNED = f'{TEXT}watermark.unmarked = "signed"\n'
WITHHELD = f'{TEXT}watermark.unmarked = "withheld"\n'
LARGE = "resize.sizes = [3840, 2048, 1280]\n"
LISTED = 'watermark.renditions = ["2048", "1280"]\n'
FINE = "resize.quality = 92\n"


def read(text: str) -> Presets:
    return make_site_presets(BUILT_IN, tomllib.loads(text), load_all())


def keys(text: str) -> list[str]:
    return [warning.key for warning in read(text).warnings]


def only_rendition(format_: str, quality: int) -> str:
    table = f'{{ name = "a", width = 900, format = "{format_}", quality = {quality} }}'
    return f"resize = {{ sizes = [], renditions = [{table}] }}\n"


CASES = [
    (TEXT, "unmarked"),
    (TEXT + 'watermark.renditions = ["2048", "1280", "640", "320"]', "unmarked"),
    (TEXT + 'watermark.renditions = ["original"]', "unmarked"),
    (TEXT + LARGE + 'watermark.unmarked = "served"', "renditions"),
    (SIGNED + LARGE, "renditions"),
    (SIGNED + 'resize.renditions = [{ name = "hero", width = 3000 }]', "renditions"),
    (WITHHELD + LARGE + LISTED, "renditions"),
    ("", "text"),
    ("watermark = true", "text"),
    ('watermark.owner_logo = true\nwatermark.unmarked = "signed"', "text"),
    (SIGNED + only_rendition("avif", 85), "encoding.quality"),
    (SIGNED + only_rendition("webp", 92), "encoding.quality"),
    (SIGNED + FINE + 'watermark.encoding.format = "avif"', "encoding.quality"),
    (SIGNED + FINE + "watermark.encoding.progressive = true", "encoding.quality"),
]


@pytest.mark.parametrize(("lines", "key"), CASES)
def test_warning_names_the_line_that_ends_it(lines: str, key: str) -> None:
    (warning,) = read(f"[shop]\n{lines}").warnings
    assert warning.key == f"shop.watermark.{key}"

    line = re.search(r'[\w.]+ = (\[.*\]|"\w+"|\w+)', warning.remedy)[0]
    replaced = "watermark" if key == "text" else f"watermark.{key}"
    kept = [each for each in lines.splitlines() if not each.startswith(replaced)]
    added = line if key == "text" else f"watermark.{line}"
    assert keys("\n".join(["[shop]", *kept, added])) == []


@pytest.mark.parametrize(
    "lines",
    [
        "watermark = false",
        SIGNED,
        WITHHELD,
        TEXT + 'watermark.Unmarked = "Served"',
        TEXT + 'serve = "signed"',
        TEXT + 'detect.blur_faces = ["1280-watermarked"]',
        TEXT + "resize = false",
        SIGNED + LARGE + LISTED,
        WITHHELD + 'watermark.renditions = ["original"]',
        SIGNED + 'resize.renditions = [{ name = "a", width = 3000, height = 900, fit = "fill" }]',
        'watermark = { text = "Photo Pipeline", unmarked = "signed" }',
        'watermark = { renditions = [{ name = "2048", text = "Ada" }], unmarked = "signed" }',
        SIGNED + FINE,
        SIGNED + FINE + 'watermark.encoding.format = "png"',
        SIGNED + only_rendition("avif", 50),
        SIGNED + only_rendition("avif", 85) + "watermark.encoding.quality = 60",
    ],
)
def test_decided_preset_gets_no_warning(lines: str) -> None:
    assert keys(f"[shop]\n{lines}") == []


def test_built_in_presets_get_no_warning() -> None:
    assert keys("") == []
    assert keys(f"[default]\n{TEXT}") == ["default.watermark.unmarked"]


def test_shared_watermark_gets_one_warning() -> None:
    assert keys(f'["*"]\n{TEXT}[shop]\n[blog]') == ["*.watermark.unmarked"]
    assert keys('["*"]\ngate = "hold"\n[shop]\n[blog]') == ["*.watermark.text"]
    assert keys(f'["*"]\n{SIGNED}[shop]\nwatermark.tile = true') == []


def test_site_without_watermarks_warns_only_of_the_preset_that_has_one() -> None:
    assert keys('["*"]\nwatermark = false\n[blog]\n[shop]\nwatermark = true') == [
        "shop.watermark.text"
    ]


def test_explicit_served_makes_no_photo_outdated() -> None:
    implicit, explicit = (
        read(f"[shop]\n{TEXT}{line}").named("shop")
        for line in ("", 'watermark.unmarked = "served"')
    )
    assert explicit.version == implicit.version


def test_warning_names_a_picture_that_is_public() -> None:
    (warning,) = read(f'[shop]\n{TEXT}detect.blur_faces = ["640"]').warnings
    assert warning.problem.endswith("/photos/ID/640-blurred")
