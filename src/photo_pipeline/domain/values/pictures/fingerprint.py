"""Encode and compare picture fingerprints, by which the blocklist recognizes a changed copy.

``imaging/analysis/fingerprint.py`` computes them. Blocklist entries outlive their pictures, so
neither the computation nor the format may change without a new VERSION.

A fingerprint describes a picture in two ways. For each *tile* of a grid, it has a few weighted sums
of the pixels, which confirm that a picture is a copy. It also has the hashes of square *crops*,
which reveal that two pictures have a part in common.
"""

import math
import struct
from base64 import b64decode, b64encode
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from statistics import median
from typing import Final, NamedTuple, Self

VERSION: Final = 1
TILES: Final = 8  # along each side of the picture
SUMS_PER_TILE: Final = 4
MAX_VARIANTS: Final = 3
MAX_CROPS: Final = 64

# A tile's sums form a vector, and the tile's *size* is the length of that vector. In a copy, each
# tile's vector differs by at most the total of these three tolerances.
BASE_TOLERANCE: Final = 4
SIZE_TOLERANCE: Final = 0.05  # times the size of the tile
NOISE_TOLERANCE: Final = 4  # times the noise, which is the median difference of the tiles
MAX_NOISE: Final = 5
MAX_RELATIVE_NOISE: Final = 0.25  # larger differences come from other content, such as fine print
MAX_FLAT_SIZE: Final = 5  # tiles up to this size are flat, and do not show the noise

MAX_CROP_BITS: Final = 12  # two hashes of the same crop differ in at most this many of 64 bits
MAX_SHIFT: Final = 0.3  # a crop may miss its expected position by this share of its radius
MAX_SCALE_ERROR: Final = 0.2
MIN_SHARED_CROPS: Final = 5
MIN_SHARED_AREA: Final = 0.3
"""Shared crops must span this much of one picture, so that a shared logo is no match."""

KEY_SHIFTS: Final = (0, 19, 38)
KEY_BITS: Final = 26
"""A crop is indexed under three parts of its hash. A copy leaves some of the parts unchanged."""

# An encoded fingerprint is a header, then the variants, then the crops.
_HEADER: Final = struct.Struct(f">BB{TILES * TILES * SUMS_PER_TILE}b")
"""The version, the number of variants, and one signed byte for each sum of each tile."""
_VARIANT: Final = struct.Struct(">8s")  # a perceptual hash
_CROP: Final = struct.Struct(">HHHQ")  # x, y, radius and hash
_ODD_COLUMNS: Final = 0x5555_5555_5555_5555
"""The bits of a crop's hash that flip if the crop is mirrored: the odd horizontal frequencies."""
_ODD_ROWS: Final = 0x00FF_00FF_00FF_00FF  # these flip if top and bottom are swapped


def _mirrored(bits: int) -> int:
    """Return the signs of a mirrored picture's 8 x 8 frequencies, given those of the picture."""
    return bits ^ _ODD_COLUMNS


def _transposed(bits: int) -> int:
    """Return the hash of a picture with x and y swapped, which swaps its 8 x 8 frequencies too."""
    rows = f"{bits:064b}"
    return int("".join(rows[column::8] for column in range(8)), 2)


def turned_hashes(own_hash: str, mirrored_hash: str) -> list[str]:
    """Return the perceptual hashes of a picture in its three other quarter turns."""
    own, mirrored = int(own_hash, 16), int(mirrored_hash, 16)
    turned_left = _transposed(mirrored)
    turned_right = _transposed(_upside_down(own, mirrored))
    turned_twice = _upside_down(mirrored, own)
    return [f"{bits:016x}" for bits in (turned_left, turned_right, turned_twice)]


def _upside_down(own: int, mirrored: int) -> int:
    """Estimate the perceptual hash of a picture whose top and bottom are swapped.

    Such a hash compares frequencies with their median and not with 0, so flipping its bits is wrong
    for a few small frequencies. They are among the bits in which the two estimates disagree.
    """
    first = own ^ _ODD_ROWS
    second = _mirrored(mirrored) ^ _ODD_ROWS
    estimates = (first, second, first & second, first | second)
    return min(estimates, key=lambda bits: abs(bits.bit_count() - 32))  # a true hash has 32 ones


class HashedCrop(NamedTuple):
    """A square part of a picture: its centre, half of its side, and its hash."""

    x: int
    y: int
    radius: int
    hash: int

    def mirrored(self) -> HashedCrop:
        return HashedCrop(-self.x, self.y, self.radius, _mirrored(self.hash))

    def transposed(self) -> HashedCrop:
        return HashedCrop(self.y, self.x, self.radius, _transposed(self.hash))


type _Pair = tuple[HashedCrop, HashedCrop]


class _Orientation(NamedTuple):
    """The crops of a picture that is turned or mirrored, and their keys."""

    crops: Sequence[HashedCrop]
    keys: set[int]


@dataclass(frozen=True)
class Fingerprint:
    """The hashes of a picture, in addition to its perceptual hash."""

    detail: tuple[int, ...]
    """Weighted sums of each tile. They distinguish a copy from a picture with the same layout."""
    variants: tuple[str, ...] = ()
    """The perceptual hashes of the picture when mirrored (first), and without its borders."""
    crops: tuple[HashedCrop, ...] = ()

    def encode(self) -> str:
        header = _HEADER.pack(VERSION, len(self.variants), *self.detail)
        variants = bytes.fromhex("".join(self.variants))
        crops = b"".join(_CROP.pack(*crop) for crop in self.crops)
        return b64encode(header + variants + crops).decode()

    @classmethod
    def decode(cls, text: str | None) -> Self | None:
        """Decode *text*; return None if it is missing, damaged or of another version."""
        try:
            data = b64decode(text or "", validate=True)
            version, variant_count, *detail = _HEADER.unpack_from(data)
            crops_start = _HEADER.size + variant_count * _VARIANT.size
            variants = list(_VARIANT.iter_unpack(data[_HEADER.size : crops_start]))
            crops = tuple(map(HashedCrop._make, _CROP.iter_unpack(data[crops_start:])))
        except ValueError, struct.error:
            return None
        if version != VERSION or variant_count > MAX_VARIANTS or len(crops) > MAX_CROPS:
            return None
        if not all(crop.radius for crop in crops):
            return None
        return cls(tuple(detail), tuple(each.hex() for (each,) in variants), crops)

    @property
    def keys(self) -> set[int]:
        """The keys under which the crops are indexed."""
        return _keys(self.crops)

    @property
    def similar_keys(self) -> set[int]:
        """The keys to look up, which are those of all orientations."""
        return {key for orientation in self._orientations for key in orientation.keys}

    @cached_property
    def _orientations(self) -> list[_Orientation]:
        """The picture in its four quarter turns, each also mirrored."""
        orientations = []
        crops = list(self.crops)
        for _ in range(4):
            mirrored = [crop.mirrored() for crop in crops]
            orientations += [_Orientation(each, _keys(each)) for each in (crops, mirrored)]
            crops = [crop.transposed() for crop in mirrored]  # both steps make a quarter turn
        return orientations

    def has_same_detail(self, other: Fingerprint) -> bool:
        """Return whether every tile agrees.

        Compression changes all tiles a little, whereas different text in the same layout changes a
        few tiles a lot.
        """
        tiles = []
        for start in range(0, len(self.detail), SUMS_PER_TILE):
            ours = self.detail[start : start + SUMS_PER_TILE]
            theirs = other.detail[start : start + SUMS_PER_TILE]
            size = min(math.hypot(*ours), math.hypot(*theirs))
            tiles.append((size, math.dist(ours, theirs)))
        tolerance = BASE_TOLERANCE + NOISE_TOLERANCE * _noise(tiles)
        return all(difference <= tolerance + SIZE_TOLERANCE * size for size, difference in tiles)

    def overlaps(self, other: Fingerprint) -> bool:
        """Return whether much of one picture is also in the other, in any orientation."""
        their_keys = other.keys
        # Comparing crops is slow, so skip the orientations for which no index would find *other*.
        return any(
            _overlap(crops, other.crops) for crops, keys in self._orientations if keys & their_keys
        )


def _noise(tiles: Sequence[tuple[float, float]]) -> float:
    """Estimate the noise of compression from the size and the difference of each tile."""
    busy = [(size, difference) for size, difference in tiles if size > MAX_FLAT_SIZE]
    if not busy:
        return 0
    relative_noise = median(difference / size for size, difference in busy)
    if relative_noise > MAX_RELATIVE_NOISE:
        return 0
    noise = median(difference for _, difference in busy)
    return min(noise, MAX_NOISE)


def _keys(crops: Sequence[HashedCrop]) -> set[int]:
    keys = set()
    for part, shift in enumerate(KEY_SHIFTS):
        for crop in crops:
            bits = (crop.hash >> shift) % 2**KEY_BITS
            keys.add(part << KEY_BITS | bits)
    return keys


def _overlap(ours: Sequence[HashedCrop], theirs: Sequence[HashedCrop]) -> bool:
    """Return whether enough crops have similar hashes, and the same arrangement."""
    # This line takes most of a lookup's time, and would take twice as long with `_distance`.
    pairs = [(a, b) for a in ours for b in theirs if (a.hash ^ b.hash).bit_count() <= MAX_CROP_BITS]
    # In a regular pattern, every crop matches every other crop, so keep only the closest pairs.
    pairs = sorted(pairs, key=_distance)[:MAX_CROPS]
    # Each pair implies a scale and a shift between the pictures. Find the pairs that agree with it.
    for anchor in pairs:
        shared = dict(pair for pair in pairs if _is_aligned(pair, anchor))
        if len(shared) < MIN_SHARED_CROPS:
            continue
        our_share = _area([*shared]) / _area(ours)
        their_share = _area([*shared.values()]) / _area(theirs)
        if max(our_share, their_share) >= MIN_SHARED_AREA:
            return True
    return False


def _distance(pair: _Pair) -> int:
    ours, theirs = pair
    return (ours.hash ^ theirs.hash).bit_count()


def _is_aligned(pair: _Pair, anchor: _Pair) -> bool:
    """Return whether the scaling and shift between the crops of *anchor* also fit *pair*."""
    ours, theirs = pair
    our_anchor, their_anchor = anchor
    scale = their_anchor.radius / our_anchor.radius
    expected_radius = ours.radius * scale
    scale_error = abs(expected_radius / theirs.radius - 1)
    if scale_error > MAX_SCALE_ERROR:
        return False
    expected_x = their_anchor.x + (ours.x - our_anchor.x) * scale
    expected_y = their_anchor.y + (ours.y - our_anchor.y) * scale
    shift = math.dist((expected_x, expected_y), (theirs.x, theirs.y))
    return shift <= MAX_SHIFT * theirs.radius


def _area(crops: Sequence[HashedCrop]) -> int:
    """Return the area of the rectangle around the centres of *crops*."""
    width = max(crop.x for crop in crops) - min(crop.x for crop in crops)
    height = max(crop.y for crop in crops) - min(crop.y for crop in crops)
    return max(width * height, 1)
