"""Write JPEG XL files."""

from typing import Any

import imagecodecs
import numpy as np
from PIL import Image

from support.pictures import save


def jxl(image: Image.Image, **options: Any) -> bytes:
    """Return *image* as a bare codestream, unless *options* ask for a container."""
    return bytes(imagecodecs.jpegxl_encode(np.asarray(image), **{"effort": 1} | options))


def transcoded(image: Image.Image, **options: Any) -> bytes:
    """Return a container with the profile and metadata of a JPEG that is saved with *options*."""
    return bytes(imagecodecs.jpegxl_encode_jpeg(save(image, "JPEG", quality=95, **options)))
