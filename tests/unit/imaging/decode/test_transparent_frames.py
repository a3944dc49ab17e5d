"""The transparent parts of an animation stay transparent."""

import struct
import zlib
from typing import Any

import pytest
from PIL import Image
from PIL.PngImagePlugin import Blend, Disposal

from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.imaging.decode.animation import open_frames
from photo_pipeline.imaging.decode.header import reopened
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.pipeline.stages import load
from support.paths import SAMPLES
from support.pictures import png_chunk, save

GREY, RGB, PALETTE = 0, 2, 3  # colour types
RED, GREEN = b"\xff\0\0", b"\0\xff\0"


def apng(colour_type: int, chunks: bytes, *frames: tuple[int, int, bytes, int, int]) -> bytes:
    """Return an animation of 3 x 1 pixels. A frame has left, width, pixels, disposal and blend."""
    parts = [
        b"\x89PNG\r\n\x1a\n",
        png_chunk(b"IHDR", struct.pack(">2I5B", 3, 1, 8, colour_type, 0, 0, 0)),
        png_chunk(b"acTL", struct.pack(">2I", len(frames), 0)),
        chunks,
    ]
    for index, (left, width, pixels, disposal, blend) in enumerate(frames):
        number = max(0, 2 * index - 1)
        control = struct.pack(">5I2H2B", number, width, 1, left, 0, 1, 2, disposal, blend)
        parts.append(png_chunk(b"fcTL", control))
        data = zlib.compress(b"\0" + pixels)
        if index == 0:
            parts.append(png_chunk(b"IDAT", data))
        else:
            parts.append(png_chunk(b"fdAT", struct.pack(">I", number + 1) + data))
    return b"".join([*parts, png_chunk(b"IEND", b"")])


def alphas(image: Image.Image) -> list[int]:
    return list(image.convert("RGBA").getchannel("A").tobytes())


BLACK_AND_WHITE = png_chunk(b"PLTE", b"\0\0\0\xff\xff\xff\x80\x80\x80")
KINDS = {
    "rgb": (RGB, png_chunk(b"tRNS", b"\0\0\0\0\0\x10"), b"\0\0\0", b"\0\0\x10"),
    "grey": (GREY, png_chunk(b"tRNS", b"\0\x10"), b"\0", b"\x10"),
    "index": (PALETTE, BLACK_AND_WHITE + png_chunk(b"tRNS", b"\xff\0"), b"\0", b"\1"),
    "alphas": (PALETTE, BLACK_AND_WHITE + png_chunk(b"tRNS", b"\xff\x80\0"), b"\0", b"\2"),
}
"""A colour type with its chunks, an opaque black pixel, and a transparent one."""


@pytest.mark.parametrize("blend", Blend)
@pytest.mark.parametrize("kind", KINDS)
def test_png_frame_is_cleared_to_the_transparent_colour(kind: str, blend: Blend) -> None:
    colour_type, chunks, black, clear = KINDS[kind]
    data = apng(
        colour_type,
        chunks,
        (0, 3, black + clear + clear, Disposal.OP_BACKGROUND, blend),
        (1, 1, black, Disposal.OP_BACKGROUND, blend),
        (2, 1, black, Disposal.OP_BACKGROUND, blend),
    )
    expected = [[255, 0, 0], [0, 255, 0], [0, 0, 255]]
    assert [alphas(frame) for frame in open_frames(data, (3, 1)).images] == expected

    source = reopened(data)
    for index in (2, 1, 1, 0, 2):
        source.seek(index)
        assert alphas(source) == expected[index]
    with pytest.raises(EOFError):
        source.seek(3)
    assert alphas(source) == expected[2]


def test_png_frame_can_restore_the_previous_picture() -> None:
    data = apng(
        RGB,
        b"",
        (0, 3, RED * 3, Disposal.OP_NONE, Blend.OP_SOURCE),
        (0, 1, GREEN, Disposal.OP_PREVIOUS, Blend.OP_OVER),
        (2, 1, GREEN, Disposal.OP_NONE, Blend.OP_OVER),
    )
    frames = [frame.tobytes() for frame in open_frames(data, (3, 1)).images]
    assert frames == [RED * 3, GREEN + RED + RED, RED + RED + GREEN]


@pytest.mark.parametrize(("format_", "options"), [("GIF", {"disposal": 2}), ("WEBP", {})])
def test_padded_slide_show_keeps_its_transparent_bars(format_: str, options: Any) -> None:
    slides = []
    for name in ("cat-small.jpg", "astronaut.jpg"):
        slides.append(Image.new("RGBA", (96, 96)))
        slides[-1].paste(open_upright((SAMPLES / name).read_bytes()).resize((96, 64)), (0, 16))
    data = save(slides[0], format_, save_all=True, append_images=slides[1:], **options)
    stage = load("resize")
    motion = {"name": "motion", "longest_side": 96, "format": "webp", "animation": "all"}
    parameters = stage.typed({"sizes": [96], "renditions": [motion]})

    pictures = stage.transform({ORIGINAL: data}, parameters).pictures

    assert sorted(picture.moving for picture in pictures) == [False, True]
    for picture in pictures:
        for frame in open_frames(picture.data, (96, 96)).images:
            column = alphas(frame.crop((48, 0, 49, 96)))
            assert column == [0] * 16 + [255] * 64 + [0] * 16
