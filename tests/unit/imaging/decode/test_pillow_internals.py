"""Pillow still behaves as our readers assume, where they rely on more than its public interface."""

import io
import re
import struct
from typing import Any

import imagecodecs
import numpy as np
import pytest
from PIL import Image, ImageSequence
from PIL.AvifImagePlugin import AvifImageFile
from PIL.GifImagePlugin import GifImageFile
from PIL.TiffImagePlugin import ImageFileDirectory_v2, TiffImageFile

from photo_pipeline.errors import TooManyPixelsError, UnsupportedFormatError
from photo_pipeline.imaging.decode import animation as decode_animation
from photo_pipeline.imaging.decode.animation import open_frames
from photo_pipeline.imaging.decode.header import reopened
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.decode.probe import probe
from photo_pipeline.imaging.decode.readers.gif import Gif
from photo_pipeline.imaging.decode.readers.heif import CroppedAvif
from photo_pipeline.imaging.metadata.exif import UTF8, Directory
from support.paths import ROOT
from support.pictures import save

PLUGIN_INTERFACE = {"_open", "_size", "_mode"}
"""Pillow documents these names for plug-ins."""
PRIVATE_NAMES = {"_seek", "_frame_palette", "_frame_transparency", "_setup", "_load_dispatch"}
"""Each of these names has a test below."""
RED, BLUE = (255, 0, 0), (0, 0, 255)


def animation(format_: str, **options: Any) -> bytes:
    first, second = (Image.new("RGB", (16, 16), colour) for colour in (RED, BLUE))
    return save(first, format_, save_all=True, append_images=[second], duration=300, **options)


def test_no_other_private_name_is_used() -> None:
    pillow_names = set()
    for format_ in ("JPEG", "PNG", "WEBP", "GIF", "TIFF", "BMP", "AVIF", "JPEG2000"):
        image = Image.open(io.BytesIO(save(Image.new("RGB", (4, 4)), format_)))
        pillow_names |= {*dir(image), *dir(image.getexif())}
    pillow_names |= {*dir(Image), *dir(ImageFileDirectory_v2())}
    sources = [path.read_text() for path in (ROOT / "src").rglob("*.py")]
    readers = "\n".join(text for text in sources if re.search(r"PIL\.\w+(Plugin|File)\b", text))
    used = set(re.findall(r"(?:\.|    def )(_[a-z]\w*)", readers))
    ours = {"_data"}  # an attribute of our own classes, and of Pillow's Exif
    assert used & pillow_names == PLUGIN_INTERFACE | PRIVATE_NAMES | ours


def test_gif_reads_and_counts_each_frame_with_seek(monkeypatch: pytest.MonkeyPatch) -> None:
    calls = []
    seek = GifImageFile._seek

    def recording(image: GifImageFile, frame: int, update_image: bool = True) -> None:
        calls.append((frame, update_image))
        seek(image, frame, update_image)

    monkeypatch.setattr(GifImageFile, "_seek", recording)
    image = GifImageFile(io.BytesIO(animation("GIF")))
    assert image.n_frames == 2
    image.seek(1)
    assert {(0, True), (1, False), (1, True)} <= set(calls)


@pytest.mark.parametrize("options", [{}, {"transparency": 1}])
def test_gif_frame_has_its_palette_and_transparent_index(options: dict[str, int]) -> None:
    image = Gif(io.BytesIO(animation("GIF", optimize=False, **options)))
    image.seek(1)
    assert tuple(image._frame_palette.palette[:3]) == BLUE
    assert image._frame_transparency == options.get("transparency")


def test_tiff_rejects_an_unknown_kind_in_setup() -> None:
    eight_bits, nine_bits = (struct.pack("<HHIH", 258, 3, 1, bits) for bits in (8, 9))
    data = save(Image.new("L", (4, 4)), "TIFF").replace(eight_bits, nine_bits)
    with pytest.raises(SyntaxError):
        TiffImageFile(io.BytesIO(data))
    with pytest.raises(UnsupportedFormatError, match="1 x 9 bits"):
        probe(io.BytesIO(data), 100)


def test_load_dispatch_adds_a_type_and_raw_values_stay_whole() -> None:
    text = "Zoë Ångström".encode() + b"\0"
    entries = struct.pack("<HHII", 0x13B, UTF8, len(text), 38) + struct.pack("<HHII", 1, 4, 3, 54)
    data = b"II*\0\x08\0\0\0\2\0" + entries + bytes(4) + text + bytes(range(12))
    file = io.BytesIO(data)
    directory = Directory(file.read(8))
    directory.load(file)
    assert directory.raw == {0x13B: text, 1: bytes(range(12))}
    assert directory[0x13B].encode("latin-1").decode() == "Zoë Ångström"


@pytest.mark.parametrize("format_", ["WEBP", "AVIF", "PNG", "GIF"])
def test_decoded_picture_has_its_format_and_no_info(format_: str) -> None:
    """A user's stage may get the file's own object."""
    picture = Image.linear_gradient("L").convert("RGBA")
    picture.putalpha(Image.linear_gradient("L").point(lambda value: 255 * (value > 9)))
    image = open_upright(save(picture, format_))
    assert (image.format, image.info) == (format_, {})
    assert image.copy().tobytes() == image.tobytes()


def test_decoded_webp_can_still_be_played() -> None:
    frames = [Image.new("RGBA", (16, 16), (*colour, 128)) for colour in (RED, BLUE)]
    data = save(frames[0], "WEBP", save_all=True, append_images=frames[1:], lossless=True)
    image = open_upright(data, first_frame=True)
    shown = [frame.getpixel((0, 0)) for frame in ImageSequence.Iterator(image)]
    assert shown == [(*RED, 128), (*BLUE, 128)]


def test_cropped_avif_has_each_frame_with_its_duration(monkeypatch: pytest.MonkeyPatch) -> None:
    data = animation("AVIF", speed=10)
    cropped = CroppedAvif(io.BytesIO(data), AvifImageFile(io.BytesIO(data)), (2, 2, 10, 8))
    monkeypatch.setattr(decode_animation, "reopened", lambda _: cropped)
    frames = open_frames(data, (8, 6))
    assert frames.durations_ms == (300, 300)
    assert [np.asarray(frame)[3, 4].argmax() for frame in frames.images] == [0, 2]


@pytest.mark.parametrize("limit", [256 * 256, 10**10])
def test_avif_may_reach_the_pixel_limit(limit: int, monkeypatch: pytest.MonkeyPatch) -> None:
    data = save(Image.linear_gradient("L"), "AVIF", speed=10)
    monkeypatch.setattr(Image, "MAX_IMAGE_PIXELS", limit)
    assert open_upright(data).size == (256, 256)
    assert limit == Image.MAX_IMAGE_PIXELS


@pytest.mark.parametrize("format_", ["JPEG", "TIFF"])
def test_refusal_names_the_size_despite_pillows_own_check(
    format_: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    data = save(Image.new("L", (30, 20)), format_)
    monkeypatch.setattr(Image, "MAX_IMAGE_PIXELS", 599)
    with pytest.raises(TooManyPixelsError, match="30 x 20 = 600 pixels; the limit is 599"):
        probe(io.BytesIO(data), 599)


def test_lossless_jpeg_is_scaled_although_pillow_cannot_draft_it() -> None:
    gradient = Image.linear_gradient("L")
    data = imagecodecs.jpeg8_encode(np.asarray(gradient), lossless=True)
    assert reopened(data).draft(None, (128, 128)) is None
    assert open_upright(data, 128, 0.05).getpixel((0, 127))[0] > 250
