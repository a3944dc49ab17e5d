"""The API's header readers agree with the decoders on every variant that Pillow can write."""

import io
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import product
from typing import Any

import pillow_heif
import pillow_heif.misc
import pytest
from PIL import Image
from PIL.TiffImagePlugin import COMPRESSION_INFO

from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.imaging.decode.opening import open_noted
from photo_pipeline.imaging.decode.probe import probe
from support.dng import LONG, dng
from support.jpeg_xl import jxl
from support.pictures import save

SIZE = 21, 10
"""Rows end within a byte, and within a block of a JPEG."""
FRAMES = {"save_all": True}
"""``written`` adds a second frame or page."""

Options = dict[str, Any]


def combinations(**choices: tuple[Any, ...]) -> list[Options]:
    return [dict(zip(choices, each, strict=True)) for each in product(*choices.values())]


BOTH = False, True
OPTIONS: dict[str, list[Options]] = {
    "jpeg": [
        *combinations(progressive=BOTH, optimize=BOTH, subsampling=(0, 1, 2)),
        *({"keep_rgb": True}, {"restart_marker_blocks": 1}, {"qtables": [[300] * 64]}),
    ],
    "png": [
        *combinations(compress_level=(0, 9), bits=(1, 2, 4, 8)),
        *combinations(transparency=(0, (0, 0, 0), b"\0\x80")),
        *(FRAMES, {**FRAMES, "default_image": True}),
    ],
    "webp": combinations(lossless=BOTH, save_all=BOTH, alpha_quality=(0, 100)),
    "gif": [*combinations(interlace=BOTH, optimize=BOTH, save_all=BOTH), {"transparency": 0}],
    "tiff": [
        *combinations(compression=tuple(COMPRESSION_INFO.values())),
        *({"big_tiff": True}, {"compression": "tiff_lzw", "strip_size": 64}, FRAMES),
        *({"compression": "tiff_lzw", "tiffinfo": {317: 2}}, {"tiffinfo": {262: 0}}),
    ],
    "bmp": [{}],
    "avif": [
        *combinations(subsampling=("4:0:0", "4:2:0", "4:2:2", "4:4:4"), speed=(10,)),
        *({"range": "limited", "speed": 10}, {"alpha_premultiplied": True, "speed": 10}),
        {**FRAMES, "speed": 10},
    ],
    "jpeg2000": [
        *combinations(irreversible=BOTH, no_jp2=BOTH, signed=BOTH),
        *({"mct": 1}, {"tile_size": (16, 16)}),
        {"offset": (3, 2), "tile_offset": (1, 1), "tile_size": (32, 32)},
    ],
}


def picture(mode: str, shift: int = 0) -> Image.Image:
    length = len(Image.new(mode, SIZE).tobytes())
    image = Image.frombytes(mode, SIZE, bytes((at + shift) % 64 for at in range(length)))
    if mode in {"P", "PA"}:
        image.putpalette(bytes(range(192)))
    return image


def written(name: str) -> Iterator[tuple[str, bytes]]:
    """Yield a description and the bytes of each variant of the format *name*."""
    if name == "heic":
        yield from written_heic()
        return
    if name == "jxl":
        for mode, options in product(
            ("L", "LA", "RGB", "RGBA", "I;16"), combinations(lossless=BOTH, usecontainer=BOTH)
        ):
            yield f"{mode} {options}", jxl(picture(mode), **options)
        return
    if name == "dng":
        image = picture("RGB")
        previews = [], [image], [save(image, "JPEG")]
        sensor = image.resize((32, 32))  # LibRaw needs 22 x 22 pixels
        for options in combinations(linear=BOTH, previews=previews):
            yield str(options), dng(sensor, sensor_tags={50720: (LONG, SIZE)}, **options)
        return
    for mode, options in product(Image.MODES, OPTIONS[name]):
        frames = {"append_images": [picture(mode, 9)]} if options.get("save_all") else {}
        with suppress(OSError, ValueError, TypeError, KeyError):  # Pillow cannot write it
            yield f"{mode} {options}", save(picture(mode), name, **options, **frames)


def written_heic() -> Iterator[tuple[str, bytes]]:
    modes = [mode for mode in pillow_heif.misc.MODE_INFO if not mode.startswith(("BGR", "I", "Y"))]
    lossless = {"quality": -1, "matrix_coefficients": 0, "chroma": 444}
    for mode, options in (
        *product(modes, [{}]),
        *product(["RGB", "RGBA;10"], [{"chroma": 422}, lossless, {"tile_size": 16}]),
    ):
        out = io.BytesIO()
        pillow_heif.from_bytes(mode, SIZE, bytes(8 * SIZE[0] * SIZE[1])).save(out, **options)
        yield f"{mode} {options}", out.getvalue()


def size_or_error(read: Callable[[bytes], Any], data: bytes) -> tuple[int, int] | str:
    try:
        found = read(data)
    except PhotoPipelineError as error:
        return str(error)
    return found.width, found.height


@pytest.mark.slow
@pytest.mark.parametrize("name", FORMATS)
def test_header_reader_agrees_with_decoder(name: str) -> None:
    """Both find the size of the picture, or both refuse the file for the same reason."""
    accepted, disagreements = 0, {}
    for variant, data in written(name):
        probed = size_or_error(lambda data: probe(io.BytesIO(data), 10**6), data)
        decoded = size_or_error(lambda data: open_noted(data).image, data)
        accepted += probed == SIZE
        if probed != decoded:
            disagreements[variant] = probed, decoded
    assert not disagreements
    assert accepted >= len(OPTIONS.get(name, [{}]))
