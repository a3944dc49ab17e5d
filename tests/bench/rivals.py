"""Make the same pictures with plain Pillow and with libvips, for comparison."""

import io
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from PIL import Image, ImageOps

SIZES: Final = (2048, 1280, 640, 320)
QUALITY: Final = 82
WATERMARKED: Final = ("2048", "1280")
AVIF_SPEED: Final = 8

# Read at import: restrict every library to one core, as in a process of the pipeline.
os.environ.update({"VIPS_CONCURRENCY": "1", "OPENBLAS_NUM_THREADS": "1"})


def plain_resize(photo: bytes) -> dict[str, bytes]:
    """Resize as a tutorial would: make each rendition from the full picture."""
    image = _upright(photo)
    made = {}
    for side in SIZES:
        factor = min(1.0, side / max(image.size))
        size = (round(image.width * factor), round(image.height * factor))
        made[str(side)] = _jpeg(image.resize(size, Image.Resampling.LANCZOS))
    return made


def plain_watermark(renditions: Mapping[str, bytes], logo: Image.Image) -> dict[str, bytes]:
    """Watermark as a tutorial would: blend a layer as large as the picture."""
    made = {}
    for name in WATERMARKED:
        image = Image.open(io.BytesIO(renditions[name])).convert("RGBA")
        layer = Image.new("RGBA", image.size)
        layer.paste(logo, (image.width - logo.width - 20, image.height - logo.height - 20))
        made[name] = _jpeg(Image.alpha_composite(image, layer).convert("RGB"))
    return made


def plain_detect(rendition: bytes) -> bytes:
    """Return the input of a detector: 320 x 320 pixels, from the 640 px rendition."""
    return Image.open(io.BytesIO(rendition)).convert("RGB").resize((320, 320)).tobytes()


def vips_avif(photo: Path, dimensions: tuple[int, int], quality: int) -> bytes:
    """Make an AVIF with these *dimensions* from the original, in sRGB and without metadata."""
    import pyvips  # noqa: PLC0415  # an optional dependency that starts threads

    options = f"Q={quality},effort={9 - AVIF_SPEED},bitdepth=8,subsample-mode=on,keep=none"
    pyvips.cache_set_max(0)  # a new size cannot reuse an earlier result
    width, height = dimensions
    image: Any = pyvips.Image.thumbnail(str(photo), width, height=height, size="force")
    if image.get_typeof("icc-profile-data"):
        image = image.icc_transform("srgb")
    return bytes(image.write_to_buffer(f".avif[{options}]"))


def _upright(photo: bytes) -> Image.Image:
    return ImageOps.exif_transpose(Image.open(io.BytesIO(photo))).convert("RGB")


def _jpeg(image: Image.Image) -> bytes:
    out = io.BytesIO()
    image.save(out, "JPEG", quality=QUALITY)
    return out.getvalue()
