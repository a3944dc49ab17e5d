"""Outline those parts of a coloured logo that would vanish, and measure how well they show.

WCAG's contrast ignores hue, so it takes yellow on green for invisible. This module measures
distances in CIELAB instead. The eye resolves hue only coarsely, so hue counts for broad shapes,
while thin strokes need a difference in lightness.

Dark parts get a light outline, and light parts a dark one. So an outline never has the tone of the
lettering that it surrounds.
"""

from collections.abc import Collection, Sequence
from math import prod, sqrt
from typing import Final, Literal, NamedTuple

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageChops, ImageFilter

from photo_pipeline.imaging.cielab import LINEAR, to_lab
from photo_pipeline.imaging.modes import on_background
from photo_pipeline.imaging.watermark.legibility import (
    LEGIBLE_SHARE,
    MAX_CLEAR_ALPHA,
    MIDDLE,
    MIN_CORE_ALPHA,
    PAGE_COLOUR,
    WEIGHTS,
    Ints,
    Zones,
    zones,
)

OutlineTone = Literal["light", "dark"]
OUTLINE_TONES: Final[tuple[OutlineTone, ...]] = ("light", "dark")

OUTLINE_WIDTH_SHARE: Final = 0.004  # of the logo's longer side
MAX_TINY_SIDE_PX: Final = 100
"""Only a logo this small has an outline of one pixel, with which thin letters look hollow."""
OUTLINE_GAIN: Final = 4  # makes the blurred edge dense, also beside a thin stroke
MIN_OUTLINE_ALPHA: Final = 20  # reached beside every visible pixel of the logo
MIN_STROKE_ALPHA: Final = 96  # in a small logo, thin strokes are never opaque
MIN_AREA_SHARE: Final = 0.05  # of the logo's box; tiny lettering blurs into smaller areas
MIN_LETTERING_ALPHA: Final = 64  # a fainter area is a shadow or a tint
PANEL_RADIUS_SHARE: Final = 0.07
"""A square with this radius fits into a panel, but not into the stroke of a bold letter. It is a
share of the geometric mean of the logo's sides, so it suits banners and square logos alike."""
MIN_SOLID_ALPHA: Final = 240  # resampling never raises translucent lettering this far
MIN_SHADOW_SHARE: Final = 0.9  # of a shadow lies within that radius of the solid parts
MEDIUM_LEVELS: Final = range(30, 68)
"""These luminances, of 255, have a contrast of at least 3 to both black and white."""

REACH_SHARE: Final = 0.012
"""The radius of a pixel's neighbourhood, as a share of the logo's longer side."""
MIN_REACH_PX: Final = 3
THIN_COVERAGE: Final = 0.25  # of the neighbourhood; hue does not count for a stroke with less
BROAD_COVERAGE: Final = 0.55  # at the straight edge of a broad shape
MAX_HUE_WEIGHT: Final = 0.6  # lightness shows an edge better than hue does
MIN_BORDER_COVERAGE: Final = 0.1
"""If the other tone covers this much of a pixel's neighbourhood, the logo has its own border."""

VISIBLE_DISTANCE: Final = 24
"""In CIELAB. A part that is closer to its background needs an outline, or more opacity."""
OUTLINE_DISTANCE: Final = 30
"""In CIELAB, between a part and its outline. A thin line needs more to show on a busy picture."""
MAX_VANISHED_SHARE: Final = 0.1  # of the logo's edge, for the dark and for the light parts
MAX_EDGE_SAMPLES: Final = 1024  # about

_TO_LINEAR: Final = [round(255 * light) for light in LINEAR] * 3  # a table for each channel


class LogoEdge(NamedTuple):
    """A sample of the pixels at the edge of a logo. Each array has a row for each pixel."""

    indices: Ints
    colours: NDArray[np.uint8]
    alpha: NDArray[np.float64]
    hue_weight: NDArray[np.float64]
    is_dark: NDArray[np.bool_]
    has_border: NDArray[np.bool_]


class LogoParts(NamedTuple):
    """The masks (L) of a logo's whole outline and of the pixels nearest to its dark parts."""

    outline: Image.Image
    near_dark: Image.Image
    edge: LogoEdge


def outline_width(size: tuple[int, int]) -> int:
    """Return the width in pixels of the outline for a logo of *size*."""
    if max(size) <= MAX_TINY_SIDE_PX:
        return 1
    return max(2, round(OUTLINE_WIDTH_SHARE * max(size)))


def stroke_mask(alpha: Image.Image, straight: tuple[int, int]) -> Image.Image:
    """Return the mask (L) of those parts of a logo that may get an outline.

    A translucent panel or a shadow is meant to be faint, so the mask omits it. Translucent
    lettering is opaque in the mask, so that its outline does not show through it. *straight* is the
    logo's size before rotation.
    """
    translucent = alpha.point(lambda value: 255 if MAX_CLEAR_ALPHA < value < MIN_CORE_ALPHA else 0)
    insides = _eroded(translucent, 1)  # without thin strokes and smoothed edges
    if _count(insides) < MIN_AREA_SHARE * alpha.width * alpha.height:
        return alpha
    areas = _dilated(insides, 1)
    radius = max(1, round(PANEL_RADIUS_SHARE * sqrt(prod(straight))))
    lettering = _translucent_lettering(alpha, areas, radius)
    without_haze = alpha.point(lambda value: value if value > MAX_CLEAR_ALPHA else 0)
    return Image.composite(lettering, without_haze, areas)


def _translucent_lettering(alpha: Image.Image, areas: Image.Image, radius: int) -> Image.Image:
    """Return the mask (L) of those translucent *areas* that are neither a panel nor a shadow."""
    # Include the opaque parts, because a panel is narrow between its letters.
    dense = alpha.point(lambda value: 255 if value >= MIN_LETTERING_ALPHA else 0)
    centres = _eroded(dense, radius)
    centres = ImageChops.darker(centres, _dilated(areas, radius))  # not those of an opaque emblem
    broad = _dilated(centres, 2 * radius)  # twice as far, to reach round corners
    narrow = ImageChops.darker(areas, ImageChops.subtract(dense, broad))

    solid = alpha.point(lambda value: 255 if value >= MIN_SOLID_ALPHA else 0)
    beside_solid = ImageChops.darker(narrow, _dilated(solid, radius))
    is_shadow = _count(beside_solid) > MIN_SHADOW_SHARE * _count(narrow)
    return Image.new("L", alpha.size) if is_shadow else narrow


def _count(mask: Image.Image) -> int:
    return mask.histogram()[255]


def _eroded(mask: Image.Image, radius: int) -> Image.Image:
    return ImageChops.invert(_dilated(ImageChops.invert(mask), radius))


def _dilated(mask: Image.Image, radius: int) -> Image.Image:
    """Widen a black and white *mask* (L). Pillow's MaxFilter is too slow for a large *radius*."""
    return mask.filter(ImageFilter.BoxBlur(radius)).point(lambda value: 255 if value else 0)


def outline_mask(alpha: Image.Image) -> Image.Image:
    """Return the mask (L) of a thin outline around the logo with the mask *alpha*."""
    blurred = alpha.filter(ImageFilter.BoxBlur(outline_width(alpha.size)))
    widened = blurred.point(lambda value: value * OUTLINE_GAIN)
    # Fade it out beneath the strokes, or it would show through the thin ones.
    uncovered = alpha.point(lambda value: 2 * (255 - value))
    return ImageChops.darker(widened, uncovered)


def opaque(outline: Image.Image) -> Image.Image:
    """Return *outline* (L) without its soft edge, so that it hides the picture beside the logo."""
    return outline.point(lambda value: 255 if value >= MIN_OUTLINE_ALPHA else 0)


def edge_zones(alpha: Image.Image, outline: Image.Image) -> Zones:
    """Prepare to measure the contrast between a logo's edge and the place of its outline."""
    return zones(alpha, opaque(outline), reach=2 * outline_width(alpha.size))


def find_parts(
    alpha: Image.Image, strokes: Image.Image, colours: Image.Image, outline: Image.Image
) -> LogoParts:
    """Divide the *strokes* of a logo into dark and light parts, and sample their edge."""
    dark = _dark_alpha(strokes, colours)
    light = ImageChops.subtract(strokes, dark)
    adjacent = ImageFilter.BoxBlur(outline_width(alpha.size))
    dark_excess = ImageChops.subtract(dark.filter(adjacent), light.filter(adjacent))
    near_dark = dark_excess.point(lambda excess: 255 if excess else 0)

    is_near_outline = np.asarray(outline.filter(adjacent)) > 0
    is_stroke = np.asarray(strokes) >= MIN_STROKE_ALPHA
    indices = np.flatnonzero(is_near_outline & is_stroke)
    step = 2 * (indices.size // (2 * MAX_EDGE_SAMPLES)) + 1  # an even step could miss a pattern
    return LogoParts(outline, near_dark, _edge(indices[::step], alpha, colours, dark, light))


def _dark_alpha(alpha: Image.Image, colours: Image.Image) -> Image.Image:
    """Return *alpha* without the light parts.

    All medium colours count as dark, or all as light. Otherwise a gradient would get half an
    outline.
    """
    levels = colours.point(_TO_LINEAR).convert("L", (*WEIGHTS, 0))
    counts = levels.histogram(alpha)
    excess_light = sum(counts[level] * (level - 255 * MIDDLE) for level in MEDIUM_LEVELS)
    divider = MEDIUM_LEVELS.start if excess_light > 0 else MEDIUM_LEVELS.stop
    is_dark = levels.point(lambda level: 255 if level < divider else 0)
    return ImageChops.darker(alpha, is_dark)


def _edge(
    indices: Ints, alpha: Image.Image, colours: Image.Image, dark: Image.Image, light: Image.Image
) -> LogoEdge:
    neighbourhood = ImageFilter.BoxBlur(max(MIN_REACH_PX, REACH_SHARE * max(alpha.size)))
    dark_coverage = _shares(dark.filter(neighbourhood), indices)
    light_coverage = _shares(light.filter(neighbourhood), indices)
    coverage = dark_coverage + light_coverage
    # A smoothed pixel at the edge counts as much as the stroke beside it.
    offsets = np.array([[0], [-1], [1], [-alpha.width], [alpha.width]])
    stroke_alpha = _shares(alpha, indices + offsets).max(axis=0)
    hue_weight = np.interp(coverage, (THIN_COVERAGE, BROAD_COVERAGE), (0, MAX_HUE_WEIGHT))
    return LogoEdge(
        indices=indices,
        colours=_colours(colours, indices),
        alpha=stroke_alpha,
        # The picture's texture continues through a translucent part, and masks a change of hue.
        hue_weight=hue_weight * stroke_alpha**3,
        is_dark=_shares(dark, indices) > 0,
        has_border=np.minimum(dark_coverage, light_coverage) >= MIN_BORDER_COVERAGE,
    )


def outline_layer(parts: LogoParts, tones: Collection[OutlineTone], *, soft: bool) -> Image.Image:
    """Return those outlines (RGBA) of a logo that have one of the *tones*."""
    mask = parts.outline if soft else opaque(parts.outline)
    if "light" not in tones:
        mask = ImageChops.subtract(mask, parts.near_dark)
    if "dark" not in tones:
        mask = ImageChops.darker(mask, parts.near_dark)
    level = parts.near_dark  # white beside dark parts, and black elsewhere
    return Image.merge("RGBA", (level, level, level, mask))


class LogoVisibility:
    """How well the *edge* of a logo shows on *crops*, the parts of a picture under its copies."""

    def __init__(self, edge: LogoEdge, crops: Sequence[Image.Image]) -> None:
        pages = (on_background(crop, PAGE_COLOUR) for crop in crops)
        self._edge = edge
        self._behind = np.stack([_colours(page, edge.indices) for page in pages])

    def needed_outlines(self, opacity: float) -> tuple[OutlineTone, ...]:
        """Return the tones of the outlines without which the logo would vanish at *opacity*."""
        edge = self._edge
        vanished = (self._distances(opacity, self._behind) < VISIBLE_DISTANCE) & ~edge.has_border
        allowed = MAX_VANISHED_SHARE * vanished.size
        counts = {
            "light": (vanished & edge.is_dark).sum(),
            "dark": (vanished & ~edge.is_dark).sum(),
        }
        return tuple(tone for tone in OUTLINE_TONES if counts[tone] > allowed)

    def is_visible(self, opacity: float) -> bool:
        """Return whether most of the edge stands out, from the picture or else from an outline.

        A logo's own border counts as an outline.
        """
        outline_colours = np.where(self._edge.is_dark, 255, 0)[:, np.newaxis]
        outline = np.rint(opacity * outline_colours + (1 - opacity) * self._behind).astype(np.uint8)
        visible = self._distances(opacity, self._behind) >= VISIBLE_DISTANCE
        visible |= self._distances(opacity, outline) >= OUTLINE_DISTANCE
        return bool(visible.sum() > LEGIBLE_SHARE * visible.size)

    def _distances(self, opacity: float, beside: NDArray[np.uint8]) -> NDArray[np.float64]:
        """Return how far each pixel of the edge is from the colour *beside* it, for each crop."""
        share = opacity * self._edge.alpha[:, np.newaxis]
        drawn = np.rint(share * self._edge.colours + (1 - share) * self._behind).astype(np.uint8)
        change = to_lab(drawn.reshape(-1, 3)) - to_lab(beside.reshape(-1, 3))
        lightness, a, b = np.moveaxis(change.reshape(drawn.shape), -1, 0)
        hue = self._edge.hue_weight * np.hypot(a, b)
        return np.asarray(np.hypot(lightness, hue))


def _shares(mask: Image.Image, indices: Ints) -> NDArray[np.float64]:
    """Return the values of *mask* (L) at *indices*, from 0 to 1."""
    levels = np.asarray(mask).take(indices, mode="clip")
    return np.asarray(levels / 255)


def _colours(picture: Image.Image, indices: Ints) -> NDArray[np.uint8]:
    return np.asarray(picture).reshape(-1, 3).take(indices, 0)
