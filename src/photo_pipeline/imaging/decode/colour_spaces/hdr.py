"""Compute the light of PQ and HLG values (ITU-R BT.2100), and tone-map it to SDR.

Light is linear, and 1 is the reference white. Tone mapping divides all three channels of a pixel by
one gain. So the pixel keeps its colour, and a grey gain map restores it exactly.
"""

from typing import Final

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.imaging.decode.colour_spaces.icc_curves import Numbers
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import PQ

type Light = NDArray[np.float32]

WHITE_NITS: Final = 203.0  # cd/m², the reference white of ITU-R BT.2408
NOMINAL_PEAK: Final = 1000 / WHITE_NITS  # of the display that HLG is made for
HLG_SYSTEM_GAMMA: Final = 1.2  # of that display
PEAK_PERCENTILE: Final = 99.9
"""The brightness that becomes white. With the maximum, one reflection would darken the photo."""


def linear_light(transfer: int, values: Numbers) -> Numbers:
    """Return the light of *values* (0 to 1). That of HLG still needs ``hlg_display_light``."""
    if transfer == PQ:  # table 4
        root = values ** (32 / 2523)
        share = (root - 107 / 128).clip(0) / (2413 / 128 - 2392 / 128 * root)
        return np.asarray(share ** (8192 / 1305) * 10_000 / WHITE_NITS)
    dark = values**2 / 3  # table 5
    bright = (np.exp((values - 0.55991073) / 0.17883277) + 0.28466892) / 12
    return np.where(values <= 1 / 2, dark, bright)


def hlg_display_light(scene_light: Light, luminance: Light) -> Light:
    """Apply the system gamma to the *luminance*. Applied to each channel, it would add colour."""
    factor = NOMINAL_PEAK * luminance.clip(0) ** (HLG_SYSTEM_GAMMA - 1)
    return np.asarray(scene_light * factor)


def measure_peak(light: Light) -> float:
    """Return the light that becomes white: 1 for a picture without highlights."""
    return max(1.0, float(np.percentile(light.max(axis=0), PEAK_PERCENTILE)))


def tone_mapping_gains(light: Light, peak: float) -> Light:
    """Return for each pixel how much brighter it is in HDR than in SDR, where *peak* is white.

    The curve is the extended one of Reinhard et al., "Photographic tone reproduction for digital
    images" (2002), on the largest channel. With a peak of 1, it changes nothing.
    """
    largest = light.max(axis=0).clip(0)
    gains = (1 + largest) / (1 + largest / peak**2)
    return np.asarray(np.maximum(gains, largest))  # above the peak, no channel may clip
