"""Colours with more than 8 bits are converted before they are reduced, in every format."""

import io
import struct
import zlib
from functools import partial
from typing import Any

import imagecodecs
import numpy as np
import pillow_heif
import pytest
from PIL import Image
from PIL.TiffImagePlugin import STRIPOFFSETS

from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.imaging.cielab import LINEAR
from photo_pipeline.imaging.decode.colour import to_srgb
from photo_pipeline.imaging.decode.colour_spaces import icc_profiles
from photo_pipeline.imaging.decode.colour_spaces.icc_curves import apply_curve
from photo_pipeline.imaging.decode.opening import open_noted
from photo_pipeline.imaging.decode.orientation import upright
from support.pictures import png_chunk, save

SRGB, BT2020 = 1, 9
LINEAR_CURVE = 8
LEVELS = np.tile(np.arange(63), (16, 1))  # the darkest levels of sRGB, in an odd width
LIGHT = LINEAR[LEVELS]
"""With 8 bits, this linear light would have only 13 values."""
ALPHA = 0.8
LINEAR_PROFILE = icc_profiles.profile_from_cicp(SRGB, LINEAR_CURVE)
GREY_PROFILE = bytes(imagecodecs.cms_profile("gray", gamma=1.0))
ADAM7 = (
    (0, 0, 8, 8), (4, 0, 8, 8), (0, 4, 4, 8), (2, 0, 4, 4), (0, 2, 2, 4), (1, 0, 2, 2), (0, 1, 1, 2)
)  # fmt: skip
"""The first column and row of each pass of an interlaced PNG, and the steps to the next ones."""


def scaled(values: np.ndarray, bits: int = 16) -> np.ndarray:
    return np.rint(values * (2**bits - 1)).astype(np.uint16)


def png(values: np.ndarray, profile: bytes = LINEAR_PROFILE) -> bytes:
    data = bytes(imagecodecs.png_encode(scaled(values)))
    return data[:33] + png_chunk(b"iCCP", b"name\0\0" + zlib.compress(profile)) + data[33:]


def interlaced_png(values: np.ndarray) -> bytes:
    """Neither Pillow nor imagecodecs writes the seven passes of an interlaced PNG."""
    plain = png(values)
    samples = scaled(values).astype(">u2")
    passes = (samples[top::down, left::right] for left, top, right, down in ADAM7)
    rows = b"".join(b"\0" + row.tobytes() for pixels in passes for row in pixels)
    header = png_chunk(b"IHDR", plain[16:28] + b"\1")
    profile = plain[33 : plain.index(b"IDAT") - 4]
    pixels = png_chunk(b"IDAT", zlib.compress(rows))
    return plain[:8] + header + profile + pixels + png_chunk(b"IEND", b"")


def avif(values: np.ndarray) -> bytes:
    options = {"level": 100, "speed": 10, "bitspersample": 12}
    codes = {"primaries": SRGB, "transfer": LINEAR_CURVE}
    return bytes(imagecodecs.avif_encode(scaled(values, 12), **options, **codes))


def heic(values: np.ndarray) -> bytes:
    height, width, channels = np.atleast_3d(values).shape
    mode = {1: "L;12", 3: "RGB;12", 4: "RGBA;12"}[channels]
    out = io.BytesIO()
    options = {"quality": -1, "chroma": 444, "matrix_coefficients": 0} if channels > 1 else {}
    codes = {"color_primaries": SRGB, "transfer_characteristics": LINEAR_CURVE}
    pixels = scaled(values, 12).tobytes()
    pillow_heif.encode(mode, (width, height), pixels, out, **{"quality": -1} | options | codes)
    return out.getvalue()


def jpeg_xl(values: np.ndarray) -> bytes:
    return bytes(
        imagecodecs.jpegxl_encode(scaled(values), lossless=True, effort=1, transfer=LINEAR_CURVE)
    )


def tiff(values: np.ndarray, **options: Any) -> bytes:
    options |= {"photometric": "rgb", "iccprofile": LINEAR_PROFILE}
    return bytes(imagecodecs.tiff_encode(scaled(values), **options))


def planar_tiff(values: np.ndarray) -> bytes:
    return tiff(np.moveaxis(values, 2, 0).copy(), planarconfig="separate")


def tiled_tiff(values: np.ndarray) -> bytes:
    return tiff(values, tile=(16, 16), compression="deflate", predictor=True, byteorder=">")


def grey_tiff(values: np.ndarray) -> bytes:
    return save(Image.fromarray(scaled(values)), "TIFF", icc_profile=GREY_PROFILE)


def float_tiff(values: np.ndarray) -> bytes:
    return save(Image.fromarray(values.astype(np.float32)), "TIFF", icc_profile=GREY_PROFILE)


grey_png = partial(png, profile=GREY_PROFILE)
FILES = [
    *((write, mode) for write in (png, avif, jpeg_xl) for mode in ("L", "LA", "RGB", "RGBA")),
    *((interlaced_png, mode) for mode in ("L", "LA", "RGB", "RGBA")),
    *((heic, mode) for mode in ("L", "RGB", "RGBA")),
    *((write, "L") for write in (grey_png, grey_tiff, float_tiff)),
    (grey_png, "LA"),
    *((write, "RGB") for write in (tiff, planar_tiff, tiled_tiff)),
    (partial(tiff, extrasample="unassalpha"), "RGBA"),
    (partial(tiff, extrasample="unspecified"), "RGBX"),  # such as a selection saved in Photoshop
]


@pytest.mark.parametrize(("write", "mode"), FILES)
def test_linear_light_has_no_bands(write, mode: str) -> None:
    planes = [np.full(LIGHT.shape, ALPHA) if channel == "A" else LIGHT for channel in mode]
    opened = open_noted(write(np.dstack(planes).squeeze()))
    shown = np.asarray(opened.image, int)
    assert np.abs(shown[..., :3] - LEVELS[..., None]).max() <= 1
    assert opened.image.convert("RGBA").getpixel((9, 9))[3] == (204 if "A" in mode else 255)
    assert opened.notes == ()


def test_opaque_alpha_is_dropped() -> None:
    data = png(np.dstack([LIGHT, LIGHT, LIGHT, np.ones_like(LIGHT)]))
    assert open_noted(data).image.mode == "RGB"


@pytest.mark.parametrize("turn", range(1, 9))
def test_tiff_is_turned(turn: int) -> None:
    levels = (LEVELS + np.arange(16)[:, None]).astype(np.uint8)
    data = tiff(np.dstack([LINEAR[levels]] * 3))
    # imagecodecs writes no orientation, so that replaces a tag which has its default value.
    planar_configuration = struct.pack("<HHIH", 284, 3, 1, 1)
    orientation = struct.pack("<HHIH", 274, 3, 1, turn)
    shown = np.asarray(open_noted(data.replace(planar_configuration, orientation)).image, int)
    assert np.abs(shown[..., 0] - upright(Image.fromarray(levels), turn)).max() <= 1


def test_tiff_without_all_its_pixels_is_refused() -> None:
    data = tiff(np.dstack([LIGHT] * 3))
    (offset,) = Image.open(io.BytesIO(data)).tag_v2[STRIPOFFSETS]
    entry = partial(struct.pack, "<HHII", STRIPOFFSETS, 4, 1)
    with pytest.raises(UnreadableImageError):
        open_noted(data.replace(entry(offset), entry(len(data) - 100)))


@pytest.mark.parametrize(
    "profile",
    [
        icc_profiles.DISPLAY_P3_PROFILE,
        icc_profiles.profile_from_cicp(BT2020, icc_profiles.SRGB_TRANSFER),
        icc_profiles.profile_from_chromaticities(icc_profiles.ADOBE_RGB, 2.2),
    ],
    ids=["p3", "bt2020", "adobe"],
)
def test_colours_match_those_of_little_cms(profile: bytes) -> None:
    levels = np.random.default_rng(1).integers(90, 160, (20, 20, 3), np.uint8)
    expected = np.asarray(to_srgb(Image.fromarray(levels), profile), int)
    shown = np.asarray(open_noted(png(levels / 255, profile)).image, int)
    assert np.abs(shown - expected).mean() < 0.1


@pytest.mark.parametrize(
    ("function_type", "parameters", "expected"),
    [
        (0, [2], [0.0625, 0.5625]),
        (1, [2, 2, -1], [0, 0.25]),
        (2, [2, 2, -1, 0.125], [0.125, 0.375]),
        (3, [2, 1, 0, 0.5, 0.5], [0.125, 0.5625]),
        (4, [2, 1, 0, 0.5, 0.5, 0.25, 0.125], [0.25, 0.8125]),
    ],
)
def test_parametric_curves(function_type: int, parameters: list, expected: list) -> None:
    numbers = [round(65536 * parameter) for parameter in parameters]
    tag = struct.pack(f">4s4xH2x{len(numbers)}i", b"para", function_type, *numbers)
    assert apply_curve(tag, np.array([0.25, 0.75])).tolist() == expected
