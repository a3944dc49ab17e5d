"""Keep phone numbers in order beside Arabic and Hebrew.

In such a text, Unicode orders the groups of ``+971 50 123`` from right to left (UAX #9). A
left-to-right mark before the number prevents that. Unlike the other direction controls, the mark
needs no closing character, and cannot reverse words to get them past a text check.
"""

import re
import unicodedata
from typing import Final

LTR_MARK: Final = "\N{LEFT-TO-RIGHT MARK}"
RTL_MARK: Final = "\N{RIGHT-TO-LEFT MARK}"
RIGHT_TO_LEFT: Final = frozenset({"R", "AL"})  # UAX #9, table 4

_NUMBER_START: Final = r"[ +(]{0,4}\d"
MARKED_NUMBER: Final = re.compile(rf"{LTR_MARK}{_NUMBER_START}(?:[\d ()./-]*\d)?")
_CONTROL_BEFORE_NUMBER: Final = re.compile(rf"[\u202a\u202d\u2066\u2068](?={_NUMBER_START})")
"""Matches the start of an embedding, override or isolate that runs from left to right."""


def has_right_to_left(text: str) -> bool:
    return any(unicodedata.bidirectional(char) in RIGHT_TO_LEFT for char in text)


def mark_numbers(text: str) -> str:
    """Replace the other left-to-right controls before numbers by the mark."""
    return _CONTROL_BEFORE_NUMBER.sub(LTR_MARK, text)
