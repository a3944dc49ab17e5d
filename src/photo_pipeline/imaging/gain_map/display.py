"""Render what HDR screens show of a picture with a gain map, as SDR pictures for detectors."""

from collections.abc import Iterator
from typing import Final

import numpy as np
from PIL import Image

from photo_pipeline.imaging.gain_map.picture import GainMap
from photo_pipeline.imaging.modes import as_mode
from photo_pipeline.imaging.scale import BILINEAR

MAP_ALONE: Final = "gain_map"
SCREENS: Final = {"hdr": 4.0, "dim_hdr": 1.5}
"""Headroom in stops of the brightest screens, and of ordinary screens. A screen applies only as
much gain as it has headroom for, so a file can hide a picture that only one of them shows."""
WHITE_PERCENTILE: Final = 98
"""The brightness that becomes white. With the maximum, one bright spot would darken the rest."""
GAMMA: Final = 2.2  # Close enough to the curve of sRGB for detectors.

_LEVELS: Final = np.linspace(0, 1, 256, dtype=np.float32)


def hdr_views(base: Image.Image, gain_map: GainMap) -> Iterator[tuple[str, Image.Image]]:
    """Yield named RGB pictures: the map alone, and *base* (RGB) as each of SCREENS shows it.

    The map alone shows detail in highlights best. But a forged file can split a picture between
    *base* and the map, so that it is visible only when the map is applied.
    """
    map_image = as_mode(gain_map.image, "RGB").resize(base.size, BILINEAR)
    yield MAP_ALONE, map_image
    min_headroom, max_headroom = gain_map.numbers.headroom
    seen_weights = {0.0}  # includes 0, because that weight would show *base* unchanged
    for name, headroom in SCREENS.items():
        weight = min(1.0, max(0.0, (headroom - min_headroom) / (max_headroom - min_headroom)))
        if weight not in seen_weights:
            seen_weights.add(weight)
            yield name, _shown(base, map_image, gain_map, weight, headroom)


def _shown(
    base: Image.Image, map_image: Image.Image, gain_map: GainMap, weight: float, headroom: float
) -> Image.Image:
    """Apply *weight* of the *map_image* to *base* (ISO 21496-1), and normalise the exposure."""
    channels = []
    channel_gains = (gain_map.numbers.gains * 3)[:3]  # a single Gain applies to all three channels
    for base_channel, map_channel, gain in zip(
        base.split(), map_image.split(), channel_gains, strict=False
    ):
        # Compute each formula for the 256 levels only, and then look up the pixels.
        stops = gain.min_stops + (gain.max_stops - gain.min_stops) * _LEVELS ** (1 / gain.gamma)
        gain_table = 2 ** (weight * stops)
        linear_table = _LEVELS**GAMMA + gain.offset_sdr
        sdr_light = linear_table[np.asarray(base_channel)]
        factors = gain_table[np.asarray(map_channel)]
        channels.append(sdr_light * factors - gain.offset_hdr)
    hdr_light = np.dstack(channels).clip(0, 2**headroom)
    white = float(np.percentile(hdr_light[::4, ::4], WHITE_PERCENTILE)) or 1.0
    exposed = (hdr_light / white).clip(0, 1)
    levels = 255 * exposed ** (1 / GAMMA)
    return Image.fromarray((levels + 0.5).astype(np.uint8))
