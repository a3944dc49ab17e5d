"""Decode and validate the logo of a watermark."""

import io
from base64 import b64decode
from functools import lru_cache
from typing import Final

from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.decode.probe import probe
from photo_pipeline.imaging.modes import is_transparent
from photo_pipeline.imaging.watermark.mark import Logo

MAX_LOGO_BYTES: Final = 1 << 20
"""The limit is low, because every photo stores a copy of its preset, including the logo."""
MAX_LOGO_PIXELS: Final = 2048 * 2048
"""A rendition of 2048 px could not show more pixels. Such a logo takes 16 MB when decoded."""
CACHED_LOGOS: Final = 4  # at most 16 MB each, for a few renditions and presets


@lru_cache(maxsize=CACHED_LOGOS)
def read_logo(base64: str) -> Logo:
    """Decode a logo; raise ValueError unless it is a visible PNG within the limits."""
    data = b64decode(base64, validate=True)
    if len(data) > MAX_LOGO_BYTES:
        raise ValueError(f"the logo has {len(data)} bytes; the limit is {MAX_LOGO_BYTES}")
    try:
        if probe(io.BytesIO(data), MAX_LOGO_PIXELS).format != "png":
            raise ValueError("the logo must be a PNG")
        logo = open_upright(data)
    except PhotoPipelineError as exc:
        raise ValueError(f"invalid logo: {exc}") from exc
    if is_transparent(logo) and logo.getchannel("A").getextrema() == (0, 0):
        raise ValueError("the logo is fully transparent")
    return Logo(logo)
