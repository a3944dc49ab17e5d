"""Estimate saliency: where the subject of a picture is, without recognising it."""

from typing import Final

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageFilter

from photo_pipeline.imaging.modes import on_background
from photo_pipeline.imaging.scale import fit

SIDE: Final = 64
"""Longest side in pixels to measure at, because subjects stand out by shape, not by detail."""
BLUR_PX: Final = 0.7  # at that size, because single pixels are noise
ROUNDS: Final = 2
"""One round misses paths that turn back, a third one changes almost nothing."""
COLOURFUL: Final = 0.4
"""Saturation (as in HSL) from which a part counts more, up to five times as much."""
DARK, LIGHT = 0.05, 0.9
"""Lightness outside of which colours are hardly seen."""
PLAIN: Final = 0.25

Map = NDArray[np.float64]
Levels = NDArray[np.int16]


def saliency(image: Image.Image) -> Map:
    """Return how much each part of *image* (RGB or RGBA) stands out from its surroundings.

    The map has at most 64 x 64 values, whose sum is 1. It is the minimum barrier distance (Zhang et
    al., "Minimum barrier salient object detection at 80 FPS", ICCV 2015): the smallest colour range
    along a path to the edge of the picture. It is small for the background, large for objects.
    Colourful parts count more, and transparent ones not at all.
    """
    small = image.resize(fit(image.size, SIDE), Image.Resampling.BOX, reducing_gap=2.0)
    shown = np.ones(small.size[::-1])
    if small.mode == "RGBA":
        shown = np.asarray(small.getchannel("A"), np.float64) / 255
        small = on_background(small, _mean_colour(small, shown))
    pixels = np.asarray(small.filter(ImageFilter.GaussianBlur(BLUR_PX)), np.int16)
    found = _barriers(pixels).max(axis=2) * (PLAIN + _colourfulness(pixels)) * shown
    total = found.sum()
    return found / total if total > 0 else np.full(found.shape, 1 / found.size)


def _mean_colour(small: Image.Image, shown: Map) -> tuple[int, ...]:
    pixels = np.asarray(small.convert("RGB"), np.float64).reshape(-1, 3)
    weights = shown.reshape(-1)
    total = weights.sum()
    mean = (pixels * weights[:, None]).sum(axis=0) / total if total else pixels.mean(axis=0)
    return tuple(int(value) for value in mean)


def _colourfulness(pixels: Levels) -> Map:
    """Return 0 for dull, very dark and very light pixels, and up to 1 for others."""
    high, low = pixels.max(axis=2) / 255, pixels.min(axis=2) / 255
    saturation = (high - low) / np.maximum(1 - np.abs(high + low - 1), 1 / 255)
    lightness = pixels.mean(axis=2) / 255
    visible = (lightness > DARK) & (lightness < LIGHT)
    return np.asarray(np.clip((saturation - COLOURFUL) / (1 - COLOURFUL), 0, 1) * visible)


def _barriers(pixels: Levels) -> Levels:
    """Return the smallest range of levels along a path from each pixel to the edge.

    For each pixel and channel, the best path so far is propagated down and up, then, with the
    picture transposed, right and left.
    """
    levels = np.stack([pixels, -pixels], axis=1)  # so that the lowest one is a maximum too
    paths = levels.copy()
    paths[1:-1, 0, 1:-1], paths[1:-1, 1, 1:-1] = 255, 0  # none yet, except at the edge
    found = paths[:, 0] + paths[:, 1]
    for _ in range(2 * ROUNDS):
        _propagate(paths, found, levels)
        _propagate(paths[::-1], found[::-1], levels[::-1])
        levels, paths = (np.ascontiguousarray(each.swapaxes(0, 2)) for each in (levels, paths))
        found = np.ascontiguousarray(found.swapaxes(0, 1))
    return found


def _propagate(paths: Levels, found: Levels, levels: Levels) -> None:
    """Extend the paths of each row to the next one, in place, where that is better."""
    path = paths[0]
    for own, best, level in zip(paths[1:], found[1:], levels[1:], strict=True):
        longer = np.maximum(path, level)
        difference = longer[0] + longer[1]
        np.copyto(own, longer, where=difference < best)
        np.minimum(best, difference, out=best)
        path = own
