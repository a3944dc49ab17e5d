"""Presets of the package and of the operator's file."""

import base64
import io
from pathlib import Path
from typing import Any

import pytest
from PIL import Image, ImageChops, ImageStat

from photo_pipeline.detectors.faces_to_show import search_faces
from photo_pipeline.domain.presets.preset import Serve
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.errors import SettingsError
from photo_pipeline.pipeline.stages import load
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.settings import read_settings
from support.paths import SAMPLES

LOGO = SAMPLES / "fig-cutout-alpha.png"


def _plans(tmp_path: Path, text: str) -> dict[str, dict[str, object]]:
    path = tmp_path / "presets.toml"
    path.write_text(text, encoding="utf-8")
    plans = read_plans(read_settings({"PHOTO_PRESETS_FILE": str(path)}))
    return {preset.name: dict(preset.stages) for preset in plans.presets}


def test_a_presets_file_adds_presets(tmp_path: Path) -> None:
    shipped = {preset.name for preset in read_plans(read_settings({})).presets}
    assert {"default"} <= shipped
    assert set(_plans(tmp_path, "[own]\n")) == {"own"} | shipped


def test_a_presets_file_can_replace_presets(tmp_path: Path) -> None:
    text = '[default]\nwatermark = { text = "Mine" }\n'
    watermark = _plans(tmp_path, text)["default"]["watermark"]
    assert isinstance(watermark, dict)
    assert watermark["text"] == "Mine"


def test_a_logo_is_read_from_a_file_next_to_the_presets(tmp_path: Path) -> None:
    (tmp_path / "logo.png").write_bytes(LOGO.read_bytes())
    watermark = _plans(tmp_path, '[own.watermark]\nimage_file = "logo.png"\n')["own"]["watermark"]
    assert isinstance(watermark, dict)
    assert base64.b64decode(watermark["image"]) == LOGO.read_bytes()


def test_signed_pictures_need_no_setting(tmp_path: Path) -> None:
    path = tmp_path / "presets.toml"
    path.write_text('[members]\nServe = "Signed"\n')
    plans = read_plans(read_settings({"PHOTO_PRESETS_FILE": str(path)}))
    assert plans.presets.named("members").serve is Serve.SIGNED


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("[own\n", "line 1"),
        ("[own]\ndetect = False\n", "true and false in lower case"),
        ("[own]\nresize = { sizes = [0] }\n", "own.resize.sizes"),
        ('[own.watermark]\nimage_file = "none.png"\n', "own.watermark.image_file: cannot read"),
        ('[a]\nb = 1\n[own.watermark]\nimage_file = "none.png"\n', "none.png"),
        ('[a]\nb = 1\n[own.watermark]\nimage_file = "none.png"\n', "a.b: unknown key"),
        (f'[own.watermark]\nimage = "{"A" * 2_000_000}"\n', "the logo has 1500000 bytes"),
        ('[own.watermark]\nimage_file = "presets.toml"\n', "own.watermark"),
    ],
)
def test_errors_in_the_presets_file_name_their_location(
    tmp_path: Path, text: str, expected: str
) -> None:
    with pytest.raises(SettingsError, match="PHOTO_PRESETS_FILE") as caught:
        _plans(tmp_path, text)
    assert expected in caught.value.message


def _read(tmp_path: Path, data: bytes) -> dict[str, Any]:
    path = tmp_path / "presets.toml"
    path.write_bytes(data)
    plans = read_plans(read_settings({"PHOTO_PRESETS_FILE": str(path)}))
    return dict(plans.presets.named("own").stages)


def test_another_encoding_is_reported_with_file_and_line(tmp_path: Path) -> None:
    text = '[own]\n\nwatermark.text = "© Café"\n'
    with pytest.raises(SettingsError) as caught:
        _read(tmp_path, text.encode("cp1252"))
    assert caught.value.message == (
        f"PHOTO_PRESETS_FILE: {tmp_path / 'presets.toml'} is not UTF-8 text (line 3): "
        "save it as UTF-8"
    )
    with pytest.raises(SettingsError, match=r"cannot read .*gone\.toml: No such file"):
        read_plans(read_settings({"PHOTO_PRESETS_FILE": str(tmp_path / "gone.toml")}))


def test_a_preset_may_only_name_sizes(tmp_path: Path) -> None:
    stages = _read(tmp_path, b"[own]\nresize.sizes = [1600, 800]\n")
    assert stages["watermark"]["renditions"] == ["1600", "800"]
    assert stages["detect"]["rendition"] == "1600"


@pytest.mark.slow
@pytest.mark.parametrize("proof", ["proof", "contact"])
@pytest.mark.parametrize("photo", ["astronaut.jpg", "photographer-gray.jpg"])
def test_proof_watermark_covers_the_face(photo: str, proof: str) -> None:
    preset = read_plans(read_settings({})).presets.named("print-proof")
    pictures = {ORIGINAL: (SAMPLES / photo).read_bytes()}
    for name in ("resize", "watermark"):
        stage = load(name)
        output = stage.transform(pictures, stage.typed(preset.stages[name]))
        pictures |= {made.name: made.data for made in output.pictures}
    clean, watermarked = (
        Image.open(io.BytesIO(pictures[name])).convert("RGB")
        for name in (proof, f"{proof}-watermarked")
    )
    ((left, top, width, height),) = search_faces(clean)
    box = tuple(
        round(share * side)
        for share, side in zip((left, top, left + width, top + height), clean.size * 2, strict=True)
    )
    change = ImageChops.difference(clean.crop(box), watermarked.crop(box)).convert("L")
    assert ImageStat.Stat(change.point(lambda value: 255 * (value > 12))).mean[0] > 0.1 * 255


@pytest.mark.slow
@pytest.mark.parametrize("name", ["default", "web", "print-proof"])
@pytest.mark.parametrize("photo", ["coffee-gps.jpg", "fig-cutout-alpha.png"])
def test_the_packages_presets_work_for_any_photo(name: str, photo: str) -> None:
    preset = read_plans(read_settings({})).presets.named(name)
    pictures = {ORIGINAL: (SAMPLES / photo).read_bytes()}
    for stage_name in PIPELINE:
        stage = load(stage_name)
        parameters = stage.parameters.model_validate(preset.stages[stage_name])
        inputs = {wanted: pictures[wanted] for wanted in stage.reads(parameters)}
        pictures |= {made.name: made.data for made in stage.transform(inputs, parameters).pictures}
    shown = set(pictures) - set(preset.withheld)
    if name == "print-proof":
        assert shown == {"proof-watermarked", "contact-watermarked"}
    else:
        assert ORIGINAL in shown
