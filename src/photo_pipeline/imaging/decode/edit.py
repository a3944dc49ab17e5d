"""Apply an edit to pixels: cover, flip, rotate, crop."""

from collections.abc import Iterable
from math import ceil, floor
from typing import Final

from PIL import Image

from photo_pipeline.domain.values.pictures.edit import Area, PhotoEdit, Size
from photo_pipeline.imaging.decode.orientation import upright
from photo_pipeline.imaging.modes import GREY

ORIENTATIONS: Final = {
    1: PhotoEdit(),
    2: PhotoEdit(flip=True),
    3: PhotoEdit(rotate=180),
    4: PhotoEdit(flip=True, rotate=180),
    5: PhotoEdit(flip=True, rotate=270),
    6: PhotoEdit(rotate=90),
    7: PhotoEdit(flip=True, rotate=90),
    8: PhotoEdit(rotate=270),
}
"""The edit that makes a picture upright, by its EXIF orientation."""
_ORIENTATION_OF: Final = {(edit.flip, edit.rotate): number for number, edit in ORIENTATIONS.items()}
_ROUNDING: Final = 1e-6  # tolerance for floating-point errors, in pixels


def turned(image: Image.Image, edit: PhotoEdit | None) -> Image.Image:
    """Flip and rotate *image*, without the crop."""
    return image if edit is None else upright(image, _ORIENTATION_OF[edit.flip, edit.rotate])


def cut(image: Image.Image, area: Area) -> Image.Image:
    """Return the pixels of *image* that are completely inside *area*, but at least one.

    Call this before resampling, whose filter would mix pixels from outside into the edges.
    """
    width, height = image.size
    area_left, area_top, area_right, area_bottom = area
    left = min(ceil(area_left * width - _ROUNDING), width - 1)
    top = min(ceil(area_top * height - _ROUNDING), height - 1)
    right = max(floor(area_right * width + _ROUNDING), left + 1)
    bottom = max(floor(area_bottom * height + _ROUNDING), top + 1)
    return image.crop((left, top, right, bottom))


def cover(image: Image.Image, areas: Iterable[Area], colour: tuple[int, int, int] = GREY) -> None:
    """Paint over every pixel that touches one of the *areas*, and at least one of each area.

    The *colour* is opaque, and says nothing about what it covers, as an average would. Call this
    before resampling, whose filter would carry the covered pixels beyond the edges.
    """
    width, height = image.size
    for area_left, area_top, area_right, area_bottom in areas:
        left = min(floor(area_left * width + _ROUNDING), width - 1)
        top = min(floor(area_top * height + _ROUNDING), height - 1)
        right = max(ceil(area_right * width - _ROUNDING), left + 1)
        bottom = max(ceil(area_bottom * height - _ROUNDING), top + 1)
        value = Image.new("RGB", (1, 1), colour).convert(image.mode).getpixel((0, 0))
        image.paste(value or 0, (left, top, right, bottom))


def size_of(area: Area, size: Size) -> Size:
    """Return the size in pixels of *area* in a picture of *size*."""
    left, top, right, bottom = area
    full_width, full_height = size
    width = round((right - left) * full_width)
    height = round((bottom - top) * full_height)
    return max(1, width), max(1, height)


def apply_edit(
    image: Image.Image,
    edit: PhotoEdit | None,
    original: Size,
    cover_colour: tuple[int, int, int] = GREY,
) -> Image.Image:
    """Edit *image*: a frame or the gain map of a photo whose displayed size is *original*."""
    if edit is not None and edit.cover:
        image = image.copy()
        cover(image, edit.covered_areas, cover_colour)
    if edit is not None and edit.crop:
        area = edit.kept_area(original)
        image = cut(image, area).resize(size_of(area, image.size), Image.Resampling.BILINEAR)
    return turned(image, edit)
