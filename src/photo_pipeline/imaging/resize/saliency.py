"""Estimate saliency: where the subject of a picture is, without recognising it."""

from typing import Final

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageFilter

from photo_pipeline.domain.values.pictures.framing import SaliencyProfile
from photo_pipeline.imaging.modes import on_background
from photo_pipeline.imaging.scale import fit

SIDE: Final = 64
"""Pictures are reduced to this longest side, because subjects stand out by shape, not detail."""
BLUR_PX: Final = 0.7  # The blur radius that removes noise from the reduced picture.
ROUNDS: Final = 2
"""How often ``_barriers`` sweeps in all four directions. A third round changes almost nothing."""
COLOURFUL: Final = 0.4
"""Saturation (as in HSL) from which a part counts more, up to five times as much."""
DARK: Final = 0.05  # Colours are hardly seen below this lightness, and above LIGHT.
LIGHT: Final = 0.9
BASE_WEIGHT: Final = 0.25  # the weight of a dull pixel; colourfulness adds at most 1

type Map = NDArray[np.float64]
type Levels = NDArray[np.int16]


def saliency(image: Image.Image) -> Map:
    """Return how much each part of *image* (RGB or RGBA) stands out from its surroundings.

    The map has at most 64 x 64 values, whose sum is 1. It is the minimum barrier distance (Zhang et
    al., "Minimum barrier salient object detection at 80 FPS", ICCV 2015): the smallest colour range
    along a path to the edge of the picture. It is small for the background, large for objects.
    Colourful parts count more, and transparent ones not at all.
    """
    return _normalised(_scores(image))


def saliency_profile(image: Image.Image) -> SaliencyProfile:
    """Return the ``saliency`` of *image* by column and by row, which is all that a crop needs."""
    scores = _scores(image)
    strength = round(float(scores.mean()) / 255, 4)
    return profile_of(_normalised(scores), strength)


def profile_of(interest: Map, strength: float = 0) -> SaliencyProfile:
    columns = _encoded(interest.sum(axis=0))
    rows = _encoded(interest.sum(axis=1))
    return SaliencyProfile(columns=columns, rows=rows, strength=strength)


def shares_along(profile: SaliencyProfile, *, horizontal: bool) -> Map:
    """Return the share of the saliency in each column if *horizontal*, or else in each row."""
    encoded = profile.columns if horizontal else profile.rows
    levels = np.frombuffer(bytes.fromhex(encoded), np.uint8)
    return _normalised(levels.astype(np.float64))


def _encoded(sums: Map) -> str:
    """Return *sums* in hexadecimal, one byte each, scaled so that the largest is 255."""
    levels = np.round(255 * sums / (sums.max() or 1))
    return levels.astype(np.uint8).tobytes().hex()


def _normalised(scores: Map) -> Map:
    total = scores.sum()
    return scores / total if total > 0 else np.full(scores.shape, 1 / scores.size)


def _scores(image: Image.Image) -> Map:
    small = image.resize(fit(image.size, SIDE), Image.Resampling.BOX, reducing_gap=2.0)
    opacity = np.ones(small.size[::-1])
    if small.mode == "RGBA":
        opacity = np.asarray(small.getchannel("A"), np.float64) / 255
        small = on_background(small, _mean_colour(small, opacity))
    pixels = np.asarray(small.filter(ImageFilter.GaussianBlur(BLUR_PX)), np.int16)
    weights = (BASE_WEIGHT + _colourfulness(pixels)) * opacity
    scores: Map = _barriers(pixels).max(axis=2) * weights
    return scores


def _mean_colour(small: Image.Image, opacity: Map) -> tuple[int, ...]:
    pixels = np.asarray(small.convert("RGB"), np.float64).reshape(-1, 3)
    weights = opacity.reshape(-1)
    total = weights.sum()
    weighted_sum = (pixels * weights[:, None]).sum(axis=0)
    mean = weighted_sum / total if total else pixels.mean(axis=0)
    return tuple(int(value) for value in mean)


def _colourfulness(pixels: Levels) -> Map:
    """Return 0 for dull, very dark and very light pixels, and up to 1 for others."""
    high = pixels.max(axis=2) / 255
    low = pixels.min(axis=2) / 255
    max_chroma = np.maximum(1 - np.abs(high + low - 1), 1 / 255)
    saturation = (high - low) / max_chroma
    lightness = pixels.mean(axis=2) / 255
    visible = (lightness > DARK) & (lightness < LIGHT)
    colourfulness = np.clip((saturation - COLOURFUL) / (1 - COLOURFUL), 0, 1)
    return np.asarray(colourfulness * visible)


def _barriers(pixels: Levels) -> Levels:
    """Return the smallest range of levels along a path from each pixel to the edge.

    For each pixel and channel, the best path so far is propagated down and up, then, with the
    picture transposed, right and left.
    """
    # The axes are row, sign, column and channel. With the negated copy, np.maximum finds minima.
    levels = np.stack([pixels, -pixels], axis=1)
    bounds = levels.copy()  # the maximum and the negated minimum along each pixel's best path
    # Inner pixels have no path yet, so they get the widest range.
    bounds[1:-1, 0, 1:-1] = 255
    bounds[1:-1, 1, 1:-1] = 0
    ranges = bounds[:, 0] + bounds[:, 1]
    for _ in range(2 * ROUNDS):
        _propagate(bounds, ranges, levels)
        _propagate(bounds[::-1], ranges[::-1], levels[::-1])
        levels = np.ascontiguousarray(levels.swapaxes(0, 2))
        bounds = np.ascontiguousarray(bounds.swapaxes(0, 2))
        ranges = np.ascontiguousarray(ranges.swapaxes(0, 1))
    return np.asarray(ranges)


def _propagate(bounds: Levels, ranges: Levels, levels: Levels) -> None:
    """Extend each row's paths into the next row, in place, where that gives a smaller range."""
    previous = bounds[0]
    for row_bounds, row_ranges, row_levels in zip(bounds[1:], ranges[1:], levels[1:], strict=True):
        extended = np.maximum(previous, row_levels)
        extended_ranges = extended[0] + extended[1]
        np.copyto(row_bounds, extended, where=extended_ranges < row_ranges)
        np.minimum(row_ranges, extended_ranges, out=row_ranges)
        previous = row_bounds
