"""Read the print resolution of an image file."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any, Final

from PIL import ExifTags, Image

from photo_pipeline.imaging.containers.blocks import Block, BlockKind
from photo_pipeline.imaging.decode.pixel_shape import NO_UNIT, exif_density

MIN_DPI: Final = 2  # Programs write 0 or 1 for an unknown resolution.
MAX_DPI: Final = 0xFFFF  # JFIF has 16 bits.


def print_resolution(header: Image.Image, blocks: Iterable[Block]) -> int | None:
    """Return the pixels per inch of the file with this *header* and *blocks*, if it has any.

    The higher resolution counts for both axes, because decoding stretches pixels to squares.
    """
    for density in _densities(header, blocks):
        with suppress(TypeError, ValueError, OverflowError):  # not a number, or not finite
            dpi = round(max(map(float, density)))
            if MIN_DPI <= dpi <= MAX_DPI:
                return dpi
    return None


def _densities(header: Image.Image, blocks: Iterable[Block]) -> Iterator[tuple[Any, Any]]:
    """Yield the horizontal and vertical pixels per inch from the header, then from EXIF."""
    # For a JPEG whose JFIF segment has no unit, Pillow reports EXIF's value, or else invents 72.
    is_in_header = header.format != "JPEG" or header.info.get("jfif_unit")
    if is_in_header and "dpi" in header.info:
        yield header.info["dpi"]
    for block in blocks:  # Pillow does not find the EXIF of every format
        if block.kind is BlockKind.EXIF:
            with suppress(Exception):  # the parser may raise anything on damaged EXIF
                exif = Image.Exif()
                exif.load(block.data)
                if exif.get(ExifTags.Base.ResolutionUnit) != NO_UNIT:
                    yield exif_density(exif)
