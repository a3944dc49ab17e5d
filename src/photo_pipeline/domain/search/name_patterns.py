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

from photo_pipeline.domain.search.folding import fold

MAX_QUERY_LENGTH: Final = 100  # characters; MongoDB limits the size of a pattern

_ALPHABETS: Final = (range(0x41, 0x530), range(0x1E00, 0x2000))  # Latin, Greek and Cyrillic
_WORD_START: Final = "(?<![a-z])"  # not \b, because Chinese and Japanese names have no spaces
_ACCENTS: Final = "[\u0300-\u036f]*"  # those of a decomposed name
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
    """Return the letters by their folded form, such as ``AaÀÁ…`` for ``a``."""
    spellings: defaultdict[str, str] = defaultdict(str)
    for alphabet in _ALPHABETS:
        for letter in filter(str.isalpha, map(chr, alphabet)):
            spellings[fold(letter)] += letter
    return dict(spellings)
