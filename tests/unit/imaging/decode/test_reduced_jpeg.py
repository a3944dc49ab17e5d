"""JPEGs decoded at a fraction of their size: as good as shrunk ones, and without new patterns."""

import io
from typing import Any

import numpy as np
import pytest
from PIL import Image, ImageStat
from PIL.JpegImagePlugin import JpegImageFile

from photo_pipeline.imaging.decode.jpeg.reduced import load_reduced
from photo_pipeline.imaging.decode.opening import open_upright
from support.likeness import psnr, ssim
from support.paths import SAMPLES
from support.pictures import save

DQT, SOS = b"\xff\xdb", b"\xff\xda"
PHOTO = Image.open(SAMPLES / "mountains-orientation-3.jpg").convert("RGB")
SIZE = (PHOTO.width // 2, PHOTO.height // 2)


def reduced(data: bytes, size: tuple[int, int], tolerance: float = 0) -> tuple[Image.Image, Any]:
    image = JpegImageFile(io.BytesIO(data))
    return image, load_reduced(image, size, tolerance)


def by_libjpeg(data: bytes, size: tuple[int, int]) -> Image.Image:
    """Return *data* at *size*, as libjpeg alone decodes it."""
    image = JpegImageFile(io.BytesIO(data))
    image.draft(None, size)
    image.load()
    return image


def photo(name: str) -> tuple[bytes, tuple[int, int]]:
    """Return a sample as it is stored, and half its size."""
    data = (SAMPLES / name).read_bytes()
    width, height = Image.open(io.BytesIO(data)).size
    return data, (width // 2, height // 2)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "min_ssim"),
    [
        ("dogs-orientation-6.jpg", 0.997),
        ("astronaut.jpg", 0.996),
        ("mountains-orientation-3.jpg", 0.99),  # sharp to the last pixel
    ],
)
def test_decoding_at_half_size_is_close_to_lanczos(name: str, min_ssim: float) -> None:
    data, size = photo(name)
    wanted = Image.open(io.BytesIO(data)).resize(size, Image.Resampling.LANCZOS)
    half, _ = reduced(data, size)
    similarity, plain = ssim(half, wanted), by_libjpeg(data, size)
    assert similarity >= min_ssim
    assert similarity > ssim(plain, wanted)
    assert psnr(half, wanted) > psnr(plain, wanted) + 0.5


@pytest.mark.parametrize("scale", [2, 4])
def test_fine_patterns_do_not_cause_aliasing(scale: int) -> None:
    wave = 50 * np.sin(2 * np.pi * np.arange(800) / (1.5 * scale) + 0.7)
    image = Image.fromarray(np.uint8(128 + wave[:, None] + wave[None, :])).convert("RGB")
    data, size = save(image, "JPEG", quality=95), (800 // scale, 800 // scale)
    ours, theirs = (
        ImageStat.Stat(one.convert("L")).stddev[0]
        for one in (reduced(data, size)[0], by_libjpeg(data, size))
    )
    assert ours < 0.7 * theirs


@pytest.mark.parametrize("subsampling", ["4:4:4", "4:2:2", "4:2:0"])
def test_subsampled_colours_keep_their_detail(subsampling: str) -> None:
    """Waves of two colours of the same luma, four pixels of the small picture long."""
    wave = np.sin(2 * np.pi * np.arange(800) / 8)[None, :, None]
    waves = np.array([115.0, 92, 75]) + wave * np.array([85, -32.5, -15])
    image = Image.fromarray(np.uint8(np.broadcast_to(waves, (800, 800, 3))))
    data = save(image, "JPEG", quality=95, subsampling=subsampling)
    wanted = image.resize((400, 400), Image.Resampling.LANCZOS)
    ours, theirs = reduced(data, (400, 400))[0], by_libjpeg(data, (400, 400))
    assert psnr(ours, wanted) > psnr(theirs, wanted) - 0.5


def test_a_table_shared_with_subsampled_colours_is_not_changed() -> None:
    tables = {0: [2] * 64}
    data = save(PHOTO, "JPEG", qtables=tables, subsampling="4:2:0")
    half, _ = reduced(data, SIZE)
    assert isinstance(half, JpegImageFile)
    assert {layer[3] for layer in half.layer} == {0}
    assert half.tobytes() == by_libjpeg(data, SIZE).tobytes()


def test_tables_of_16_bits_are_read_too() -> None:
    data = save(PHOTO, "JPEG", quality=92)
    wide, at = data, 0
    while (at := wide.find(DQT, at, wide.index(SOS))) >= 0:
        number, values = wide[at + 4], wide[at + 5 : at + 69]
        table = bytes([16 | number]) + b"".join(value.to_bytes(2, "big") for value in values)
        rest = wide[at + 69 :]
        wide = wide[:at] + DQT + (len(table) + 2).to_bytes(2, "big") + table + rest
        at += 4
    assert reduced(wide, SIZE)[0].tobytes() == reduced(data, SIZE)[0].tobytes()


@pytest.mark.parametrize(
    ("stored", "size", "tolerance", "decoded", "reached"),
    [
        ((1280, 853), (640, 427), 0, (640, 427), (640, 427)),
        ((1280, 853), (640, 427), 0.01, (640, 427), (640, 426)),
        ((1280, 853), (700, 466), 0, (1280, 853), (700, 466)),
        ((1280, 853), (700, 466), 0.1, (640, 427), (640, 426)),
        ((4000, 300), (400, 30), 0, (2000, 150), (400, 30)),  # thinner, a last block would count
    ],
)
def test_the_smallest_sufficient_scale_is_used(
    stored: tuple[int, int],
    size: tuple[int, int],
    tolerance: float,
    decoded: tuple[int, int],
    reached: tuple[int, int],
) -> None:
    data = save(Image.new("RGB", stored), "JPEG")
    image, (found, region) = reduced(data, size, tolerance)
    assert (image.size, found) == (decoded, reached)
    if region is not None:
        assert region[2:] == (
            reached if tolerance else pytest.approx((stored[0] / 2, stored[1] / 2))
        )


def test_the_input_bytes_are_not_changed() -> None:
    data = save(PHOTO, "JPEG")
    before = bytes(bytearray(data))
    open_upright(data, 800)
    assert data == before
