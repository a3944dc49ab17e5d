"""Compute the fingerprint of a picture, by which the blocklist recognizes changed copies.

A fingerprint has sums of the edges in each tile of a grid, the perceptual hashes of variants such
as the mirror image, and the hashes of small square crops.

The crops lie around light and dark spots, found as in Lowe, "Distinctive image features from
scale-invariant keypoints" (2004). A cropped or framed copy has the same spots, so it yields the
same crops. OpenCV could find them too, but is larger than all other image libraries together.

Blocklists store fingerprints, so an optimization must not change any result.
"""

import hashlib
import math
from functools import cache, lru_cache
from typing import Final, NamedTuple

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray
from PIL import Image, ImageOps

from photo_pipeline.domain.values.pictures.fingerprint import (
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

# Each aspect ratio needs 2 * BLUR_LEVELS blur matrices. Their cache takes at most 14 MB.
MAX_CACHED_BLURS: Final = 96
MAX_CACHED_SIDE: Final = 192  # enough for an aspect ratio of 9:4

type _Pixels = NDArray[np.float32]
_Numbers = NDArray[np.float64]


class _Spot(NamedTuple):
    strength: float
    x: float
    y: float
    radius: float


class _CropAxis(NamedTuple):
    """The rows or the columns of a crop, and their weights for each frequency."""

    indices: NDArray[np.intp]
    weights: _Numbers


def fingerprint(luma: Image.Image) -> Fingerprint:
    content = _without_borders(luma)
    variants = [ImageOps.mirror(luma), content]
    if content.size != luma.size:
        variants.append(ImageOps.mirror(content))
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
    sums = _by_tile(edges).swapaxes(1, 2) @ _signs(side) * DETAIL_GAIN
    signed_bytes = np.rint(sums).clip(-127, 127).astype(int)
    return tuple(signed_bytes.ravel().tolist())


def _by_tile(picture: _Pixels | _Numbers) -> _Numbers:
    """Rearrange a square picture to the axes tile, pixel in the tile, and channel."""
    # The axes are tile row, row in the tile, tile column, column in the tile, and channel.
    grid = picture.reshape(TILES, TILE_SIDE, TILES, TILE_SIDE, -1)
    tiles = grid.swapaxes(1, 2).reshape(TILES**2, TILE_SIDE**2, -1)
    return tiles.astype(np.float64)


@cache
def _signs(side: int) -> _Numbers:
    """Return a fixed pseudo-random 1 or -1 for each tile, pixel and sum of a square picture."""
    # Take the signs from a hash, because NumPy's random numbers may change between its releases.
    noise = hashlib.shake_128(b"detail").digest(SUMS_PER_TILE * side * side)
    is_odd = np.frombuffer(noise, np.uint8) % 2
    signs = np.where(is_odd, 1.0, -1.0)
    return _by_tile(signs.reshape(side, side, SUMS_PER_TILE))


def _without_borders(luma: Image.Image) -> Image.Image:
    """Return the largest part between flat rows and columns, such as the photo in a screenshot."""
    pixels = np.asarray(luma, np.int16)
    # Each row and each column is judged by every fourth pixel.
    top, bottom = _content_span(pixels[:, ::4])
    left, right = _content_span(pixels[top:bottom:4].T)
    return luma.crop((left, top, right, bottom))


def _content_span(rows: NDArray[np.int16]) -> tuple[int, int]:
    """Return start and end of the longest run of rows that are not flat; all rows if too short."""
    has_content = _flat_shares(rows) < MIN_BORDER_SHARE
    changes = np.flatnonzero(np.diff(has_content, prepend=False, append=False))
    spans = changes.reshape(-1, 2)  # the start and end of each run of rows with content
    start, end = max(spans.tolist(), key=lambda span: span[1] - span[0], default=(0, 0))
    if end - start > MIN_CONTENT * len(rows):
        return start, end
    return 0, len(rows)


def _flat_shares(rows: NDArray[np.int16]) -> _Numbers:
    """Return the share of each row's pixels that are close to the row's median."""
    # NumPy sorts 32-bit integers with SIMD, which is faster than `np.median`.
    ordered = np.sort(rows.astype(np.int32, order="C"))
    length = rows.shape[1]
    twice_median = ordered[:, (length - 1) // 2] + ordered[:, length // 2]
    twice_deviation = np.abs(2 * ordered - twice_median[:, None])
    shares: _Numbers = (twice_deviation <= 2 * MAX_BORDER_NOISE).mean(axis=1)
    return shares


def _hashed_crops(luma: Image.Image) -> tuple[HashedCrop, ...]:
    scale = min(math.sqrt(WORK_PIXELS / math.prod(luma.size)), MAX_WORK_SIDE / max(luma.size))
    pixels = _resized(luma, math.ceil(luma.width * scale), math.ceil(luma.height * scale))
    strongest = sorted(_find_spots(pixels), reverse=True)[:MAX_CROPS]
    if not strongest:
        return ()
    _, x, y, radii = np.array(strongest).T
    crops = zip(strongest, _crop_axes(y, radii), _crop_axes(x, radii), strict=True)
    return tuple(_hash_crop(pixels, spot, rows, columns) for spot, rows, columns in crops)


def _find_spots(pixels: _Pixels) -> list[_Spot]:
    """Return the peaks of the differences between increasingly blurred copies."""
    height, width = pixels.shape
    blurred = [_blurred(pixels, MIN_BLUR * BLUR_STEP**level) for level in range(BLUR_LEVELS)]
    contrast = np.abs(np.diff(blurred, axis=0))
    highest = _neighbourhood_maxima(contrast)
    is_peak = (contrast[1:-1, 1:-1, 1:-1] == highest) & (highest > MIN_SPOT_CONTRAST)
    if not is_peak.any():  # the picture may even be narrower than a neighbourhood
        return []
    peaks = np.unravel_index(np.flatnonzero(is_peak), is_peak.shape)  # faster than `np.nonzero`
    neighbourhoods = sliding_window_view(contrast, (3, 3, 3))[peaks]
    # From here on, the last axis of each array has one value for each peak.
    around = np.moveaxis(neighbourhoods, 0, -1)
    same_level = around[1]
    # `is_peak` lacks the outermost values of `contrast`, so add 1 to its indices.
    level, row, column = np.array(peaks) + 1
    x = column + _peak_offsets(same_level[1, :])
    y = row + _peak_offsets(same_level[:, 1])
    exact_level = level + _peak_offsets(around[:, 1, 1])
    radius = CROP_RADIUS * MIN_BLUR * BLUR_STEP**exact_level
    margin = np.minimum.reduce([x, y, width - 1 - x, height - 1 - y])
    is_usable = ~_is_edge(same_level) & (margin >= MIN_MARGIN * radius)
    # Prefer large spots, which compression and watermarks change least.
    strength = same_level[1, 1] * radius
    spots = np.column_stack([strength, x, y, radius])
    return [_Spot(*spot) for spot in spots[is_usable].tolist()]


def _neighbourhood_maxima(values: _Pixels) -> _Pixels:
    """Return the highest of the 3 x 3 x 3 values around each value, except the outermost ones."""
    # Take the maximum of three neighbours along one axis after the other.
    levels = np.maximum(np.maximum(values[:-2], values[1:-1]), values[2:])
    rows = np.maximum(np.maximum(levels[:, :-2], levels[:, 1:-1]), levels[:, 2:])
    columns: _Pixels = np.maximum(np.maximum(rows[..., :-2], rows[..., 1:-1]), rows[..., 2:])
    return columns


def _is_edge(around: _Pixels) -> NDArray[np.bool_]:
    """Return whether each peak, given by 3 x 3 values, is much more curved in one direction."""
    # The second derivatives form the Hessian matrix, which Lowe tests in section 4.1.
    across = around[1, 0] - 2 * around[1, 1] + around[1, 2]
    down = around[0, 1] - 2 * around[1, 1] + around[2, 1]
    diagonal = (around[0, 0] + around[2, 2] - around[0, 2] - around[2, 0]) / 4
    determinant = across * down - diagonal**2
    trace = across + down
    return np.asarray(trace**2 * MAX_ELONGATION >= (MAX_ELONGATION + 1) ** 2 * determinant)


def _peak_offsets(values: _Pixels) -> _Numbers:
    """Return how far the top of each parabola through three *values* is from the middle one."""
    before, middle, after = values.astype(np.float64)
    curvature = before - 2 * middle + after
    offsets: _Numbers = np.zeros_like(curvature)
    np.divide(before - after, 2 * curvature, out=offsets, where=curvature != 0)
    return offsets


def _hash_crop(pixels: _Pixels, spot: _Spot, rows: _CropAxis, columns: _CropAxis) -> HashedCrop:
    """Hash the square around *spot*: the bits are the signs of its 8 x 8 lowest frequencies."""
    strip = pixels.take(rows.indices, axis=0, mode="clip")
    crop = strip.take(columns.indices, axis=1, mode="clip")
    mean = crop.sum() / crop.size  # faster than `crop.mean()` for so few pixels
    frequencies = rows.weights @ (crop - mean) @ columns.weights.T
    x, y, radius = (round(value * SUBPIXELS) for value in (spot.x, spot.y, spot.radius))
    bits = int.from_bytes(np.packbits(frequencies > 0).tobytes())
    return HashedCrop(x, y, radius, bits)


def _crop_axes(centres: _Numbers, radii: _Numbers) -> list[_CropAxis]:
    """Return one axis of each crop."""
    first_indices = np.floor(centres - radii).astype(np.intp)
    last_indices = np.ceil(centres + radii).astype(np.intp)
    lengths = last_indices - first_indices + 1
    # Put all crops one after the other, because a call of NumPy costs more than a crop's numbers.
    ends = lengths.cumsum()
    starts = ends - lengths
    indices = np.arange(ends[-1]) + np.repeat(first_indices - starts, lengths)
    offsets = indices - np.repeat(centres, lengths)
    radius = np.repeat(radii, lengths)
    coverage = (radius + 0.5 - np.abs(offsets)).clip(0, 1)  # below 1 for pixels on the crop's edge
    angles = (offsets + radius) * np.pi / (2 * radius)  # from 0 to pi across the crop
    cosines = np.cos(np.outer(np.arange(LOW), angles))  # one row for each frequency
    weights = cosines * coverage
    return [
        _CropAxis(indices[crop], weights[:, crop]) for crop in map(slice, starts, ends, strict=True)
    ]


def _resized(luma: Image.Image, width: int, height: int) -> _Pixels:
    return np.asarray(luma.resize((width, height), Image.Resampling.LANCZOS), np.float32)


def _blurred(pixels: _Pixels, sigma: float) -> _Pixels:
    """Apply a Gaussian blur. Pillow's blur rounds to bytes, which is too coarse to find peaks."""
    height, width = pixels.shape
    gaussian = _cached_gaussian if max(width, height) <= MAX_CACHED_SIDE else _gaussian
    blurred_vertically = gaussian(height, sigma) @ pixels
    return np.asarray(blurred_vertically @ gaussian(width, sigma).T, np.float32)


def _gaussian(length: int, sigma: float) -> _Pixels:
    """Return the matrix that blurs a line of *length* pixels; row n has the weights for pixel n."""
    positions = np.arange(length, dtype=np.float32) / sigma
    distances = positions[:, None] - positions  # between all pairs of pixels, in sigmas
    exponents = distances**2 / 2
    weights: _Pixels = np.exp(-exponents.clip(max=20))  # subnormal numbers would be very slow
    weights /= weights.sum(axis=1, keepdims=True)
    return weights


_cached_gaussian: Final = lru_cache(MAX_CACHED_BLURS)(_gaussian)
