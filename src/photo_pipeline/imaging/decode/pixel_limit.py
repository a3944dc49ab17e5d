"""Limit the size of the pictures that this process decodes."""

import warnings

from PIL import Image


def limit_pixels(count: int) -> None:
    """Refuse images of more than *count* pixels, from now on and in this process.

    The limit also holds where Pillow checks frames and tiles inside a file. There, it would only
    warn at the limit, and raise at twice the limit.
    """
    Image.MAX_IMAGE_PIXELS = count
    # Pillow's warnings about damaged metadata name no photo, and are not actionable.
    warnings.filterwarnings("ignore", module=r"PIL\b")
    warnings.simplefilter("error", Image.DecompressionBombWarning)
