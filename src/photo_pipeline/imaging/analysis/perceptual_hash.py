"""Compute perceptual hashes: similar pictures have similar hashes.

A hash hardly changes with size, quality, format or small changes of tone, but does with mirroring,
rotation and cropping. All pictures without detail, such as a single colour, have similar hashes.
"""

from typing import Final

import numpy as np
from PIL import Image

from photo_pipeline.imaging.scale import shrink

DCT_SIDE: Final = 32
LOW: Final = 8  # The lowest 8 x 8 of 32 x 32 frequencies make 64 bits.
COSINE_SCALE: Final = 1 << 14
"""Cosines are scaled to integers, so that the sums are exact on every machine."""

# The basis of the DCT: one row for each low frequency, one column for each pixel.
_ANGLES: Final = np.outer(np.arange(LOW), 2 * np.arange(DCT_SIDE) + 1) * np.pi / (2 * DCT_SIDE)
_COSINES: Final = np.rint(np.cos(_ANGLES) * COSINE_SCALE).astype(np.int64)


def dhash(luma: Image.Image) -> str:
    """Return the difference hash, 64 bits as 16 hexadecimal digits.

    Krawetz, "Kind of like that" (2013): shrink to 9 x 8; each bit, row by row, is 1 if
    a pixel is brighter than its left neighbour. Equal to ``imagehash.dhash``, apart from rounding.
    """
    small = np.asarray(shrink(luma, (9, 8)))
    return np.packbits(small[:, 1:] > small[:, :-1]).tobytes().hex()


def phash(luma: Image.Image) -> str:
    """Return the perceptual hash, 64 bits as 16 hexadecimal digits.

    Zauner, "Implementation and benchmarking of perceptual image hash functions" (2010): shrink
    to 32 x 32; each bit, row by row, is 1 if one of the 8 x 8 lowest frequencies (type-II discrete
    cosine transform) is above their median.
    """
    small = shrink(luma, (DCT_SIDE, DCT_SIDE))
    frequencies = _COSINES @ np.asarray(small, np.int64) @ _COSINES.T
    return np.packbits(frequencies > np.median(frequencies)).tobytes().hex()
