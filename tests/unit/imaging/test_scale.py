"""Both resamplers give nearly the pixels of Pillow's LANCZOS."""

import os
import subprocess
import sys

import numpy as np
import pytest
from PIL import Image

from photo_pipeline.imaging import scale
from photo_pipeline.imaging.analysis.perceptual_hash import dhash, phash
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.scale import shrink
from support.paths import SAMPLES

PHOTO = open_upright((SAMPLES / "brushes-display-p3.jpg").read_bytes())
needs_simd = pytest.mark.skipif(
    scale.simd is None, reason="cykooz.resizer has no wheel for this processor"
)


@pytest.fixture(params=[pytest.param("simd", marks=needs_simd), "fallback"])
def resampler(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    if request.param == "fallback":
        monkeypatch.setattr(scale, "simd", None)


def in_mode(mode: str) -> Image.Image:
    image = PHOTO.convert(mode)
    if mode in {"RGBA", "LA"}:
        image.putalpha(Image.radial_gradient("L").resize(image.size))
    return image


@pytest.mark.slow
@pytest.mark.usefixtures("resampler")
@pytest.mark.parametrize("mode", ["L", "LA", "RGB", "RGBA", "CMYK"])
@pytest.mark.parametrize(
    ("size", "region"),
    [((640, 503), None), ((300, 200), (10.5, 20.25, 910.5, 620.25)), ((16, 13), None)],
)
def test_the_result_is_near_pillows_lanczos(
    mode: str, size: tuple[int, int], region: tuple[float, float, float, float] | None
) -> None:
    image = in_mode(mode)
    ours = np.asarray(shrink(image, size, region), np.int16)
    pillows = np.asarray(image.resize(size, Image.Resampling.LANCZOS, box=region), np.int16)
    assert np.abs(ours - pillows).mean() < 0.75


@needs_simd
@pytest.mark.parametrize("by", [scale.LANCZOS, scale.BILINEAR, scale.BICUBIC])
def test_fallback_gives_models_nearly_the_same_pixels(
    by: Image.Resampling, monkeypatch: pytest.MonkeyPatch
) -> None:
    fast = np.asarray(shrink(PHOTO, (96, 96), by=by), np.int16)
    monkeypatch.setattr(scale, "simd", None)
    assert np.abs(fast - np.asarray(shrink(PHOTO, (96, 96), by=by))).mean() < 0.25


@needs_simd
@pytest.mark.parametrize("hashed", [dhash, phash])
def test_fallback_gives_nearly_the_same_hash(hashed, monkeypatch: pytest.MonkeyPatch) -> None:
    """A blocklist must still match after a move to another processor."""
    fast = int(hashed(in_mode("L")), 16)
    monkeypatch.setattr(scale, "simd", None)
    assert (fast ^ int(hashed(in_mode("L")), 16)).bit_count() <= 2


@pytest.mark.usefixtures("resampler")
@pytest.mark.parametrize("level", [0, 37, 128, 200, 255])
def test_flat_colour_keeps_its_level(level: int) -> None:
    flat = Image.new("RGB", (300, 200), (level,) * 3)
    assert shrink(flat, (187, 125)).getextrema() == ((level, level),) * 3


@pytest.mark.usefixtures("resampler")
def test_metadata_is_not_copied() -> None:
    image = Image.new("RGB", (30, 20))
    image.info["comment"] = b"private"
    assert shrink(image, (15, 10)).info == {}


WITHOUT_SIMD = """
import sys
sys.modules["cykooz_resizer"] = None
from PIL import Image
from photo_pipeline.imaging.scale import shrink
assert shrink(Image.new("RGB", (30, 20)), (15, 10)).size == (15, 10)
"""


@pytest.mark.slow
def test_shrink_works_without_the_simd_package() -> None:
    environment = os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}
    subprocess.run([sys.executable, "-c", WITHOUT_SIMD], check=True, env=environment)


@needs_simd
@pytest.mark.parametrize("mode", ["L", "RGB", "RGBA", "CMYK"])
def test_every_instruction_set_gives_the_same_bytes(
    mode: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    image = in_mode(mode)
    found = set()
    for extensions in (scale.simd.CpuExtensions.none, scale._resizer().cpu_extensions):
        resizer = scale.simd.Resizer()
        resizer.cpu_extensions = extensions
        monkeypatch.setattr(scale, "_resizer", lambda resizer=resizer: resizer)
        found.add(shrink(image, (401, 307), (3.5, 2.25, 1300.0, 1000.75)).tobytes())
    assert len(found) == 1


@needs_simd
@pytest.mark.parametrize("mode", ["L", "RGB", "CMYK"])
@pytest.mark.parametrize("region", [None, (3.5, 2.25, 1300.0, 1000.75)])
def test_bands_have_no_seams(
    mode: str, region: scale.Region | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    image = in_mode(mode)
    size = 701, 2 * scale.BAND_ROWS + 1
    whole = np.asarray(shrink(image, size, region), np.int16)
    monkeypatch.setattr(scale, "LARGE_BYTES", 0)
    assert np.abs(whole - np.asarray(shrink(image, size, region))).max() <= 1


def test_equal_sizes_are_not_resampled() -> None:
    assert shrink(PHOTO, PHOTO.size) is PHOTO
    cut = shrink(PHOTO, (100, 50), (10, 20, 110, 70))
    assert cut.tobytes() == PHOTO.crop((10, 20, 110, 70)).tobytes()
