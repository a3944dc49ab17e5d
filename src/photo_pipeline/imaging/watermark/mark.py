"""Draw texts and logos as watermarks that are legible on any background."""

from dataclasses import dataclass
from functools import lru_cache
from typing import Final, Literal, NamedTuple

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageFilter

from photo_pipeline.domain.presets.stored import LEGIBLE_CONTRAST
from photo_pipeline.imaging.modes import MIN_VISIBLE_ALPHA, is_transparent
from photo_pipeline.imaging.scale import shrink
from photo_pipeline.imaging.watermark import coloured_logo, legibility
from photo_pipeline.imaging.watermark.coloured_logo import OUTLINE_TONES, OutlineTone
from photo_pipeline.imaging.watermark.lettering import fitting_size, letters
from photo_pipeline.imaging.watermark.placement import Point

Tone = Literal["light", "dark", "own"]  # "own": a coloured logo keeps its colours

COLOURS: Final[dict[Tone, tuple[int, int, int]]] = {"light": (255, 255, 255), "dark": (0, 0, 0)}

SMALLEST_FONT_PX: Final = 8.0
"""Smaller glyphs fall apart, so smaller text is drawn at this size and shrunk."""
HALO_WIDTH_SHARE: Final = 0.14
"""Width of the halo (a soft outline), as a share of the font size or of a logo's shorter side. It
separates the watermark from a busy background, but is too thin to look like a box. A coloured logo
has this much padding, but a thinner outline."""
HALO_GAIN: Final = 4.0  # makes the blurred edge dense next to the watermark
OPACITY_STEP: Final = 0.1  # smaller steps are invisible
MAX_GREY_SPREAD: Final = 16
"""Largest difference between the channels and pixels of a logo that counts as one shade of grey.
Black or white logos made from JPEGs are never exact."""

CACHED_MARKS: Final = 4
"""Enough for two renditions, in portrait and landscape. A 10000 px watermark may take 50 MB."""
MAX_SAMPLES: Final = 6  # How many tiles of a repeated watermark to measure.


@dataclass(frozen=True, slots=True, eq=False)
class Shape:
    """A watermark of one size, with ``core`` and ``halo`` as masks (L) of the same size.

    ``colours`` (RGB) are the pixels of a coloured logo. Without them, the watermark is drawn light
    or dark. ``straight`` is the size before rotation.
    """

    straight: Point
    core: Image.Image
    halo: Image.Image
    colours: Image.Image | None
    zones: legibility.Zones

    @property
    def size(self) -> Point:
        return self.core.size


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Mark:
    """A watermark for one picture: a layer (RGBA), and the top left corner of each copy.

    ``contrast`` is measured by ``legibility.effective_contrast``. Corners may lie outside of the
    picture, if a pattern continues beyond its edge.
    """

    layer: Image.Image
    places: tuple[Point, ...]
    tone: Tone
    opacity: float
    contrast: float


@lru_cache(maxsize=CACHED_MARKS)
def text_shape(
    text: str, box: Point, angle: float, fonts: tuple[str, ...] = (), align: float = 0
) -> Shape:
    """Draw *text* as large as fits into *box* with its halo, then rotate it by *angle*.

    The angle is in degrees, counterclockwise; see ``letters`` for *fonts* and *align*. The result
    is cached: do not change it.
    """
    font_size = max(fitting_size(text, box, HALO_WIDTH_SHARE, fonts), SMALLEST_FONT_PX)
    mask = letters(text, font_size, fonts, align)
    white = Image.new("RGBA", mask.size, "white")
    white.putalpha(mask)
    return _shape(white, font_size * HALO_WIDTH_SHARE, box, angle, coloured=False)


@lru_cache(maxsize=CACHED_MARKS)
def logo_shape(logo: Logo, box: Point, angle: float) -> Shape:
    """Draw *logo* like ``text_shape``; a small one is enlarged."""
    width, height = logo.picture.size
    halo = HALO_WIDTH_SHARE * min(width, height)
    box_width, box_height = box
    factor = min(box_width / (width + 2 * halo), box_height / (height + 2 * halo))
    size = (max(1, round(width * factor)), max(1, round(height * factor)))
    drawn = shrink(logo.picture, size)
    return _shape(drawn, HALO_WIDTH_SHARE * min(size), box, angle, coloured=logo.coloured)


class Logo:
    """A picture (RGBA) to use as a watermark; ``coloured`` unless it is one shade of grey.

    The preset sets position, size and opacity, so empty edges are cropped, and a translucent logo
    is made as opaque as possible.
    """

    def __init__(self, picture: Image.Image) -> None:
        logo = picture.convert("RGBA")
        alpha = logo.getchannel("A")
        densest = max(1, int(np.asarray(alpha).max()))
        logo.putalpha(alpha.point([min(255, 255 * value // densest) for value in range(256)]))
        self.picture = logo.crop(alpha.getbbox())
        pixels = np.asarray(self.picture).astype(np.int16)
        visible = pixels[pixels[..., 3] >= MIN_VISIBLE_ALPHA, :3]
        spread = int(visible.max()) - int(visible.min()) if visible.size else 0
        self.coloured = spread > MAX_GREY_SPREAD


class _Trial(NamedTuple):
    """A layer (RGBA), and the contrast that it reaches on the picture."""

    layer: Image.Image
    contrast: float


def lay(
    picture: Image.Image,
    shape: Shape,
    places: tuple[Point, ...],
    *,
    opacity: float,
    contrast: float,
    tone: Tone | None = None,
) -> Mark:
    """Choose tone, halo and opacity of *shape*, so that it is legible on *picture* (RGB or RGBA).

    Without *tone*, a colourless shape is light on a dark background, and dark on a light one. If it
    does not reach *contrast*, it gets a halo of the opposite tone. If that is not enough, the
    opacity is raised in steps. On a transparent background it always gets a halo. A *contrast* of 1
    turns off the halo and the raised opacity.

    With the default *contrast*, a coloured logo may stand out by its hue instead. It gets a thin
    outline only around the parts that would vanish, and more opacity only if that is not enough.
    """
    crops = _samples(picture, shape, places)
    chosen_tone = _choose_tone(shape, crops, tone)
    all_halos = tuple(halo for halo in OUTLINE_TONES if halo != chosen_tone)
    # The web page behind a transparent picture may be dark or light.
    is_see_through = contrast > 1 and any(map(is_transparent, crops))
    halos = all_halos if is_see_through else ()
    hue_counts = chosen_tone == "own" and contrast == LEGIBLE_CONTRAST

    def draw(halos: tuple[OutlineTone, ...], opacity: float) -> _Trial:
        layer = _layer(shape, chosen_tone, halos, opacity, soft_outline=hue_counts)
        ratios = np.concatenate([_measured(crop, layer, shape) for crop in crops])
        return _Trial(layer, legibility.effective_contrast(ratios))

    if hue_counts:
        visibility = coloured_logo.LogoVisibility(_parts(shape).edge, crops)
        while opacity < 1 and not visibility.is_visible(opacity):
            opacity = _raised(opacity)
        halos = halos or visibility.needed_outlines(opacity)
        layer, measured_contrast = draw(halos, opacity)
    else:
        layer, measured_contrast = draw(halos, opacity)
        if measured_contrast < contrast and not halos:
            halos = all_halos
            layer, measured_contrast = draw(halos, opacity)
        while measured_contrast < contrast and opacity < 1:
            opacity = _raised(opacity)
            layer, measured_contrast = draw(halos, opacity)
    rounded_down = int(100 * measured_contrast) / 100
    return Mark(
        layer=layer, places=places, tone=chosen_tone, opacity=opacity, contrast=rounded_down
    )


def _raised(opacity: float) -> float:
    return min(1.0, round(opacity + OPACITY_STEP, 3))


def _choose_tone(shape: Shape, crops: list[Image.Image], wanted: Tone | None) -> Tone:
    """Return the tone of a watermark; *crops* are the parts of the picture under it."""
    if shape.colours is not None:
        return "own"
    if wanted is not None:
        return wanted
    brightness = sum(legibility.mean_luminance(crop) for crop in crops) / len(crops)
    return "dark" if brightness > legibility.MIDDLE else "light"


def stamp(picture: Image.Image, mark: Mark) -> None:
    """Draw *mark* onto *picture* (RGB or RGBA) in place; pixels beside it stay the same."""
    for x, y in mark.places:
        if picture.mode == "RGB":
            picture.paste(mark.layer, (x, y), mark.layer)
            continue
        # Skip the part of the layer that lies left of or above the picture.
        left, top = max(0, -x), max(0, -y)
        if left < mark.layer.width and top < mark.layer.height:
            picture.alpha_composite(mark.layer, (x + left, y + top), (left, top))


def covering(mark: Mark, size: Point) -> Image.Image:
    """Return how opaque *mark* is at each pixel of a picture of *size* (L)."""
    covered = Image.new("L", size)
    for corner in mark.places:
        covered.paste(255, corner, mark.layer.getchannel("A"))
    return covered


def _samples(picture: Image.Image, shape: Shape, corners: tuple[Point, ...]) -> list[Image.Image]:
    """Return the parts of the picture under the watermark, preferring tiles that fit inside."""
    width, height = shape.size
    max_x, max_y = picture.width - width, picture.height - height
    inside = [(x, y) for x, y in corners if 0 <= x <= max_x and 0 <= y <= max_y] or corners
    # Pick evenly spaced copies. If there are few, some are picked twice, but cropped only once.
    sampled = [inside[i * len(inside) // MAX_SAMPLES] for i in range(MAX_SAMPLES)]
    return [picture.crop((x, y, x + width, y + height)) for x, y in dict.fromkeys(sampled)]


def _shape(drawn: Image.Image, halo: float, box: Point, angle: float, *, coloured: bool) -> Shape:
    """Add space for a halo of *halo* pixels to *drawn* (RGBA), fit it into *box*, and rotate it."""
    margin = max(1, round(halo))
    width = drawn.width + 2 * margin
    height = drawn.height + 2 * margin
    padded = Image.new("RGBA", (width, height))
    padded.paste(drawn, (margin, margin))
    box_width, box_height = box
    factor = min(1.0, box_width / width, box_height / height)
    if factor < 1:  # because of rounding, or a tiny box
        size = max(1, int(width * factor)), max(1, int(height * factor))
        padded = shrink(padded, size)
    unrotated_size = padded.size
    if angle:
        padded = padded.rotate(angle, Image.Resampling.BICUBIC, expand=True)
    core = padded.getchannel("A")
    if coloured:
        strokes = coloured_logo.stroke_mask(core, unrotated_size)
        outline = coloured_logo.outline_mask(strokes)
        zones = coloured_logo.edge_zones(strokes, outline)
        return Shape(unrotated_size, core, outline, padded.convert("RGB"), zones)
    blurred = core.filter(ImageFilter.GaussianBlur(margin / 2))
    halo_mask = blurred.point(lambda value: min(255, value * HALO_GAIN))
    zones = legibility.zones(core, halo_mask, margin)
    return Shape(unrotated_size, core, halo_mask, None, zones)


@lru_cache(maxsize=CACHED_MARKS)
def _parts(shape: Shape) -> coloured_logo.LogoParts:
    if shape.colours is None:
        raise ValueError("only a coloured logo has parts")
    strokes = coloured_logo.stroke_mask(shape.core, shape.straight)
    return coloured_logo.find_parts(shape.core, strokes, shape.colours, shape.halo)


@lru_cache(maxsize=CACHED_MARKS)
def _layer(
    shape: Shape, tone: Tone, halos: tuple[OutlineTone, ...], opacity: float, *, soft_outline: bool
) -> Image.Image:
    """Return the watermark (RGBA). Only a coloured logo can have both tones in *halos*."""
    if shape.colours is None:
        layer = _filled(shape.core, tone)
    else:
        layer = shape.colours.copy()
        layer.putalpha(shape.core)
    if halos and shape.colours is None:
        layer = Image.alpha_composite(_filled(shape.halo, halos[0]), layer)
    elif halos:
        outline = coloured_logo.outline_layer(_parts(shape), halos, soft=soft_outline)
        layer = Image.alpha_composite(outline, layer)
    layer.putalpha(layer.getchannel("A").point([round(value * opacity) for value in range(256)]))
    return layer


def _filled(mask: Image.Image, tone: Tone) -> Image.Image:
    layer = Image.new("RGB", mask.size, COLOURS[tone])
    layer.putalpha(mask)
    return layer


def _measured(crop: Image.Image, layer: Image.Image, shape: Shape) -> NDArray[np.float64]:
    watermarked = crop.copy()
    stamp(watermarked, Mark(layer=layer, places=((0, 0),), tone="own", opacity=1, contrast=1))
    return legibility.contrasts(watermarked, shape.zones)
