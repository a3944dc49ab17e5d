"""Measure the luminance of an HDR picture before it is tone-mapped."""

from typing import Final

import numpy as np
from PIL import Image

from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import hdr_light
from photo_pipeline.imaging.scale import BILINEAR, fit, shrink

MAP_REDUCTION: Final = 4
"""Each side of a gain map is this many times shorter than its picture's. A factor of 2 would double
the map's bytes, and hardly reduce its error."""


def luminance(image: Image.Image, size: tuple[int, int], profile: bytes) -> Image.Image | None:
    """Return the luminance (mode F, white is 1) of a PQ or HLG picture, or None if it is SDR.

    *image* has the file's own values, which *profile* describes. The result is as large as the gain
    map of a picture of *size*.
    """
    hdr = hdr_light(profile) if image.mode == "RGB" else None
    if hdr is None:
        return None
    curve, weights = hdr
    longest_side = max(1, max(size) // MAP_REDUCTION)
    small = shrink(image, fit(size, longest_side), by=BILINEAR)
    linear_rgb = np.array(curve, np.float32)[np.asarray(small)]  # look up each 8-bit value
    luminances = linear_rgb @ np.array(weights, np.float32)
    return Image.fromarray(luminances)
