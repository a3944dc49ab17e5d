"""Draw QR codes and barcodes into photos."""

import numpy as np
import zxingcpp
from PIL import Image

from support.paths import SAMPLES


def code(content: str | bytes, format_: str = "QRCode", scale: int = 4) -> Image.Image:
    """Return a code with its white margin; a module has *scale* pixels."""
    created = zxingcpp.create_barcode(content, getattr(zxingcpp.BarcodeFormat, format_))
    return Image.fromarray(np.asarray(created.to_image(scale=scale)))


def photo_with_code(text: str, sample: str = "coffee-gps.jpg") -> Image.Image:
    """Return a sample with a QR code whose margin begins 20 pixels from the top left corner."""
    with Image.open(SAMPLES / sample) as opened:
        photo = opened.convert("RGB")
    photo.paste(code(text), (20, 20))
    return photo
