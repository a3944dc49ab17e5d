"""Errors and warnings about a presets file name the keys that a person types."""

import shutil
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from photo_pipeline.errors import SettingsError
from photo_pipeline.roles import presets_reload
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.finding import Severity
from photo_pipeline.runtime.settings import Settings, read_settings
from photo_pipeline.site.check.run import checks
from support.paths import SAMPLES
from support.waiting import until


def shop(folder: Path, lines: str) -> Settings:
    """Return settings with a preset ``shop`` that consists of *lines*."""
    shutil.copy(SAMPLES / "fig-cutout-alpha.png", folder / "logo.png")
    path = folder / "presets.toml"
    path.write_text(f"[shop]\n{lines}\n", encoding="utf-8")
    return read_settings({"PHOTO_PRESETS_FILE": str(path)})


def error_of(settings: Settings) -> str:
    with pytest.raises(SettingsError) as caught:
        read_plans(settings)
    return caught.value.message


def test_unknown_key_lists_and_suggests_no_internal_key(tmp_path: Path) -> None:
    message = error_of(shop(tmp_path, 'resize.aspect_ratio = "16:9"'))
    allowed = (
        "delivery, focal_point, hdr, metadata, quality, renditions, sharpen, sizes, tolerance, "
        "wide_gamut"
    )
    assert message.endswith(f"shop.resize.aspect_ratio: unknown key (allowed: {allowed})")


@pytest.mark.parametrize(
    ("table", "internal"),
    [("watermark", "owner_logo_data"), ("detect", "drawn_logo"), ("resize.metadata", "sidecar")],
)
def test_no_table_lists_internal_keys(tmp_path: Path, table: str, internal: str) -> None:
    assert internal not in error_of(shop(tmp_path, f"{table}.unheard = 1"))


@pytest.mark.parametrize(
    ("watermark", "expected"),
    [
        ('logo = "logo.png"', "font_files, fonts, image, image_file, margin"),
        ('logo = "logo.png"', "did you mean image_file?"),
        ('logo_file = "logo.png"', "shop.watermark.logo_file: unknown key"),
        ('renditions = [{ name = "640", logo = "logo.png" }]', "did you mean image_file?"),
        ('image = "logo.png"', "in base64; to give a path, use image_file"),
        ('image = "логотип.png"', "in base64; to give a path, use image_file"),
        ('fonts = ["brand.ttf"]', "in base64; to give a path, use font_files"),
        ('image_file = "presets.toml"', "shop.watermark.image_file: invalid logo"),
        ('font_files = ["logo.png"]', "shop.watermark.font_files.0: "),
        (
            'renditions = [{ name = "640", image_file = "presets.toml" }]',
            "shop.watermark.renditions.0.image_file: invalid logo",
        ),
    ],
)
def test_errors_name_the_keys_for_files(tmp_path: Path, watermark: str, expected: str) -> None:
    assert expected in error_of(shop(tmp_path, f"watermark = {{ {watermark} }}"))


def test_logo_from_a_file_is_stored_as_a_plain_string(tmp_path: Path) -> None:
    presets = read_plans(shop(tmp_path, 'watermark.image_file = "logo.png"')).presets
    assert type(presets.named("shop").stages["watermark"]["image"]) is str


def test_internal_key_keeps_its_value_in_any_spelling(tmp_path: Path) -> None:
    presets = read_plans(shop(tmp_path, "resize.Ratio = [16, 9]")).presets
    assert presets.named("shop").stages["resize"]["ratio"] == [16, 9]


@pytest.mark.parametrize(
    ("lines", "keys"),
    [
        ("resize.Ratio = [16, 9]", ["resize.ratio"]),
        ('resize.metadata.texts = { title = "A" }', ["resize.metadata.texts"]),
        ("resize.wide_gamut = true\ndetect.wide_gamut = true", ["detect.wide_gamut"]),
        ('resize.renditions = [{ name = "a", width = 9, animation = "first" }]', []),
        ('watermark.text = "{year} {metadata.a b} {} :-{"', []),
        ('watermark.text = "{Year} {name}"', ["watermark.text"]),
        ('watermark.fallback_text = "{ year }"', ["watermark.fallback_text"]),
        (
            'watermark.renditions = [{ name = "640", text = "{a}" }]',
            ["watermark.renditions.0.text"],
        ),
        ('detect.blur_plates = ["1280"]', ["detect.blur_plates"]),
        ('detect.blur_plates = ["1280"]\nwatermark.unmarked = "served"', []),
        ('detect.blur_plates = ["640"]', []),
        ('watermark.unmarked = "withheld"', []),
        ('watermark.unmarked = "withheld"\ndetect.blur_plates = ["640"]', ["detect.blur_plates"]),
        ('watermark.unmarked = "withheld"\ndetect.blur_faces = ["640"]', ["detect.blur_faces"]),
        ('watermark.unmarked = "withheld"\ndetect.blur_faces = ["1280-watermarked"]', []),
    ],
)
def test_warnings_name_their_keys(tmp_path: Path, lines: str, keys: list[str]) -> None:
    warnings = read_plans(shop(tmp_path, lines)).presets.warnings
    assert [warning.key for warning in warnings] == [f"shop.{key}" for key in keys]


async def test_check_reports_each_warning_with_its_remedy(tmp_path: Path) -> None:
    settings = shop(tmp_path, 'watermark.text = "© {Year} {name}"')
    by_subject = dict(checks(["api"], settings))
    text = await by_subject["presets: shop.watermark.text"]()
    assert text.verdict is Severity.WARNING
    assert "{Year}, {name}" in text.text
    assert "did you mean {year}?" in text.remedy


async def test_warnings_are_logged_at_the_start_and_after_a_reload(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(presets_reload, "CHECK_INTERVAL_S", 0.005)

    def logged() -> list[str]:
        return [each["key"] for each in logs if each["event"] == "presets.warning"]

    with capture_logs() as logs:
        settings = shop(tmp_path, 'watermark.text = "{name}"')
        async with presets_reload.following_presets_file(settings):
            assert logged() == ["shop.watermark.text"]
            shop(tmp_path, "resize.ratio = [16, 9]")
            await until(lambda: "shop.resize.ratio" in logged())
