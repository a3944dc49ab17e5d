"""Remove the differences between spellings that a search should ignore.

ICU's collation keys do the same, but cannot be searched by prefix. No official wheel has ICU's
transliterators.
"""

import re
import unicodedata
from typing import Final

_LATIN: Final = str.maketrans(
    {"ø": "o", "đ": "d", "ð": "d", "ł": "l", "ħ": "h", "\u0131": "i"}
    | {"æ": "ae", "œ": "oe", "þ": "th"}
)
"""Letters that Unicode does not decompose, with their usual ASCII replacements."""

_ACCENT: Final = re.compile(
    # Latin, Greek and Cyrillic accents, except those that form distinct letters, such as й and ї.
    r"(?!(?<=[ИиУу])\u0306|(?<=[Іі])\u0308|(?<=[ГгКк])\u0301)"  # noqa: RUF001
    r"[\u0300-\u036f\u0483-\u0489\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\ufe20-\ufe2f]"
    # The optional vowel points of Hebrew, Arabic and Syriac.
    r"|[\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u0610-\u061a\u064b-\u065f\u0670"
    r"\u06d6-\u06dc\u06df-\u06e4\u06e7\u06e8\u06ea-\u06ed\u0730-\u074a]"
    r"|[\ufe00-\ufe0f\U000e0100-\U000e01ef]"  # variation selectors
)

_VARIANTS: Final = str.maketrans(
    {
        # Arabic, Persian and Urdu keyboards have different forms of the same letters.
        "\u0671": "\u0627",  # alef
        **dict.fromkeys("\u0649\u06cc\u06d2", "\u064a"),  # yeh
        "\u06a9": "\u0643",  # kaf
        **dict.fromkeys("\u0629\u06be\u06c1\u06c3\u06d5", "\u0647"),  # teh marbuta and heh
        "\u0640": "",  # tatweel, which only stretches a word
        # Writers of Indian scripts often omit the nukta, and type anusvara for candrabindu.
        **dict.fromkeys("\u093c\u09bc\u0a3c\u0abc\u0b3c\u0cbc", ""),
        "\u0901": "\u0902",
        **{chr(code): chr(code + 0x60) for code in range(0x3041, 0x3097)},  # hiragana to katakana
    }
)
_DIGIT: Final = re.compile(r"(?![0-9])\d")  # any digit outside ASCII


def fold(text: str) -> str:
    """Return *text* in lower case and without accents.

    Combining marks that change the word are kept, such as the vowel signs of Indian scripts, Thai
    tone marks and the voicing marks of kana.
    """
    if text.isascii():
        return text.lower()
    plain = _ACCENT.sub("", unicodedata.normalize("NFKD", text))
    return unicodedata.normalize("NFC", plain).casefold().translate(_LATIN)


def fold_spelling(text: str) -> str:
    """Fold *text*, and unify the digits of all scripts, kana, and the forms of Arabic letters."""
    if text.isascii():
        return text.lower()
    unified = fold(unicodedata.normalize("NFKD", text).translate(_VARIANTS))
    return _DIGIT.sub(lambda digit: str(int(digit[0])), unified)
