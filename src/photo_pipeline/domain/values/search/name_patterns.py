"""Find a name by the beginnings of its words, whatever their case and accents.

Names are stored as they were sent, and MongoDB's ``$regex`` ignores collations. So each letter
becomes a character class with all its spellings.
"""

import re
import unicodedata
from collections import defaultdict
from collections.abc import Mapping
from functools import cache
from typing import Final

from photo_pipeline.domain.values.search.folding import fold

MAX_QUERY_LENGTH: Final = 100  # characters; MongoDB limits a pattern to 16 kB

_ALPHABETS: Final = (range(0x41, 0x530), range(0x1E00, 0x2000))  # Latin, Greek and Cyrillic
_WORD_START: Final = "(?<![a-z])"  # not \b, because Chinese and Japanese names have no spaces
_ACCENTS: Final = "(?-i:[\u0300-\u036f]*+)"
"""Matches the accents of a decomposed name, without backtracking. Case matters here: otherwise the
accent U+0345 would match the letter iota, and a row of iotas would take exponential time."""
_NOTHING: Final = "(?!)"


def name_patterns(query: str) -> list[str]:
    """Return the regular expressions that a name must all match, ignoring case.

    A *query* without a word matches no name.
    """
    words = re.findall(r"\w+", unicodedata.normalize("NFC", query))
    return [_WORD_START + "".join(map(_letter_pattern, word)) for word in words] or [_NOTHING]


def _letter_pattern(letter: str) -> str:
    others = _spellings().get(fold(letter), "")
    return f"[{letter}{others}]{_ACCENTS}"


@cache
def _spellings() -> Mapping[str, str]:
    """Return the letters by their folded form, such as ``aàá…`` for ``a``.

    The patterns ignore case, so they need no capitals. With these, a query of MAX_QUERY_LENGTH
    times ``o`` would exceed MongoDB's limit.
    """
    spellings: defaultdict[str, str] = defaultdict(str)
    for alphabet in _ALPHABETS:
        for letter in filter(str.isalpha, map(chr, alphabet)):
            if not _has_small_form(letter):
                spellings[fold(letter)] += letter
    return dict(spellings)


def _has_small_form(letter: str) -> bool:
    """Return whether *letter* is a capital whose small form is in the alphabets too."""
    small = letter.lower()
    if small == letter or len(small) > 1:  # İ becomes two characters
        return False
    return any(ord(small) in alphabet for alphabet in _ALPHABETS)
