"""Convert the colours of 16-bit channels without the banding that 8 bits cause in linear ones."""

import struct
from dataclasses import dataclass
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray
from PIL import Image
from PIL.ImageFile import ImageFile
from PIL.TiffImagePlugin import PLANAR_CONFIGURATION, TiffImageFile

from photo_pipeline.imaging.cielab import LINEAR
from photo_pipeline.imaging.decode.colour import Gamut, is_usable
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import (
    FIXED_ONE,
    MAX_TAGS,
    SRGB_PROFILE,
    TAG_BYTES,
    TAGS_AT,
)
from photo_pipeline.imaging.decode.header import reopened
from photo_pipeline.imaging.decode.readers.tiff import PLANAR

Curve = NDArray[np.float32]  # The linear light, 0 to 1, of each 16-bit value.

SWAPPED: Final = {
    "RGB;16N": "RGB;16B", "RGB;16L": "RGB;16B", "RGB;16B": "RGB;16L",
    "RGBA;16N": "RGBA;16B", "RGBA;16L": "RGBA;16B", "RGBA;16B": "RGBA;16L",
}  # fmt: skip
"""Maps Pillow's 16-bit raw modes to the opposite byte order. Pillow keeps only the high byte of a
value, so decoding in the opposite order gives the low byte. N (native) is little-endian."""
VALUES: Final = np.linspace(0, 1, 1 << 16)
LINEAR_TO_SRGB: Final = np.interp(VALUES, LINEAR, np.arange(256)).round().astype(np.uint8)
BAND_PIXELS: Final = 1 << 16  # How many pixels are converted at once.
MAX_MID_LIGHT: Final = 0.25
"""If the middle value has more linear light than this, 8 bits show banding. It has 0.5 in linear
colour spaces, 0.29 in ProPhoto RGB, and 0.22 in sRGB and Adobe RGB."""

# The positions of fields within the tags of an ICC profile.
_XYZ_VALUES: Final = slice(8, 20)
_PARA_GAMMA: Final = slice(12, 16)
_CURV_COUNT: Final = slice(8, 12)
_CURV_POINTS_AT: Final = 12


@dataclass(frozen=True, slots=True)
class DeepColours:
    """The curve of each channel, and the matrix from linear RGB to XYZ."""

    curves: tuple[Curve, ...]
    to_xyz: NDArray[np.float64]

    def convert(self, image: Image.Image, data: bytes, gamut: Gamut = Gamut.SRGB) -> None:
        """Convert *image* (RGB or RGBA, decoded from the file *data*) to *gamut* in place."""
        from_xyz = np.linalg.inv(_to_xyz(_tags(gamut.profile or SRGB_PROFILE)))
        matrix = (self.to_xyz @ from_xyz).astype(np.float32)
        low_bytes = _low_bytes(data)
        rows = max(1, BAND_PIXELS // image.width)
        for top in range(0, image.height, rows):
            band = (0, top, image.width, min(top + rows, image.height))
            high = np.asarray(image.crop(band)).astype(np.uint16)
            low = np.asarray(low_bytes.crop(band)).astype(np.uint16)
            values = (high[..., :3] << 8) | low[..., :3]
            converted = Image.fromarray(self._converted(values, matrix))
            if image.mode == "RGBA":
                converted.putalpha(image.crop(band).getchannel("A"))
            image.paste(converted, band)

    def _converted(self, values: NDArray[Any], matrix: NDArray[np.float32]) -> NDArray[np.uint8]:
        """Convert 16-bit RGB *values* to 8 bits with the curve of sRGB, which Display P3 shares."""
        channels = [curve[values[..., channel]] for channel, curve in enumerate(self.curves)]
        linear_rgb = np.stack(channels, axis=-1)
        in_gamut = np.clip(linear_rgb @ matrix, 0, 1)
        table_indices = (in_gamut * (len(VALUES) - 1) + 0.5).astype(np.uint16)
        return np.asarray(LINEAR_TO_SRGB[table_indices])


def deep_colours(source: ImageFile) -> DeepColours | None:
    """Return the 16-bit conversion for the undecoded *source*, or None if 8 bits are enough.

    Also returns None for unsupported kinds of files and profiles.
    """
    profile = source.info.get("icc_profile")
    if not profile or _layout(source)[0] not in SWAPPED or not is_usable(profile, "RGB"):
        return None
    if isinstance(source, TiffImageFile) and source.tag_v2.get(PLANAR_CONFIGURATION) == PLANAR:
        return None  # Pillow ignores the swapped byte order
    try:
        tags = _tags(profile)
        curves = tuple(_curve(tags[name]) for name in (b"rTRC", b"gTRC", b"bTRC"))
        to_xyz = _to_xyz(tags)
    except (KeyError, ValueError, struct.error):
        return None
    has_banding = max(curve[len(curve) // 2] for curve in curves) > MAX_MID_LIGHT
    return DeepColours(curves, to_xyz) if has_banding else None


def _layout(source: ImageFile) -> tuple[object, ...]:
    """Return the arguments of the decoder; the first one is the layout of the pixels."""
    args = source.tile[0].args if source.tile else None
    return args if isinstance(args, tuple) else (args,)


def _low_bytes(data: bytes) -> Image.Image:
    source = reopened(data)
    layout, *others = _layout(source)
    source.tile = [source.tile[0]._replace(args=(SWAPPED[str(layout)], *others))]
    source.load()
    return source


def _tags(profile: bytes) -> dict[bytes, bytes]:
    """Return the tags of an ICC profile, or {} if a lookup table overrides its curves."""
    count = min(MAX_TAGS, int.from_bytes(profile[TAGS_AT - 4 : TAGS_AT], "big"))
    entries = struct.iter_unpack(">4sII", profile[TAGS_AT : TAGS_AT + TAG_BYTES * count])
    tags = {name: profile[start : start + size] for name, start, size in entries}
    return {} if b"A2B0" in tags else tags


def _to_xyz(tags: dict[bytes, bytes]) -> NDArray[np.float64]:
    names = (b"rXYZ", b"gXYZ", b"bXYZ")
    return np.array([struct.unpack(">3i", tags[name][_XYZ_VALUES]) for name in names]) / FIXED_ONE


def _curve(tag: bytes) -> Curve:
    """Return the curve of a tag (ICC.1:2022, 10.6 and 10.18); raise ValueError for rare kinds."""
    gamma = 0.0
    if tag.startswith(b"para\0\0\0\0\0\0"):  # function type 0: only a gamma
        gamma = int.from_bytes(tag[_PARA_GAMMA], "big") / FIXED_ONE
    elif tag.startswith(b"curv"):
        count = int.from_bytes(tag[_CURV_COUNT], "big")
        points = np.frombuffer(tag, ">u2", count, offset=_CURV_POINTS_AT)
        if len(points) > 1:
            light = np.interp(VALUES, np.linspace(0, 1, len(points)), points / 65535)
            return light.astype(np.float32)
        gamma = float(points[0]) / 256 if len(points) else 1.0  # one point is a gamma in 8.8 bits
    if not gamma:
        raise ValueError("unsupported kind of curve")
    return (VALUES**gamma).astype(np.float32)
