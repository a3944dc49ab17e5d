"""Sharpen a photograph that has been scaled down.

Pillow's ``UnsharpMask`` sharpens each colour separately, which adds colour noise. Its ``Kernel``
skips the outermost pixels, and is slower than these sums.
"""

from typing import Final

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageChops

_BLUR_WEIGHT: Final = 16  # the sum of the weights in ``_blurred``
_NO_CHANGE: Final = 128  # a picture has no negative values, so the changes have this offset


def sharpen(image: Image.Image, amount: float, scale: float) -> Image.Image:
    """Apply an unsharp mask to the lightness of *image* (RGB), which has been scaled by *scale*.

    Scaling keeps about ``scale ** 2`` of an earlier sharpening, so only the rest of *amount* is
    applied. A picture therefore looks the same whether it comes from the original or from a
    sharpened rendition, and a picture that has not been reduced stays as it is.
    """
    strength = amount * (1 - scale**2)
    if strength <= 0:
        return image
    lightness = np.asarray(image.convert("L")).astype(np.int16)
    detail = lightness * _BLUR_WEIGHT - _blurred(lightness)
    changes = detail * np.float32(strength / _BLUR_WEIGHT)
    changes += _NO_CHANGE + 0.5  # the conversion to integers rounds down
    changes.clip(0, 255, out=changes)
    mask = Image.fromarray(changes.astype(np.uint8)).convert("RGB")
    return ImageChops.add(image, mask, offset=-_NO_CHANGE)


def _blurred(values: NDArray[np.int16]) -> NDArray[np.int16]:
    """Sum neighbours with the weights 1, 2, 1 in both directions: a Gaussian blur of 0.7 px."""
    padded = np.pad(values, 1, mode="edge")
    pairs = padded[:-1] + padded[1:]
    columns = pairs[:-1] + pairs[1:]
    pairs = columns[:, :-1] + columns[:, 1:]
    return pairs[:, :-1] + pairs[:, 1:]
