"""Order the pieces of a line that mixes directions (Unicode's UAX #9).

Pillow's layout engine, Raqm, orders only the text of one font. So this module calls FriBiDi for
the whole line. Raqm needs that library anyway, but Pillow does not expose it.
"""

import ctypes
import re
import unicodedata
from collections.abc import Sequence
from ctypes.util import find_library
from functools import cache
from itertools import groupby

from photo_pipeline.runtime.text.direction import LTR_MARK, MARKED_NUMBER, RIGHT_TO_LEFT, RTL_MARK

_PARAGRAPH_LTR, _PARAGRAPH_RTL = 0x110, 0x111  # <fribidi-bidi-types.h>


def is_right_to_left(text: str) -> bool:
    """Return whether the first letter of *text* is a right-to-left one (rule P2)."""
    kinds = map(unicodedata.bidirectional, text)
    letters = (kind for kind in kinds if kind in {"L", *RIGHT_TO_LEFT})
    return next(letters, "L") in RIGHT_TO_LEFT


def with_direction_of(paragraph: str, line: str) -> str:
    """Return *line*, with a mark before it if it would not have the direction of *paragraph*."""
    right_to_left = is_right_to_left(paragraph)
    if is_right_to_left(line) == right_to_left:
        return line
    if right_to_left:
        return RTL_MARK + line
    # The separator keeps a number at the start of the line from becoming a marked number.
    return LTR_MARK + "\N{ZERO WIDTH NON-JOINER}" + line


def with_marked_groups(text: str) -> str:
    """Put marks around each group of Arabic digits in the marked numbers of *text*.

    These digits turn the spaces between them to right-to-left (rule N1), despite an earlier mark.
    """

    def mark_groups(number: re.Match[str]) -> str:
        return re.sub("[\u0660-\u0669]+", rf"{LTR_MARK}\g<0>{LTR_MARK}", number[0])

    return MARKED_NUMBER.sub(mark_groups, text)


def embedding_levels(line: str, *, right_to_left: bool) -> list[int]:
    """Return the embedding level of each character; odd levels run from right to left."""
    codes = (ctypes.c_uint32 * len(line))(*map(ord, line))
    levels = (ctypes.c_int8 * len(line))()
    direction = ctypes.c_uint32(_PARAGRAPH_RTL if right_to_left else _PARAGRAPH_LTR)
    _fribidi().fribidi_log2vis(codes, len(line), ctypes.byref(direction), None, None, None, levels)
    return list(levels)


def visual_order(levels: Sequence[int]) -> list[int]:
    """Return the indexes of pieces with *levels*, from left to right (rule L2)."""
    order = list(range(len(levels)))
    for level in range(max(levels, default=0), 0, -1):  # reverse each run at this level or above
        to_reverse = {index for index in order if levels[index] >= level}
        previous_order = order
        order = []
        for is_reversed, group in groupby(previous_order, key=to_reverse.__contains__):
            run = list(group)
            order += run[::-1] if is_reversed else run
    return order


@cache
def _fribidi() -> ctypes.CDLL:
    try:
        return ctypes.CDLL("libfribidi.so.0")  # which Pillow has loaded already
    except OSError:  # not Linux
        return ctypes.CDLL(find_library("fribidi"))
