"""Compute the gain map of a picture whose own values are HDR (PQ or HLG)."""

from typing import Final

import numpy as np
from PIL import Image

from photo_pipeline.imaging.gain_map.metadata import Gain, GainMapMetadata
from photo_pipeline.imaging.gain_map.picture import GainMap
from photo_pipeline.imaging.scale import BILINEAR, shrink

OFFSET: Final = 1 / 64
"""Added to both lights, so that the noise of black has no stops."""
MIN_GAIN: Final = 0.25
"""Stops above white from which the light is worth a map."""
STRAIGHT: Final = 0.04045
"""Up to this value, the curve of sRGB is a line."""
LUMINANCE: Final = (0.2126, 0.7152, 0.0722)
"""The share of red, green and blue in the light of sRGB (IEC 61966-2-1)."""


def from_luminance(light: Image.Image, picture: Image.Image) -> GainMap | None:
    """Return by how much *light* (F, 1 for white) exceeds that of *picture* (RGB).

    Returns None if it hardly does.
    """
    values = np.arange(256) / 255
    linear = np.where(values <= STRAIGHT, values / 12.92, ((values + 0.055) / 1.055) ** 2.4)
    small = np.asarray(shrink(picture, light.size, by=BILINEAR))
    shown = linear[small] @ np.array(LUMINANCE)
    stops = np.log2((np.asarray(light, np.float64) + OFFSET) / (shown + OFFSET))
    most = round(float(stops.max()), 2)
    if most < MIN_GAIN:
        return None
    numbers = GainMapMetadata.checked((0, most), [Gain(0, most, 1, OFFSET, OFFSET)])
    return GainMap(
        Image.fromarray((255 * stops / most).clip(0, 255).round().astype(np.uint8)), numbers
    )
