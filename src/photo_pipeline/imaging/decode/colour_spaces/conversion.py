"""Convert HDR and deep colour, in all formats, before the values are reduced to 8 bits.

In the other order, a conversion would spread the 256 levels, and skies would get bands or blotches.
"""

import struct
from dataclasses import dataclass
from functools import lru_cache
from math import ceil, log2, sqrt
from typing import Any, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray
from PIL import Image
from PIL.ImageFile import ImageFile

from photo_pipeline.imaging.cielab import LINEAR
from photo_pipeline.imaging.decode.colour import Gamut, changes_colours
from photo_pipeline.imaging.decode.colour_spaces import hdr, icc_curves
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import (
    HLG,
    SRGB_PROFILE,
    hdr_transfer,
    read_tags,
)
from photo_pipeline.imaging.decode.playback import is_playable
from photo_pipeline.imaging.decode.samples import Samples, bands, colour_mode, is_deep

TABLE_SIZE: Final = 1 << 16  # of LINEAR_TO_SRGB: its darkest level spans 20 entries
LINEAR_TO_SRGB: Final = (
    np.interp(np.linspace(0, 1, TABLE_SIZE), LINEAR, np.arange(256)).round().astype(np.uint8)
)
MEASURED_PIXELS: Final = 250_000  # The peak is measured on a grid of at most this many pixels.
MAP_REDUCTION: Final = 4
"""Each side of a gain map is this many times shorter than its picture's. A factor of 2 would double
the map's bytes, and hardly reduce its error."""


class Highlights(NamedTuple):
    """What tone mapping has taken from each pixel. In ``levels`` (L), 255 means ``max_stops``."""

    levels: Image.Image
    max_stops: float


class ConvertedPicture(NamedTuple):
    """A picture with 8 bits (RGB or RGBA), and its highlights if it had any."""

    image: Image.Image
    highlights: Highlights | None


@dataclass(frozen=True, slots=True, kw_only=True)
class ColourConversion:
    """The conversion of one file's values to sRGB or Display P3.

    ``curves`` are the profile's tags for red, green and blue. In HDR, ``transfer`` replaces them.
    ``matrix`` turns the file's linear channels into those of the gamut, and ``weights`` into
    luminance. Without a ``peak``, that of each picture is measured.
    """

    curves: tuple[bytes, ...]
    transfer: int | None
    matrix: NDArray[np.float32]
    weights: NDArray[np.float32]
    peak: float | None

    def apply(self, samples: Samples) -> ConvertedPicture:
        """Convert a whole picture, so that all its sizes and crops get the same brightness."""
        tables = [_light_table(curve, self.transfer, samples.bits) for curve in self.curves]
        peak, max_stops = self._measure(samples, tables)
        image = Image.new("RGBA" if samples.has_alpha else "RGB", samples.size)
        levels = Image.new("L", samples.size) if max_stops else None
        for box in bands(samples.size):
            _, top, _, bottom = box
            values = samples.values[top:bottom]
            light = self._light(values, tables)
            if levels:
                gains = hdr.tone_mapping_gains(light, peak)
                light /= gains
                levels.paste(_band(np.log2(gains) / max_stops), box)
            channels = [Image.fromarray(channel) for channel in _encoded(light)]
            if samples.has_alpha:
                channels.append(_band(values[..., -1] / np.float32(samples.max_value)))
            image.paste(Image.merge(image.mode, channels), box)
        highlights = Highlights(levels, max_stops) if levels else None
        return ConvertedPicture(image, highlights)

    def _measure(self, samples: Samples, tables: list[hdr.Light]) -> tuple[float, float]:
        """Return the peak, and the largest gain in stops: 0 if tone mapping changes nothing."""
        if self.transfer is None:
            return 1.0, 0.0
        width, height = samples.size
        step = ceil(sqrt(width * height / MEASURED_PIXELS))
        light = self._light(samples.values[::step, ::step], tables)
        peak = self.peak or hdr.measure_peak(light)
        return peak, round(log2(max(peak, float(light.max()))), 2)

    def _light(self, values: NDArray[Any], tables: list[hdr.Light]) -> hdr.Light:
        """Return the linear red, green and blue of the gamut, as three planes."""
        is_grey = values.shape[-1] < len(tables)
        planes = [
            table.take(values[..., 0 if is_grey else channel], mode="clip")
            for channel, table in enumerate(tables)
        ]
        light = np.stack(planes)
        if self.transfer == HLG:
            light = hdr.hlg_display_light(light, np.tensordot(self.weights, light, 1))
        return np.tensordot(self.matrix, light, 1)


def find_conversion(source: ImageFile, gamut: Gamut) -> ColourConversion | None:
    """Return the conversion for the undecoded *source*, or None if ``to_gamut`` is enough.

    A profile that consists of lookup tables is also left to ``to_gamut``.
    """
    profile = source.info.get("icc_profile")
    if not profile:
        return None
    transfer = hdr_transfer(profile)
    is_hdr = transfer is not None and source.mode != "CMYK"
    is_deep_colour = is_deep(source) and changes_colours(profile, colour_mode(source), gamut)
    if not (is_hdr or is_deep_colour):
        return None
    tags = read_tags(profile)
    if b"A2B0" in tags:
        return None
    gamut_to_xyz = icc_curves.matrix_to_xyz(read_tags(gamut.profile or SRGB_PROFILE))
    try:
        if b"kTRC" in tags:  # a grey profile
            curves = (tags[b"kTRC"],) * 3
            to_xyz = gamut_to_xyz
        else:
            curves = tags[b"rTRC"], tags[b"gTRC"], tags[b"bTRC"]
            to_xyz = icc_curves.matrix_to_xyz(tags)
        for curve in curves:
            icc_curves.apply_curve(curve, np.zeros(1))  # raises if the curve is damaged
    except KeyError, ValueError, struct.error:
        return None
    matrix = to_xyz @ np.linalg.inv(gamut_to_xyz)
    return ColourConversion(
        curves=curves,
        transfer=transfer,
        matrix=matrix.T.astype(np.float32),
        weights=to_xyz[:, 1].astype(np.float32),
        peak=hdr.NOMINAL_PEAK if is_playable(source) else None,  # else the frames would flicker
    )


@lru_cache(maxsize=3)  # the channels, or the frames of an animation, usually share one table
def _light_table(curve: bytes, transfer: int | None, bits: int) -> hdr.Light:
    """Return the linear light of each value that has so many *bits*."""
    values = np.linspace(0, 1, 1 << bits)
    light = (
        hdr.linear_light(transfer, values) if transfer else icc_curves.apply_curve(curve, values)
    )
    return light.astype(np.float32)


def _encoded(light: hdr.Light) -> NDArray[np.uint8]:
    """Encode linear *light* with the curve of sRGB, which Display P3 shares."""
    indexes = light.clip(0, 1) * (TABLE_SIZE - 1) + 0.5
    return np.asarray(LINEAR_TO_SRGB.take(indexes.astype(np.uint16)))


def _band(shares: NDArray[Any]) -> Image.Image:
    """Return *shares* from 0 to 1 as a picture in mode L."""
    levels = shares.clip(0, 1) * 255 + 0.5
    return Image.fromarray(levels.astype(np.uint8))
