"""Compute the gain map of a picture whose own values are HDR (PQ or HLG)."""

from typing import Final

import numpy as np
from PIL import Image

from photo_pipeline.imaging.cielab import LINEAR
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.gain_map.metadata import Gain, GainMapMetadata
from photo_pipeline.imaging.gain_map.picture import GainMap
from photo_pipeline.imaging.scale import BILINEAR, shrink

OFFSET: Final = 1 / 64  # Added to both luminances, so that noise in the blacks produces no gain.
MIN_GAIN: Final = 0.25  # Highlights need a gain of this many stops to be worth a gain map.
LUMINANCE: Final = {Gamut.SRGB: (0.2126, 0.7152, 0.0722), Gamut.P3: (0.2290, 0.6917, 0.0793)}
"""The luminance weights of red, green and blue, which follow from the primaries."""


def from_luminance(
    light: Image.Image, picture: Image.Image, gamut: Gamut = Gamut.SRGB
) -> GainMap | None:
    """Return the gain from *picture* (RGB) to the HDR luminance *light*; None if negligible."""
    small = np.asarray(shrink(picture, light.size, by=BILINEAR))
    sdr_luminance = LINEAR[small] @ np.array(LUMINANCE[gamut])  # white is 1, as in *light*
    stops = np.log2((np.asarray(light, np.float64) + OFFSET) / (sdr_luminance + OFFSET))
    peak = round(float(stops.max()), 2)
    if peak < MIN_GAIN:
        return None
    gain = Gain(min_stops=0, max_stops=peak, gamma=1, offset_sdr=OFFSET, offset_hdr=OFFSET)
    metadata = GainMapMetadata.checked((0, peak), [gain])
    levels = (255 * stops / peak).clip(0, 255).round().astype(np.uint8)
    return GainMap(Image.fromarray(levels), metadata)
