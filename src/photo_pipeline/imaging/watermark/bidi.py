"""Order the pieces of a line that mixes directions (Unicode's UAX #9).

Pillow's layout engine, Raqm, orders only the text of one font. So this module calls FriBiDi for
the whole line. Raqm needs that library anyway, but Pillow does not expose it.
"""

import ctypes
import unicodedata
from collections.abc import Sequence
from ctypes.util import find_library
from functools import cache
from itertools import groupby
from typing import Final

RIGHT_TO_LEFT: Final = frozenset({"R", "AL"})  # UAX #9, table 4

_PARAGRAPH_LTR, _PARAGRAPH_RTL = 0x110, 0x111  # <fribidi-bidi-types.h>


def is_right_to_left(text: str) -> bool:
    """Return whether the first letter of *text* is a right-to-left one (rule P2)."""
    kinds = map(unicodedata.bidirectional, text)
    letters = (kind for kind in kinds if kind in {"L", *RIGHT_TO_LEFT})
    return next(letters, "L") in RIGHT_TO_LEFT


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
