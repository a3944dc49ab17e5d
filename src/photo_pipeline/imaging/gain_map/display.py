"""Render what HDR screens show of a picture with a gain map, as SDR pictures for detectors."""

from collections.abc import Iterator
from typing import Final

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from photo_pipeline.imaging.gain_map.metadata import Gain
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
    # A pixel depends only on its levels in both pictures. So compute each formula for the
    # 256 x 256 pairs of levels, and then look up the pixels.
    channel_gains = (gain_map.numbers.gains * 3)[:3]  # a single Gain applies to all three channels
    light_tables = [_light_table(gain, weight).clip(0, 2**headroom) for gain in channel_gains]
    pairs = [
        np.asarray(base_channel, np.uint16) * len(_LEVELS) + np.asarray(map_channel)
        for base_channel, map_channel in zip(base.split(), map_image.split(), strict=False)
    ]
    channels = list(zip(light_tables, pairs, strict=True))
    sampled_light = [table.take(pair[::4, ::4]) for table, pair in channels]
    white = float(np.percentile(sampled_light, WHITE_PERCENTILE)) or 1.0
    shown = [Image.fromarray(_exposed(table, white).take(pair)) for table, pair in channels]
    return Image.merge("RGB", shown)


def _light_table(gain: Gain, weight: float) -> NDArray[np.float32]:
    """Return the linear light for each level of the base (rows) and of the map (columns)."""
    stops = gain.min_stops + (gain.max_stops - gain.min_stops) * _LEVELS ** (1 / gain.gamma)
    sdr_light = _LEVELS**GAMMA + gain.offset_sdr
    factors = 2 ** (weight * stops)
    return np.asarray(np.outer(sdr_light, factors) - gain.offset_hdr, np.float32)


def _exposed(light: NDArray[np.float32], white: float) -> NDArray[np.uint8]:
    levels = 255 * (light / white).clip(0, 1) ** (1 / GAMMA)
    return np.asarray((levels + 0.5).astype(np.uint8))
