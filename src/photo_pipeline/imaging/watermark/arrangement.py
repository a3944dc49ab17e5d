"""Size and position the watermark of a picture according to its style."""

from math import ceil
from typing import Final

from PIL import Image

from photo_pipeline.domain.presets.rendition import MAX_PROPORTION
from photo_pipeline.imaging.watermark.logo import read_logo
from photo_pipeline.imaging.watermark.mark import Mark, Shape, Tone, lay, logo_shape, text_shape
from photo_pipeline.imaging.watermark.placement import FREE_SPACE_BEFORE, Point, placed, tiled
from photo_pipeline.imaging.watermark.style import WatermarkStyle

LEGIBLE_PX: Final = 10
"""Height of the smallest legible line of text, with its halo. Smaller watermarks are enlarged."""


def arrange(size: tuple[int, int], style: WatermarkStyle) -> tuple[Shape, tuple[Point, ...]]:
    """Return the watermark for a picture of *size*, and the top left corner of each copy."""
    picture_width, picture_height = size
    free_width, free_height = free_space(size, style)
    wanted_width = max(1, round(full_width(size, style) * style.scale))
    width = min(free_width, wanted_width)
    shape = _shape(style, (width, free_height))
    _, unrotated_height = shape.straight
    line_height = unrotated_height / _line_count(style)
    if line_height < LEGIBLE_PX:
        legible_width = ceil(width * (LEGIBLE_PX + 1) / line_height)
        width = min(free_width, legible_width)
        shape = _shape(style, (width, free_height))
    # Shrink a watermark that rotation has made larger than the picture, as happens on panoramas.
    rotated_width, rotated_height = shape.size
    excess = max(rotated_width / picture_width, rotated_height / picture_height)
    if excess > 1:
        box = max(1, int(width / excess)), max(1, int(free_height / excess))
        shape = _shape(style, box)
    if tile := style.tile:
        return shape, tiled(size, shape.straight, shape.size, angle=tile.angle, gap=tile.gap)
    corner = placed(size, shape.size, style.position, _margin(size, style))
    return shape, (corner,)


def is_legible(size: tuple[int, int], style: WatermarkStyle) -> bool:
    shape, _ = arrange(size, style)
    _, unrotated_height = shape.straight
    return unrotated_height >= LEGIBLE_PX * _line_count(style)


def _line_count(style: WatermarkStyle) -> int:
    if style.image is not None:
        return 1
    return style.text.strip().count("\n") + 1


def free_space(size: Point, style: WatermarkStyle) -> Point:
    width, height = size
    margin = _margin(size, style)
    return max(1, width - 2 * margin), max(1, height - 2 * margin)


def full_width(size: Point, style: WatermarkStyle) -> float:
    """Return the width in pixels of a watermark whose ``style.scale`` is 1."""
    width, height = size
    # Without this cap, a single watermark could fill the whole height of a panorama.
    return width if style.tile else min(width, MAX_PROPORTION * height)


def _margin(size: Point, style: WatermarkStyle) -> int:
    return 0 if style.tile else round(min(size) * style.margin)


def _shape(style: WatermarkStyle, box: Point) -> Shape:
    angle = style.tile.angle if style.tile else 0.0
    if style.image is None:
        align, _ = FREE_SPACE_BEFORE[style.position]
        return text_shape(style.text, box, angle, style.fonts, align)
    return logo_shape(read_logo(style.image), box, angle)


def make_mark(
    image: Image.Image, style: WatermarkStyle, shape: Shape, places: tuple[Point, ...]
) -> Mark:
    """Make the watermark for *image* (RGB or RGBA) without drawing it: see ``stamp``.

    *places* are the top left corners of the copies in *image*, which may be a part of the picture.
    """
    tone: Tone | None = None if style.tone == "auto" else style.tone
    return lay(image, shape, places, opacity=style.opacity, contrast=style.contrast, tone=tone)
