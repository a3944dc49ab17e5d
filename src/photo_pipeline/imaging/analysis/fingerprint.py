"""Compute the fingerprint of a picture, by which the blocklist recognizes changed copies.

A fingerprint has sums of the edges in each tile of a grid, the perceptual hashes of variants such
as the mirror image, and the hashes of small square crops.

The crops lie around light and dark spots, found as in Lowe, "Distinctive image features from
scale-invariant keypoints" (2004). A cropped or framed copy has the same spots, so it yields the
same crops. OpenCV could find them too, but is larger than all other image libraries together.
"""

import hashlib
import math
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageOps

from photo_pipeline.domain.removal.fingerprint import (
    MAX_CROPS,
    SUMS_PER_TILE,
    TILES,
    Fingerprint,
    HashedCrop,
)
from photo_pipeline.imaging.analysis.perceptual_hash import LOW, phash

TILE_SIDE: Final = 12  # pixels
FINE_BLUR: Final = 0.7
COARSE_BLUR: Final = 2  # the difference between the two blurs leaves the edges
DETAIL_GAIN: Final = 12  # makes the sums of most tiles fit into a byte

MAX_BORDER_NOISE: Final = 3  # grey levels
MIN_BORDER_SHARE: Final = 0.9  # a row is a border if this share of its pixels has one grey level
MIN_CONTENT: Final = 0.2  # borders are removed only if more than this share of a side remains

WORK_PIXELS: Final = 128 * 128
MAX_WORK_SIDE: Final = 512
MIN_BLUR: Final = 1.2  # the standard deviation of the first Gaussian, in pixels
BLUR_STEP: Final = 2 ** (1 / 3)
BLUR_LEVELS: Final = 11
MIN_SPOT_CONTRAST: Final = 0.5  # grey levels
MAX_ELONGATION: Final = 10  # a longer spot is an edge, along which its position is uncertain
CROP_RADIUS: Final = 7  # in multiples of the spot's blur
MIN_MARGIN: Final = 0.6  # a crop's centre must be this share of its radius inside the picture
SUBPIXELS: Final = 16  # positions are stored as integers

_Pixels = NDArray[np.float32]


class _Spot(NamedTuple):
    strength: float
    x: float
    y: float
    radius: float


def fingerprint(luma: Image.Image) -> Fingerprint:
    content = _without_borders(luma)
    variants = (ImageOps.mirror(luma), content, ImageOps.mirror(content))
    hashes = tuple(dict.fromkeys(map(phash, variants)))
    return Fingerprint(detail(luma), hashes, _hashed_crops(content))


def detail(luma: Image.Image) -> tuple[int, ...]:
    """Return a few sums of each tile's edges, with pseudo-random signs.

    Nearly any change of a tile changes its sums, but they are too few to reconstruct the tile.
    """
    side = TILES * TILE_SIDE
    pixels = _resized(luma, side, side)
    blur_difference = _blurred(pixels, FINE_BLUR) - _blurred(pixels, COARSE_BLUR)
    edges = blur_difference / (pixels.std() + 1)  # independent of the picture's contrast
    signed_edges = edges[..., None] * _signs(side)
    # The axes are tile row, pixel row in the tile, tile column, pixel column in the tile, and sum.
    tiles = signed_edges.reshape(TILES, TILE_SIDE, TILES, TILE_SIDE, SUMS_PER_TILE)
    sums = tiles.sum(axis=(1, 3)) * DETAIL_GAIN
    signed_bytes = np.rint(sums).clip(-127, 127).astype(int)
    return tuple(signed_bytes.ravel().tolist())


def _signs(side: int) -> NDArray[np.int64]:
    """Return a fixed pseudo-random 1 or -1 for each row, column and sum of a square picture."""
    # Take the signs from a hash, because NumPy's random numbers may change between its releases.
    noise = hashlib.shake_128(b"detail").digest(SUMS_PER_TILE * side * side)
    is_odd = np.frombuffer(noise, np.uint8) % 2
    signs = np.where(is_odd, 1, -1)
    return signs.reshape(side, side, SUMS_PER_TILE)


def _without_borders(luma: Image.Image) -> Image.Image:
    """Return the largest part between flat rows and columns, such as the photo in a screenshot."""
    pixels = np.asarray(luma, np.int16)
    # Each row and each column is judged by every fourth pixel.
    top, bottom = _content_span(pixels[:, ::4])
    left, right = _content_span(pixels[top:bottom:4].T)
    return luma.crop((left, top, right, bottom))


def _content_span(rows: NDArray[np.int16]) -> tuple[int, int]:
    """Return start and end of the longest run of rows that are not flat; all rows if too short."""
    deviation = np.abs(rows - np.median(rows, axis=1, keepdims=True))
    has_content = (deviation <= MAX_BORDER_NOISE).mean(axis=1) < MIN_BORDER_SHARE
    changes = np.flatnonzero(np.diff(has_content, prepend=False, append=False))
    spans = changes.reshape(-1, 2)  # the start and end of each run of rows with content
    start, end = max(spans.tolist(), key=lambda span: span[1] - span[0], default=(0, 0))
    if end - start > MIN_CONTENT * len(rows):
        return start, end
    return 0, len(rows)


def _hashed_crops(luma: Image.Image) -> tuple[HashedCrop, ...]:
    scale = min(math.sqrt(WORK_PIXELS / math.prod(luma.size)), MAX_WORK_SIDE / max(luma.size))
    pixels = _resized(luma, math.ceil(luma.width * scale), math.ceil(luma.height * scale))
    strongest = sorted(_find_spots(pixels), reverse=True)[:MAX_CROPS]
    return tuple(_hash_crop(pixels, spot) for spot in strongest)


def _find_spots(pixels: _Pixels) -> list[_Spot]:
    """Return the peaks of the differences between increasingly blurred copies."""
    height, width = pixels.shape
    blurred = [_blurred(pixels, MIN_BLUR * BLUR_STEP**level) for level in range(BLUR_LEVELS)]
    contrast = np.abs(np.diff(blurred, axis=0))
    highest = _neighbourhood_maxima(contrast)
    is_peak = (contrast[1:-1, 1:-1, 1:-1] == highest) & (highest > MIN_SPOT_CONTRAST)
    spots = []
    # `is_peak` lacks the outermost values of `contrast`, so add 1 to its indices.
    for level, row, column in (np.argwhere(is_peak) + 1).tolist():
        around = contrast[level - 1 : level + 2, row - 1 : row + 2, column - 1 : column + 2]
        same_level = around[1]
        if _is_edge(same_level):
            continue
        x = column + _peak_offset(same_level[1, :])
        y = row + _peak_offset(same_level[:, 1])
        exact_level = level + _peak_offset(around[:, 1, 1])
        radius = CROP_RADIUS * MIN_BLUR * BLUR_STEP**exact_level
        if min(x, y, width - 1 - x, height - 1 - y) >= MIN_MARGIN * radius:
            # Prefer large spots, which compression and watermarks change least.
            strength = float(contrast[level, row, column]) * radius
            spots.append(_Spot(strength, x, y, radius))
    return spots


def _neighbourhood_maxima(values: _Pixels) -> _Pixels:
    """Return the highest of the 3 x 3 x 3 values around each value, except the outermost ones."""
    # Take the maximum of three neighbours along one axis after the other.
    levels = np.maximum.reduce([values[:-2], values[1:-1], values[2:]])
    rows = np.maximum.reduce([levels[:, :-2], levels[:, 1:-1], levels[:, 2:]])
    columns: _Pixels = np.maximum.reduce([rows[..., :-2], rows[..., 1:-1], rows[..., 2:]])
    return columns


def _is_edge(around: _Pixels) -> bool:
    """Return whether the peak in these 3 x 3 values is much more curved in one direction."""
    # The second derivatives form the Hessian matrix, which Lowe tests in section 4.1.
    across = around[1, 0] - 2 * around[1, 1] + around[1, 2]
    down = around[0, 1] - 2 * around[1, 1] + around[2, 1]
    diagonal = (around[0, 0] + around[2, 2] - around[0, 2] - around[2, 0]) / 4
    determinant = across * down - diagonal**2
    trace = across + down
    return bool(trace**2 * MAX_ELONGATION >= (MAX_ELONGATION + 1) ** 2 * determinant)


def _peak_offset(values: _Pixels) -> float:
    """Return how far the top of a parabola through three *values* is from the middle one."""
    before, middle, after = map(float, values)
    curvature = before - 2 * middle + after
    return (before - after) / (2 * curvature) if curvature else 0


def _hash_crop(pixels: _Pixels, spot: _Spot) -> HashedCrop:
    """Hash the square around *spot*: the bits are the signs of its 8 x 8 lowest frequencies."""
    rows, vertical = _cosines(spot.y, spot.radius)
    columns, horizontal = _cosines(spot.x, spot.radius)
    crop = pixels.take(rows, axis=0, mode="clip").take(columns, axis=1, mode="clip")
    frequencies = vertical @ (crop - crop.mean()) @ horizontal.T
    x, y, radius = (round(value * SUBPIXELS) for value in (spot.x, spot.y, spot.radius))
    bits = int.from_bytes(np.packbits(frequencies > 0).tobytes())
    return HashedCrop(x, y, radius, bits)


def _cosines(centre: float, radius: float) -> tuple[NDArray[np.intp], NDArray[np.float64]]:
    """Return the pixels of a crop along one axis, and their weights for each frequency."""
    pixels = np.arange(math.floor(centre - radius), math.ceil(centre + radius) + 1)
    offsets = pixels - centre
    coverage = (radius + 0.5 - np.abs(offsets)).clip(0, 1)  # below 1 for pixels on the crop's edge
    angles = (offsets + radius) * np.pi / (2 * radius)  # from 0 to pi across the crop
    cosines = np.cos(np.outer(np.arange(LOW), angles))  # one row for each frequency
    return pixels, cosines * coverage


def _resized(luma: Image.Image, width: int, height: int) -> _Pixels:
    return np.asarray(luma.resize((width, height), Image.Resampling.LANCZOS), np.float32)


def _blurred(pixels: _Pixels, sigma: float) -> _Pixels:
    """Apply a Gaussian blur. Pillow's blur rounds to bytes, which is too coarse to find peaks."""
    height, width = pixels.shape
    blurred_vertically = _gaussian(height, sigma) @ pixels
    return np.asarray(blurred_vertically @ _gaussian(width, sigma).T, np.float32)


def _gaussian(length: int, sigma: float) -> _Pixels:
    """Return the matrix that blurs a line of *length* pixels; row n has the weights for pixel n."""
    positions = np.arange(length, dtype=np.float32) / sigma
    distances = positions[:, None] - positions  # between all pairs of pixels, in sigmas
    exponents = distances**2 / 2
    weights: _Pixels = np.exp(-exponents.clip(max=20))  # subnormal numbers would be very slow
    weights /= weights.sum(axis=1, keepdims=True)
    return weights
