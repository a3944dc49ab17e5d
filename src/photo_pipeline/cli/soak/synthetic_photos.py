"""Generate many different photos for load tests."""

import io
from random import Random
from typing import Final

from PIL import Image, ImageDraw

from photo_pipeline.domain.values.pictures.formats import FORMATS

SIDE_RANGE: Final = (320, 1600)
"""The range of width and height in pixels. The photos are small enough for hundreds a minute, and
some are smaller and some larger than the sizes of the default preset."""
QUALITY: Final = 85
GRAIN: Final = 16  # pixels per spot of texture: coarse enough to survive shrinking
SHAPES: Final = 12


def synthetic_jpeg(chance: Random) -> bytes:
    """Return a JPEG with colours, edges and texture. The same seed gives the same picture."""
    width, height = chance.randint(*SIDE_RANGE), chance.randint(*SIDE_RANGE)
    columns, rows = width // GRAIN, height // GRAIN
    texture = Image.frombytes("RGB", (columns, rows), chance.randbytes(3 * columns * rows))
    image = texture.resize((width, height), Image.Resampling.BICUBIC)
    draw = ImageDraw.Draw(image)
    for _ in range(SHAPES):
        left, right = sorted((chance.randrange(width), chance.randrange(width)))
        top, bottom = sorted((chance.randrange(height), chance.randrange(height)))
        red, green, blue = chance.randbytes(3)
        draw.ellipse((left, top, right, bottom), fill=(red, green, blue))
    out = io.BytesIO()
    image.save(out, FORMATS["jpeg"].pillow, quality=QUALITY)
    return out.getvalue()
