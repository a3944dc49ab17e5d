"""Sharpen a photograph that has been scaled down.

Pillow's ``UnsharpMask`` sharpens each colour separately, which adds colour noise. Its ``Kernel``
skips the outermost pixels, and is slower than these sums.
"""

from typing import Final

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageChops

_BLUR_WEIGHT: Final = 16  # the sum of the weights in ``_blurred``
_BAND_ROWS: Final = 32  # sharpening in bands keeps the arrays small
_NO_CHANGE: Final = 128  # a picture has no negative values, so the changes have this offset


def sharpen(image: Image.Image, amount: float, scale: float) -> Image.Image:
    """Apply an unsharp mask to the lightness of *image* (RGB or RGBA), scaled by *scale*.

    Scaling keeps about ``scale ** 2`` of an earlier sharpening, so only the rest of *amount* is
    applied. A picture therefore looks the same whether it comes from the original or from a
    sharpened rendition, and a picture that has not been reduced stays as it is.

    Only pixels that are opaque, like all their neighbours, change: a cut-out would get a fringe.
    """
    strength = amount * (1 - scale**2)
    if strength <= 0:
        return image
    width, height = image.size
    sharpened = Image.new(image.mode, image.size)
    for top in range(0, height, _BAND_ROWS):
        bottom = min(top + _BAND_ROWS, height)
        above = min(top, 1)  # the band needs its neighbouring rows
        band = _sharpened(image.crop((0, top - above, width, min(bottom + 1, height))), strength)
        sharpened.paste(band.crop((0, above, width, above + bottom - top)), (0, top))
    return sharpened


def _sharpened(image: Image.Image, strength: float) -> Image.Image:
    lightness = np.asarray(image.convert("L"), np.int16)
    detail = lightness * _BLUR_WEIGHT - _blurred(lightness)
    if image.mode == "RGBA":
        alpha = np.asarray(image.getchannel("A"), np.int16)
        detail *= _blurred(alpha) == 255 * _BLUR_WEIGHT
    changes = detail * np.float32(strength / _BLUR_WEIGHT)
    changes += _NO_CHANGE + 0.5  # the conversion to integers rounds down
    changes.clip(0, 255, out=changes)
    mask = Image.fromarray(changes.astype(np.uint8)).convert(image.mode)
    if image.mode == "RGBA":
        mask.putalpha(_NO_CHANGE)
    return ImageChops.add(image, mask, offset=-_NO_CHANGE)


def _blurred(values: NDArray[np.int16]) -> NDArray[np.int16]:
    """Sum neighbours with the weights 1, 2, 1 in both directions: a Gaussian blur of 0.7 px."""
    padded = np.pad(values, 1, mode="edge")
    pairs = padded[:-1] + padded[1:]
    columns = pairs[:-1] + pairs[1:]
    pairs = columns[:, :-1] + columns[:, 1:]
    return pairs[:, :-1] + pairs[:, 1:]
