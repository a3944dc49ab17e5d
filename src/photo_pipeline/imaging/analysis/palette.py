"""Find the dominant colours of a picture, and name them."""

from math import dist
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from photo_pipeline.domain.values.search.terms import NAMED
from photo_pipeline.imaging.cielab import Lab, Levels, from_lab, to_lab
from photo_pipeline.imaging.scale import fit

COLOUR_SIDE: Final = 64  # Sample at most 64 x 64 pixels, which gives shares to within 1 %.
SETTLED: Final = 8  # k-means stops when at most this many pixels change their cluster.
SAME_COLOUR: Final = 10.0
"""Distance in CIELAB below which two colours count as one: about the difference that JPEG and grain
make on a flat background."""

_NAMES: Final = tuple(name for name, samples in NAMED for _ in samples.split())
_CODES: Final = [code.removeprefix("#") for _, samples in NAMED for code in samples.split()]
_SAMPLES: Final = to_lab(np.array([list(bytes.fromhex(code)) for code in _CODES], np.uint8))
"""Sample colours in CIELAB, one per row. _NAMES has the name of each row."""


class Colour(NamedTuple):
    """A colour of a picture: ``#rrggbb``, its share of the pixels, and its name."""

    code: str
    share: float
    name: str


def dominant_colours(image: Image.Image, visible: Image.Image | None, count: int) -> list[Colour]:
    """Return at most *count* colours of an RGB picture, the most frequent first.

    Counts only pixels in the mask *visible* (0 or 255, same size), if given. Shares add up to 1.
    """
    pixels = to_lab(_pixels(image, visible))
    clusters = _merge_similar(_clusters(pixels, count))
    means = np.array([cluster.mean(0) for cluster in clusters])
    codes = [f"#{bytes(levels).hex()}" for levels in from_lab(means)]
    shares = [len(cluster) / len(pixels) for cluster in clusters]
    return list(map(Colour, codes, shares, colour_names(means), strict=True))


def _merge_similar(clusters: list[Lab]) -> list[Lab]:
    """Merge each cluster into the first larger one of nearly the same colour; sort by size."""
    merged: list[Lab] = []
    for cluster in sorted(clusters, key=len, reverse=True):
        for index, larger in enumerate(merged):
            if dist(cluster.mean(0), larger.mean(0)) < SAME_COLOUR:
                merged[index] = np.concatenate([larger, cluster])
                break
        else:
            merged.append(cluster)
    return sorted(merged, key=len, reverse=True)


def colour_names(lab: NDArray[np.float64]) -> list[str]:
    distances = ((lab[:, None] - _SAMPLES[None]) ** 2).sum(2)
    return [_NAMES[i] for i in distances.argmin(1)]


def _pixels(image: Image.Image, visible: Image.Image | None) -> Levels:
    """Return the visible pixels as rows of RGB, or all pixels if none is visible."""
    size = fit(image.size, COLOUR_SIDE)
    # Any filter but NEAREST would blend neighbouring colours, including those outside the mask.
    pixels = np.asarray(image.resize(size, Image.Resampling.NEAREST)).reshape(-1, 3)
    if visible is None:
        return pixels
    mask = np.asarray(visible.resize(size, Image.Resampling.NEAREST)).ravel() > 0
    return pixels[mask] if mask.any() else pixels


def _clusters(pixels: Lab, count: int) -> list[Lab]:
    """Split *pixels* into at most *count* clusters: median cut, then k-means, both by Pillow.

    Pillow clusters only RGB pictures, so it gets one whose channels are L, a + 128 and b + 128.
    """
    channels = np.rint(pixels + np.array([0, 128, 128])).astype(np.uint8)
    row = Image.frombytes("RGB", (len(pixels), 1), channels.tobytes())
    labels = np.asarray(row.quantize(count, Image.Quantize.MEDIANCUT, kmeans=SETTLED)).ravel()
    return [pixels[labels == label] for label in np.unique(labels)]
