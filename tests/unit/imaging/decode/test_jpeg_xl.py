"""JPEG XL files: their pixels, size, metadata and views."""

import io
import struct

import imagecodecs
import numpy as np
import pytest
from PIL import Image, ImageOps

from photo_pipeline.errors import TooManyPixelsError, UnreadableImageError
from photo_pipeline.imaging.containers.jpeg_xl import MAX_METADATA_BYTES
from photo_pipeline.imaging.decode.opening import open_noted, open_upright
from photo_pipeline.imaging.decode.probe import probe
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.imaging.metadata.xmp_packet import make_xmp
from photo_pipeline.imaging.views import Views, other_views
from support.jpeg_xl import jxl, transcoded
from support.paths import ROOT
from support.pictures import save

COLOURS = [(255, 255, 255), (200, 60, 40), (60, 160, 80), (50, 70, 190), (128,) * 3, (220, 190, 60)]
CHART = Image.fromarray(np.uint8(COLOURS).reshape(2, 3, 3)).resize((96, 64), 0)


def size_in_header(data: bytes) -> tuple[int, int]:
    found = probe(io.BytesIO(data), 10**6)
    return found.width, found.height


def difference(image: Image.Image, expected: Image.Image) -> float:
    assert image.size == expected.size
    return float(abs(np.asarray(image, int) - np.asarray(expected)).mean())


def with_box(kind: bytes, content: bytes) -> bytes:
    return jxl(CHART, usecontainer=True) + struct.pack(">I4s", 8 + len(content), kind) + content


def views_of(data: bytes) -> Views:
    image = open_upright(data)
    return other_views(data, save(image, "PNG"), image)


@pytest.mark.parametrize(
    "size",
    [(1, 1), (8, 8), (48, 40), (33, 25), (96, 64), (640, 360), (40, 32), (9000, 1), (3, 600)],
)
def test_size_is_read_in_each_of_its_codings(size: tuple[int, int]) -> None:
    assert size_in_header(jxl(Image.new("L", size))) == size


@pytest.mark.parametrize("lossless", [False, True])
@pytest.mark.parametrize("mode", ["L", "LA", "RGB", "RGBA"])
def test_colours_and_alpha_are_decoded(mode: str, lossless: bool) -> None:
    image = CHART.convert(mode)
    if mode.endswith("A"):
        image.putalpha(200)
    opened = open_noted(jxl(image, lossless=lossless, distance=0 if lossless else 0.5))
    assert not opened.notes
    expected = image.convert("RGBA" if mode.endswith("A") else "RGB")
    assert difference(opened.image, expected) <= (0 if lossless else 2)


@pytest.mark.parametrize("turn", range(1, 9))
def test_orientation_is_applied_once(turn: int) -> None:
    """It stands in the codestream, and again in EXIF."""
    exif = Image.Exif()
    exif[274] = turn
    data = transcoded(CHART, exif=exif, subsampling=0)
    expected = ImageOps.exif_transpose(Image.open(io.BytesIO(save(CHART, "PNG", exif=exif))))
    assert size_in_header(data) == expected.size
    assert difference(open_upright(data), expected) < 2


def test_colour_profile_is_applied() -> None:
    with Image.open(ROOT / "tests/golden/icc-p3.png") as file:
        profile = file.info["icc_profile"]
    expected = open_upright(save(CHART, "PNG", icc_profile=profile))
    image = open_upright(transcoded(CHART, icc_profile=profile, subsampling=0))
    assert difference(image, expected) < 2 < difference(image, CHART)


def test_exif_and_xmp_are_read() -> None:
    exif = Image.Exif()
    exif[272] = "Phone 9"
    exif.get_ifd(0x8769)[0x9003] = "2024:05:06 07:08:09"
    exif.get_ifd(0x8825)[1] = "N"
    metadata = read_metadata(transcoded(CHART, exif=exif, xmp=make_xmp({"creator": "Ada"})))
    assert metadata.details["taken_at"] == "2024-05-06T07:08:09"
    assert (metadata.fields["model"], metadata.fields["creator"]) == ("Phone 9", "Ada")
    assert "gps" in metadata.groups


def test_compressed_metadata_is_read_up_to_a_limit() -> None:
    xmp = make_xmp({"creator": "Ada"})
    for padding, fields in ((0, {"creator": "Ada"}), (MAX_METADATA_BYTES, {})):
        compressed = imagecodecs.brotli_encode(xmp + b" " * padding, level=1)
        assert read_metadata(with_box(b"brob", b"xml " + compressed)).fields == fields


def test_frames_and_gain_maps_are_reported_as_unchecked() -> None:
    moving = bytes(imagecodecs.jpegxl_encode(np.stack([CHART, ImageOps.invert(CHART)]), effort=1))
    assert difference(open_upright(moving), CHART) < 2
    assert views_of(moving).missing == views_of(with_box(b"jhgm", b"")).missing == ["pages"]
    assert views_of(jxl(CHART)) == Views()


def test_truncated_container_is_noticed_in_the_header() -> None:
    with pytest.raises(UnreadableImageError, match="incomplete"):
        size_in_header(transcoded(CHART)[:-20])


def test_pixel_limit_applies_to_the_header() -> None:
    with pytest.raises(TooManyPixelsError):
        probe(io.BytesIO(jxl(CHART)), 96 * 64 - 1)
