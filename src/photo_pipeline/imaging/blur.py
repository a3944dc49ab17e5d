"""Blur faces and licence plates so that nothing can reconstruct them."""

from collections.abc import Iterable
from math import ceil, floor
from typing import Final

from PIL import Image, ImageChops, ImageDraw, ImageFilter

from photo_pipeline.domain.values.stage import Box

BOX: Final = Image.Resampling.BOX
BILINEAR: Final = Image.Resampling.BILINEAR

MARGIN_BESIDE: Final = 0.45
"""The ellipse's margin on each side of the face, as a share of its width, for ears and hair."""
MARGIN_ABOVE: Final = 0.5
"""The margin above, as a share of the face's height: the detector's box begins at the forehead."""
MARGIN_BELOW: Final = 0.3
"""The margin below the face, for the chin and some neck. All three margins must be at least 0.21,
or the ellipse would not contain the corners of the box."""
CELLS: Final = 2
"""Cells across the shorter side of the ellipse, so one or two across the face. A Gaussian blur or a
fine mosaic would let a trained network recognise the person, even if people cannot: McPherson,
Shokri and Shmatikov, "Defeating image obfuscation with deep learning" (2016); Hill, Zhou, Saul and
Shacham, "On the (in)effectiveness of mosaicing and blurring as tools for document redaction"
(2016)."""
BLEND_SIDE_PX: Final = 32
"""Side in pixels of the small picture in which the face is blended with its surroundings."""
FADE_RADIUS_PX: Final = 1.0
"""Blur radius of the ellipse's edge, in pixels of that small picture. With a larger radius or more
CELLS, detectors still find a face in some blurred heads."""
MIN_MEAN_ALPHA: Final = 64  # An averaged colour with less alpha is too imprecise to use.
USABLE_ALPHA: Final = tuple(255 if alpha >= MIN_MEAN_ALPHA else 0 for alpha in range(256))
STRETCHED_ALPHA: Final = tuple(max(0, 2 * alpha - 255) for alpha in range(256))
"""Tables for ``Image.point``. From functions, Pillow would compute them again for each face."""
PLATE_FADE: Final = 0.2  # The width of a patch's soft edge, as a share of its shorter side.
MIN_PLATE_FADE_PX: Final = 2


def hide(image: Image.Image, faces: Iterable[Box]) -> None:
    """Blur *faces* (boxes in fractions) in place, in an L, RGB or RGBA picture.

    Each face is covered by an ellipse larger than its box. The region is averaged to a few cells,
    which are then interpolated, so that no deconvolution can rebuild the face. Towards the edge,
    the cells fade into the colours around the ellipse, never into the old pixels. Transparency is
    kept. The same picture and boxes always give the same pixels.
    """
    for box in faces:
        _hide(image, ellipse_around(box, image.size))


def hide_plates(image: Image.Image, plates: Iterable[Box]) -> None:
    """Fill *plates* (boxes in fractions) with their mean colour, in an L, RGB or RGBA picture.

    Plates have a known font, so even a coarse mosaic could be matched with candidate numbers. The
    soft edge lies outside the box. Alpha is averaged too, because it could show the number.
    """
    for x, y, width, height in plates:
        left = max(0, floor(x * image.width))
        top = max(0, floor(y * image.height))
        right = min(image.width, ceil((x + width) * image.width))
        bottom = min(image.height, ceil((y + height) * image.height))
        if right <= left or bottom <= top:
            continue
        plate = image.crop((left, top, right, bottom))
        fade = max(MIN_PLATE_FADE_PX, round(PLATE_FADE * min(plate.size)))
        mask = _fading_mask(plate.size, fade)
        patch = plate.resize((1, 1), BOX).resize(mask.size, Image.Resampling.NEAREST)
        image.paste(patch, (left - fade, top - fade), mask)


def _fading_mask(size: tuple[int, int], fade: int) -> Image.Image:
    """Return an opaque rectangle of *size*, with a border of *fade* pixels that fades out."""
    width, height = size
    mask = Image.new("L", (width + 2 * fade, height + 2 * fade))
    draw = ImageDraw.Draw(mask)
    for inset in range(fade + 1):
        outline = (inset, inset, mask.width - 1 - inset, mask.height - 1 - inset)
        draw.rounded_rectangle(outline, radius=fade - inset, fill=255 * (inset + 1) // (fade + 1))
    return mask


def _hide(image: Image.Image, ellipse: tuple[float, float, float, float]) -> None:
    x0, y0, x1, y1 = ellipse
    cell_side = max(1.0, min(x1 - x0, y1 - y0) / CELLS)
    margin = cell_side / 2
    left = max(0, floor(x0 - margin))
    top = max(0, floor(y0 - margin))
    right = min(image.width, ceil(x1 + margin))
    bottom = min(image.height, ceil(y1 + margin))
    if right <= left or bottom <= top:
        return
    region = image.crop((left, top, right, bottom))
    ellipse_mask = Image.new("L", region.size)
    ImageDraw.Draw(ellipse_mask).ellipse((x0 - left, y0 - top, x1 - left, y1 - top), fill=255)

    # Average the region to a few cells, which destroys the face.
    columns_and_rows = (
        max(1, round(region.width / cell_side)),
        max(1, round(region.height / cell_side)),
    )
    blend_size = (BLEND_SIDE_PX, BLEND_SIDE_PX)
    cells = region.resize(columns_and_rows, BOX).convert("RGB")
    face = cells.resize(blend_size, BILINEAR)

    # Fade the cells into the surrounding colours, so that the ellipse has no hard edge.
    small_mask = ellipse_mask.resize(blend_size, BOX)
    soft_mask = small_mask.filter(ImageFilter.GaussianBlur(FADE_RADIUS_PX))
    # The soft mask is half opaque at the edge of the ellipse. Stretch it, so that it is 0 there.
    face_weight = soft_mask.point(STRETCHED_ALPHA)
    patch = Image.composite(face, _surroundings(region, ellipse_mask, face), face_weight)
    patch = patch.resize(region.size, BILINEAR)
    if region.mode == "RGBA":
        patch.putalpha(region.getchannel("A"))
    image.paste(patch, (left, top), ellipse_mask)


def _surroundings(region: Image.Image, ellipse_mask: Image.Image, face: Image.Image) -> Image.Image:
    """Extend the colours around the ellipse into it; *face* is used where there are none."""
    outside = region.convert("RGBA")
    outside_mask = ImageChops.invert(ellipse_mask)
    outside.putalpha(ImageChops.multiply(outside.getchannel("A"), outside_mask))
    outside = outside.resize(face.size, BOX)
    extended = face.convert("RGBA")
    # Go from coarse grids to fine ones. Each covers the previous one where it has usable colours.
    for side in (2, 4, 8, 16, BLEND_SIDE_PX):
        means = outside.resize((side, side), BOX)
        usable_mask = means.getchannel("A").point(USABLE_ALPHA)
        means.putalpha(usable_mask)
        extended.alpha_composite(means.resize(face.size, BILINEAR))
    return extended.convert("RGB")


def ellipse_around(box: Box, size: tuple[int, int]) -> tuple[float, float, float, float]:
    """Return the ellipse's bounding box in pixels; it may reach beyond the picture."""
    left, top, width, height = box
    picture_width, picture_height = size
    return (
        (left - MARGIN_BESIDE * width) * picture_width,
        (top - MARGIN_ABOVE * height) * picture_height,
        (left + (1 + MARGIN_BESIDE) * width) * picture_width,
        (top + (1 + MARGIN_BELOW) * height) * picture_height,
    )
