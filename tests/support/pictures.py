"""Encode pictures, and rotate them."""

import io
import struct
import zlib
from typing import Any, Final

import numpy as np
from PIL import Image

_STORED: Final = {
    2: Image.Transpose.FLIP_LEFT_RIGHT,
    3: Image.Transpose.ROTATE_180,
    4: Image.Transpose.FLIP_TOP_BOTTOM,
    5: Image.Transpose.TRANSPOSE,
    6: Image.Transpose.ROTATE_90,
    7: Image.Transpose.TRANSVERSE,
    8: Image.Transpose.ROTATE_270,
}
"""EXIF orientation → how an upright picture is rotated before it is stored."""


def save(image: Image.Image, format_: str = "PNG", **options: Any) -> bytes:
    """Return *image* encoded by Pillow."""
    out = io.BytesIO()
    image.save(out, format_, **options)
    return out.getvalue()


def raw_png(image: Image.Image) -> bytes:
    """Return *image* as an uncompressed PNG, which takes a tenth of the time for a photograph."""
    return save(image, compress_level=0)


def gaussian_noise(size: tuple[int, int], sigma: float, seed: int = 0) -> Image.Image:
    """Return grey noise like ``Image.effect_noise``, whose result depends on earlier calls."""
    values = np.random.default_rng(seed).normal(128, sigma, size[::-1])
    return Image.fromarray(values.clip(0, 255).astype(np.uint8))


def as_stored(image: Image.Image, orientation: int) -> Image.Image:
    """Rotate an upright picture as a camera stores it with this *orientation* in its EXIF."""
    return image.transpose(_STORED[orientation]) if orientation in _STORED else image


def png_chunk(kind: bytes, content: bytes) -> bytes:
    """Return a PNG chunk with its length and checksum."""
    checksum = zlib.crc32(kind + content)
    return struct.pack(">I", len(content)) + kind + content + struct.pack(">I", checksum)
