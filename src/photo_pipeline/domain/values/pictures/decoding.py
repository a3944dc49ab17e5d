"""The version of the decoding rules, which each original keeps for its whole life.

Covers, crops and focal points are fractions of the decoded picture, and moderation has judged that
picture. So a correction that turns or reveals pictures applies only to files that arrive after it.
So does a new refusal, because a stored photo must stay editable.
"""

from enum import IntEnum


class DecoderVersion(IntEnum):
    """The rules by which an original is decoded."""

    FIRST = 1
    """As WIDE_PALETTES, and a TIFF with an 8-bit palette is black."""
    WIDE_PALETTES = 2
    """Has the faults that ``imaging/decode/legacy.py`` lists."""
    LENIENT_JPEG = 3
    """As CURRENT, but a JPEG may lack its last scans, or have zeros in place of its end."""
    CURRENT = 4
