"""Sharpen a photograph that has been scaled down.

Pillow's ``UnsharpMask`` sharpens each colour separately, which adds colour noise. Its ``Kernel``
skips the outermost pixels. Both that and ``ImageChops.add`` are slower than these sums.
"""

from typing import Final

import numpy as np
from numpy.typing import NDArray
from PIL import Image

_BLUR_WEIGHT: Final = 16  # the sum of the weights in ``_blurred``
_BAND_ROWS: Final = 64  # sharpening in bands keeps the arrays small
_MAX_CHANGE: Final = 127
_EACH_COLOUR: Final = np.array([1, 1, 1, 0], np.uint8).view(np.uint32)
"""Multiplying by this copies a level into the red, green and blue bytes of an RGBA pixel."""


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
    sharpened = Image.new(image.mode, image.size, None)
    for top in range(0, height, _BAND_ROWS):
        bottom = min(top + _BAND_ROWS, height)
        above = min(top, 1)  # the band needs its neighbouring rows
        band = image.crop((0, top - above, width, min(bottom + 1, height)))
        pixels = _added(_four_channels(band), _changes(band, strength))
        sharpened.paste(Image.fromarray(pixels[above : above + bottom - top]), (0, top))
    return sharpened


def _four_channels(image: Image.Image) -> NDArray[np.uint8]:
    """Return the pixels as Pillow stores them: an RGB pixel has a fourth byte without meaning."""
    data = image.tobytes("raw", "RGBA" if image.mode == "RGBA" else "RGBX")
    return np.frombuffer(data, np.uint8).reshape(image.height, image.width, 4)


def _changes(image: Image.Image, strength: float) -> NDArray[np.int16]:
    """Return by how many levels each pixel becomes lighter."""
    lightness = np.asarray(image.convert("L"), np.int16)
    detail = lightness * _BLUR_WEIGHT - _blurred(lightness)
    if image.mode == "RGBA":
        alpha = np.asarray(image.getchannel("A"), np.int16)
        detail *= _blurred(alpha) == 255 * _BLUR_WEIGHT
    changes: NDArray[np.float32] = detail * np.float32(strength / _BLUR_WEIGHT)
    np.rint(changes, out=changes)
    return changes.astype(np.int16)


def _added(pixels: NDArray[np.uint8], changes: NDArray[np.int16]) -> NDArray[np.uint8]:
    """Add *changes* to the colours of RGBA *pixels*, within 0 to 255.

    Calculating in bytes, with arrays of one shape, is several times as fast as broadcasting.
    """
    lighter = _in_each_colour(changes.clip(0, _MAX_CHANGE))
    darker = _in_each_colour((-changes).clip(0, _MAX_CHANGE))
    pixels = np.minimum(pixels, 255 - lighter) + lighter
    return np.maximum(pixels, darker) - darker


def _in_each_colour(levels: NDArray[np.int16]) -> NDArray[np.uint8]:
    packed = levels.astype(np.uint32) * _EACH_COLOUR
    return packed[..., np.newaxis].view(np.uint8)


def _blurred(values: NDArray[np.int16]) -> NDArray[np.int16]:
    """Sum neighbours with the weights 1, 2, 1 in both directions: a Gaussian blur of 0.7 px."""
    padded = np.pad(values, 1, mode="edge")
    pairs = padded[:-1] + padded[1:]
    columns = pairs[:-1] + pairs[1:]
    pairs = columns[:, :-1] + columns[:, 1:]
    return pairs[:, :-1] + pairs[:, 1:]
