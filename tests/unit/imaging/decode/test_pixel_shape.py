"""Pictures whose pixels are not square are shown in the right proportions."""

import io
import struct
from typing import Any

import pytest
from PIL import Image, ImageDraw

from photo_pipeline.imaging.decode.animation import open_frames
from photo_pipeline.imaging.decode.opening import displayed_size, open_upright
from photo_pipeline.imaging.decode.probe import probe
from photo_pipeline.pipeline.stages.resize import ResizeParameters, resize
from support.pictures import save

WIDTH, HEIGHT = 400, 300  # of the picture with square pixels


def disc(size: tuple[int, int]) -> Image.Image:
    """Return a black disc on white, which is a circle at WIDTH x HEIGHT."""
    image = Image.new("RGB", (WIDTH, HEIGHT), "white")
    ImageDraw.Draw(image).ellipse((100, 50, 300, 250), "black")
    return image.resize(size)


def is_round(image: Image.Image) -> bool:
    left, top, right, bottom = image.convert("L").point(lambda v: 255 * (v < 128)).getbbox() or ()
    return abs((right - left) / (bottom - top) - 1) < 0.03


def exif(across: int, down: int, orientation: int = 1) -> Image.Exif:
    tags = Image.Exif()
    tags.update({0x011A: across, 0x011B: down, 0x0128: 2, 0x0112: orientation})
    return tags


def jfif(unit: int, across: int, down: int) -> bytes:
    data = save(disc((WIDTH, 150)), "JPEG")
    at = data.index(b"JFIF\0") + 7
    return data[:at] + struct.pack(">BHH", unit, across, down) + data[at + 5 :]


def png(unit: int, across: int, down: int, **options: Any) -> bytes:
    data = save(disc((WIDTH, 150)), "PNG", dpi=(100, 50), **options)
    at = data.index(b"pHYs") + 4
    # Its checksum is wrong now, which is ignored in such a chunk.
    return data[:at] + struct.pack(">IIB", across, down, unit) + data[at + 9 :]


@pytest.mark.parametrize(
    "data",
    [
        save(disc((WIDTH, 150)).convert("1"), "TIFF", compression="group4", dpi=(200, 100)),
        save(disc((200, HEIGHT)), "TIFF", dpi=(100, 200)),
        save(disc((WIDTH, 150)), "TIFF", resolution_unit=1, x_resolution=2.0, y_resolution=1.0),
        jfif(1, 200, 100),
        jfif(2, 80, 40),
        save(disc((WIDTH, 150)), "JPEG", exif=exif(200, 100)),
        png(1, 8000, 4000),
        save(disc((WIDTH, 150)), "BMP", dpi=(200, 100)),
    ],
)
def test_pixels_are_made_square(data: bytes) -> None:
    assert displayed_size(data) == (WIDTH, HEIGHT)
    header = probe(io.BytesIO(data), 10**6)
    assert (header.width, header.height) == (WIDTH, HEIGHT)
    for box, size in ((None, (WIDTH, HEIGHT)), (200, (200, 150))):
        image = open_upright(data, box)
        assert image.size == size
        assert is_round(image)
    (rendition,) = resize({"original": data}, ResizeParameters(sizes=(320,))).pictures
    assert (rendition.width, rendition.height) == (320, 240)


@pytest.mark.parametrize("format_", ["JPEG", "TIFF"])
def test_density_refers_to_the_stored_orientation(format_: str) -> None:
    """A camera's orientation rotates the picture afterwards."""
    data = save(disc((WIDTH, 150)), format_, exif=exif(200, 100, orientation=6))
    assert displayed_size(data) == (HEIGHT, WIDTH)
    image = open_upright(data)
    assert image.size == (HEIGHT, WIDTH)
    assert is_round(image)


@pytest.mark.parametrize(
    "data",
    [
        *(jfif(1, *density) for density in ((300, 299), (300, 0), (300, 1), (0, 0), (144, 72))),
        *(jfif(0, *shape) for shape in ((2, 1), (4, 3), (32, 27), (853, 720))),
        png(0, 4, 3),
        save(disc((WIDTH, 150)), "JPEG", exif=exif(4, 3)),
    ],
)
def test_a_density_that_no_device_has_is_ignored(data: bytes) -> None:
    """Such files usually state the aspect ratio of the picture, not of a pixel."""
    assert displayed_size(data) == (WIDTH, 150)


def test_a_fax_in_centimetres_is_recognised() -> None:
    tags = exif(80, 38)  # of ITU-T T.4: 8 x 3.85 a millimetre
    tags[0x0128] = 3
    data = save(disc((WIDTH, 146)), "JPEG", exif=tags)
    assert displayed_size(data) == (WIDTH, 307)


def test_the_frames_of_an_animation_are_stretched_too() -> None:
    data = png(1, 8000, 4000, save_all=True, append_images=[disc((WIDTH, 150)).rotate(180)])
    assert all(map(is_round, open_frames(data, displayed_size(data)).images))
