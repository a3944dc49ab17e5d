"""Find the pixel aspect ratio: faxes and some scans have non-square pixels.

The resolution of a TIFF is trusted. In other formats, many programs write the aspect ratio of the
whole picture or video instead of the pixel's, so only fax resolutions are trusted there.
"""

from collections.abc import Iterator
from contextlib import suppress
from math import isclose
from typing import Any, Final

from PIL import ExifTags, Image
from PIL.TiffImagePlugin import RESOLUTION_UNIT, X_RESOLUTION, Y_RESOLUTION, TiffImageFile

from photo_pipeline.imaging.decode.orientation import SIDEWAYS, orientation

MIN_RATIO: Final = 1.02  # Smaller ratios are rounding errors in the file.
MAX_RATIO: Final = 4.0
"""Larger ratios are errors of the writing program: no device has such pixels."""

FAXES: Final = ((204, 98), (204, 196), (204, 391), (200, 100), (300, 600), (400, 800), (600, 1200))
"""The non-square resolutions of ITU-T T.30, in pixels per inch, across and down."""
TOLERANCE: Final = 0.02  # JFIF rounds to whole pixels per centimetre.
NO_UNIT, CENTIMETRES = 1, 3  # values of the EXIF tag ResolutionUnit
CENTIMETRES_PER_INCH: Final = 2.54


def square_size(image: Image.Image) -> tuple[int, int]:
    """Return the size of *image*, not decoded yet, after stretching its pixels to squares.

    One side is enlarged and neither is reduced, so that no pixel is lost.
    """
    x_factor, y_factor = next(_ratios(image), (1.0, 1.0))
    return int(image.width * x_factor + 0.5), int(image.height * y_factor + 0.5)


def displayed_size(image: Image.Image, turn: int) -> tuple[int, int]:
    """Return the displayed size of an image that is not decoded yet; *turn* is its orientation."""
    width, height = square_size(image)
    if turn in SIDEWAYS and not _is_transposed(image):
        return height, width
    return width, height


def _is_transposed(image: Image.Image) -> bool:
    """Return whether Pillow has swapped the sides already, as it does in the header of a TIFF."""
    return isinstance(image, TiffImageFile) and orientation(image) in SIDEWAYS


def _ratios(image: Image.Image) -> Iterator[tuple[float, float]]:
    """Yield the factors that stretch width and height, for each trusted density in the file."""
    for density in _densities(image):
        with suppress(TypeError, ValueError, ZeroDivisionError):
            across, down = map(float, density)
            if _is_transposed(image):
                across, down = down, across
            ratio = across / down
            is_trusted = isinstance(image, TiffImageFile) or _is_fax(across, down)
            if is_trusted and MIN_RATIO <= max(ratio, 1 / ratio) <= MAX_RATIO:
                yield max(1.0, 1 / ratio), max(1.0, ratio)


def _is_fax(across: float, down: float) -> bool:
    """Return whether this is a fax resolution, possibly rotated by 90 degrees."""
    return any(
        isclose(across, x, rel_tol=TOLERANCE) and isclose(down, y, rel_tol=TOLERANCE)
        for fax in FAXES
        for x, y in (fax, fax[::-1])
    )


def _densities(image: Image.Image) -> Iterator[tuple[Any, Any]]:
    """Yield the horizontal and vertical resolution from the header, then from EXIF or TIFF tags.

    The unit is pixels per inch, but a TIFF may have another.
    """
    yield image.info.get("dpi", (1, 1))
    if isinstance(image, TiffImageFile) and image.tag_v2.get(RESOLUTION_UNIT) != NO_UNIT:
        # A missing resolution counts as 1, which has given stored photos their size.
        yield image.tag_v2.get(X_RESOLUTION, 1), image.tag_v2.get(Y_RESOLUTION, 1)
    with suppress(Exception):  # the parser may raise anything on damaged EXIF
        exif = Image.Image.getexif(image)  # the PNG plug-in's override would decode all pixels
        yield exif_density(exif)


def exif_density(exif: Image.Exif) -> tuple[Any, Any]:
    """Return the horizontal and vertical pixels per inch; raise an error if *exif* lacks them."""
    in_centimetres = exif.get(ExifTags.Base.ResolutionUnit) == CENTIMETRES
    unit = CENTIMETRES_PER_INCH if in_centimetres else 1
    return exif[ExifTags.Base.XResolution] * unit, exif[ExifTags.Base.YResolution] * unit
