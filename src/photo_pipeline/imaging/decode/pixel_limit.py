"""Limit the size of the pictures that this process decodes."""

import warnings

from PIL import Image

from photo_pipeline.errors import TooManyPixelsError


def limit_pixels(count: int) -> None:
    """Refuse images of more than *count* pixels, from now on and in this process.

    Pillow also applies the limit to frames and tiles inside a file. Up to twice the limit it only
    warns, so that warning is turned into an error.
    """
    Image.MAX_IMAGE_PIXELS = count
    # Pillow's warnings about damaged metadata name no photo, and are not actionable.
    warnings.filterwarnings("ignore", module=r"PIL\b")
    warnings.simplefilter("error", Image.DecompressionBombWarning)


def check_pixels(width: int, height: int, limit: int | None) -> None:
    """Raise TooManyPixelsError above *limit*. Unlike Pillow's error, it names the image's size."""
    if limit is not None and width * height > limit:
        pixels = f"{width} x {height} = {width * height} pixels"
        raise TooManyPixelsError(f"The image has {pixels}; the limit is {limit}.")
