"""Build ICC profiles for colour spaces that a file identifies by code points (ICC.1:2022)."""

import struct
from collections.abc import Iterator, Sequence
from operator import mul
from typing import Final

type Tags = dict[bytes, bytes]
Vector = tuple[float, float, float]

D65: Final = (0.3127, 0.3290)
SRGB: Final = 1
P3: Final = 12
SRGB_TRANSFER: Final = 13  # the H.273 code point of the sRGB curve
PRIMARIES: Final = {
    SRGB: (*D65, 0.640, 0.330, 0.300, 0.600, 0.150, 0.060),
    9: (*D65, 0.708, 0.292, 0.170, 0.797, 0.131, 0.046),  # Rec. 2020
    P3: (*D65, 0.680, 0.320, 0.265, 0.690, 0.150, 0.060),  # Display P3
}
"""The xy chromaticities of white, red, green and blue, by ITU-T H.273 code point."""
ADOBE_RGB: Final = (*D65, 0.640, 0.330, 0.210, 0.710, 0.150, 0.060)
ADOBE_RGB_GAMMA: Final = 563 / 256  # Adobe RGB (1998) Color Image Encoding, 4.3.1.2
GAMMAS: Final = {4: 2.2, 5: 2.8, 8: 1.0}
"""Gamma by H.273 code point. All other SDR values mean the sRGB curve."""
PQ, HLG = 16, 18
HDR: Final = frozenset({PQ, HLG})

GAMMA, SRGB_LIKE = 0, 3  # function types of a parametric curve
SRGB_CURVE: Final = (2.4, 1 / 1.055, 0.055 / 1.055, 1 / 12.92, 0.04045)
MAX_TAGS: Final = 100  # per profile; usual ones have 10 to 20
TAGS_AT: Final = 132  # The tag table follows the header and the number of tags.
TAG_BYTES: Final = 12  # An entry of that table has name, offset and size, with 4 bytes each.
FIXED_ONE: Final = 65536  # 1.0 in the 16.16 fixed-point numbers of a profile
CONTENT_AT: Final = 8  # A tag's content follows its type and 4 reserved bytes.
_ILLUMINANT_AT: Final = 68  # in the header
D50: Final = (0.9642, 1.0, 0.8249)
TO_CONES: Final = (
    (0.8951, 0.2664, -0.1614), (-0.7502, 1.7135, 0.0367), (0.0389, -0.0685, 1.0296)
)  # fmt: skip
FROM_CONES: Final = (
    (0.9869929, -0.1470543, 0.1599627), (0.4323053, 0.5183603, 0.0492912),
    (-0.0085287, 0.0400428, 0.9684867),
)  # fmt: skip
"""The Bradford chromatic adaptation and its inverse (ICC.1:2022, annex E)."""


def profile_from_cicp(primaries: int, transfer: int) -> bytes | None:
    """Return the profile for two H.273 code points, or None for sRGB and unknown ones.

    No curve of a profile can describe HDR, so the tag ``cicp`` names that transfer.
    """
    if primaries not in PRIMARIES or (primaries, transfer) == (SRGB, SRGB_TRANSFER):
        return None
    if transfer in HDR:
        rgb_matrix, full_range = 0, 1
        cicp = struct.pack(">4s4x4B", b"cicp", primaries, transfer, rgb_matrix, full_range)
        return _profile(_tags(PRIMARIES[primaries], _parametric_curve(None)) | {b"cicp": cicp})
    return profile_from_chromaticities(PRIMARIES[primaries], GAMMAS.get(transfer))


def hdr_profile(profile: bytes) -> bytes | None:
    """Return our profile in place of an HDR profile, which may lack a matrix; else None."""
    codes = _code_points(read_tags(profile))
    if codes is None:
        return None
    primaries, transfer = codes
    return profile_from_cicp(primaries, transfer) if transfer in HDR else None


def hdr_transfer(profile: bytes) -> int | None:
    """Return PQ or HLG if *profile* declares one of them."""
    _, transfer = _code_points(read_tags(profile)) or (None, None)
    return transfer if transfer in HDR else None


def read_tags(profile: bytes) -> Tags:
    """Return the tags by name; a truncated profile has fewer or shorter ones."""
    declared_count = int.from_bytes(profile[TAGS_AT - 4 : TAGS_AT], "big")
    present_count = len(profile[TAGS_AT:]) // TAG_BYTES
    count = min(MAX_TAGS, declared_count, present_count)
    entries = struct.iter_unpack(">4sII", profile[TAGS_AT : TAGS_AT + TAG_BYTES * count])
    return {name: profile[start : start + size] for name, start, size in entries}


def _code_points(tags: Tags) -> tuple[int, int] | None:
    """Return the H.273 primaries and transfer of the tag ``cicp`` (9.2.17), if there is one."""
    match tuple(tags.get(b"cicp", b"")[CONTENT_AT : CONTENT_AT + 2]):
        case primaries, transfer:
            return primaries, transfer
        case _:
            return None


def profile_from_chromaticities(primaries: Sequence[float], gamma: float | None) -> bytes | None:
    """Return the profile for *primaries*, ordered as in PRIMARIES, or None if they are invalid.

    Without *gamma* it has the curve of sRGB.
    """
    try:
        return _profile(_tags(primaries, _parametric_curve(gamma)))
    except ZeroDivisionError, struct.error:
        return None


def _parametric_curve(gamma: float | None) -> bytes:
    kind, parameters = (SRGB_LIKE, SRGB_CURVE) if gamma is None else (GAMMA, (gamma,))
    return struct.pack(">4s4xH2x", b"para", kind) + _fixed(*parameters)


def _display_p3() -> bytes:
    """Return a profile for other programs, with all tags that ICC.1:2022, 8.4.3 requires."""
    x, y = D65
    white = (x / y, 1.0, (1 - x - y) / y)
    columns = [_adapted(axis, white) for axis in ((1, 0, 0), (0, 1, 0), (0, 0, 1))]
    adaptation = [value for row in zip(*columns, strict=True) for value in row]
    required_tags = {
        b"desc": _text("Display P3"),
        b"cprt": _text("No copyright"),
        b"wtpt": b"XYZ \0\0\0\0" + _fixed(*D50),
        b"chad": b"sf32\0\0\0\0" + _fixed(*adaptation),
    }
    return _profile(required_tags | _tags(PRIMARIES[P3], _parametric_curve(None)))


def _text(text: str) -> bytes:
    """Return a tag with an English *text*, whose length must be even to keep the tags aligned."""
    letters = text.encode("utf-16-be")
    record_count, record_bytes, letters_at = 1, 12, 28
    head = struct.pack(">4s4xII", b"mluc", record_count, record_bytes)
    return head + struct.pack(">4sII", b"enUS", len(letters), letters_at) + letters


def _tags(primaries: Sequence[float], curve: bytes) -> Tags:
    chromaticities = zip(primaries[::2], primaries[1::2], strict=True)
    white, red, green, blue = ((x / y, 1.0, (1 - x - y) / y) for x, y in chromaticities)  # as XYZ
    total = _determinant(red, green, blue)  # Cramer's rule gives each primary's share of white.
    colourants = {
        b"r": (red, _determinant(white, green, blue) / total),
        b"g": (green, _determinant(red, white, blue) / total),
        b"b": (blue, _determinant(red, green, white) / total),
    }
    tags = {}
    for name, (primary, share) in colourants.items():
        xyz = _adapted(primary, white)
        tags[name + b"XYZ"] = b"XYZ \0\0\0\0" + _fixed(*(share * value for value in xyz))
        tags[name + b"TRC"] = curve
    return tags


def _determinant(*rows: Vector) -> float:
    (a, b, c), (d, e, f), (g, h, i) = rows
    return a * (e * i - f * h) - b * (d * i - f * g) + c * (d * h - e * g)


def _adapted(colour: Vector, white: Vector) -> Iterator[float]:
    """Return X, Y and Z of *colour*, adapted from *white* to D50."""
    cones = [_dot(row, colour) * _dot(row, D50) / _dot(row, white) for row in TO_CONES]
    return (_dot(row, cones) for row in FROM_CONES)


def _dot(first: Sequence[float], second: Sequence[float]) -> float:
    return float(sum(map(mul, first, second, strict=True)))


def _fixed(*values: float) -> bytes:
    return struct.pack(f">{len(values)}i", *(round(value * FIXED_ONE) for value in values))


def _profile(tags: Tags) -> bytes:
    at = TAGS_AT + TAG_BYTES * len(tags)
    table = struct.pack(">I", len(tags))
    offsets: dict[bytes, int] = {}  # equal tags share their bytes
    for name, value in tags.items():
        if value not in offsets:
            offsets[value] = at
            at += len(value)
        table += name + struct.pack(">II", offsets[value], len(value))
    size = at
    version = 0x04300000  # 4.3
    class_and_spaces = b"mntrRGB XYZ "  # a display profile, from RGB to XYZ
    created = (2026, 1, 1)  # a required field
    signature = b"acsp"
    head = struct.pack(">I4xI12s3H6x4s", size, version, class_and_spaces, *created, signature)
    head = head.ljust(_ILLUMINANT_AT, b"\0") + _fixed(*D50)
    head += bytes(48)  # the header's remaining fields stay empty
    return head + table + b"".join(offsets)


SRGB_PROFILE: Final = _profile(_tags(PRIMARIES[SRGB], _parametric_curve(None)))
DISPLAY_P3_PROFILE: Final = _display_p3()
"""The only profile that is published. Stored renditions are recognised by it: never change it."""
