"""One piece of metadata, whatever standard it is written in, and its text."""

import codecs
import re
import unicodedata
from dataclasses import dataclass
from typing import Final

from photo_pipeline.domain.presets.metadata import MAX_FIELD, Group

BIDI_CONTROLS: Final = frozenset("\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069")
"""These can display a text in another order than it is stored in."""
CONTROLS: Final = frozenset({"Cc", "Cs", "Zl", "Zp"})
MAC_ROMAN: Final = re.compile(
    rb"[\x81\x8d\x8f\x90\x9d]"  # not defined
    rb"|[a-z][\x8a\x8c\x8e\x9f]"  # a capital after a small letter: "JosŽ"
    rb"|[A-Za-z][\x87-\x8c\x8e\x98\x9b\x9f][a-z]"  # a capital or symbol in a word: "S‡nchez"
)
"""Letters of Mac Roman that make no sense in Windows-1252."""


@dataclass(frozen=True, slots=True)
class Item:
    """One piece of metadata: its group, and the field that it fills (if any) with its value."""

    group: Group
    field: str = ""
    value: str = ""


def one_line(text: str) -> str:
    """Return *text* as one printable line of at most MAX_FIELD characters.

    Control characters and those that XML 1.0 forbids become spaces; characters that change the
    writing direction are removed.
    """
    kept = (
        " " if unicodedata.category(char) in CONTROLS or _is_noncharacter(char) else char
        for char in text[: 2 * MAX_FIELD]
        if char not in BIDI_CONTROLS
    )
    return " ".join("".join(kept).split())[:MAX_FIELD].strip()


def names(text: str) -> str:
    """Return a list of names, separated by semicolons, without empty ones."""
    parts = (name.strip() for name in one_line(text).split("; "))
    return "; ".join(name for name in parts if name)


def _is_noncharacter(char: str) -> bool:
    """Return whether *char* is a noncharacter (Unicode, 23.7); XML forbids some of them."""
    return ord(char) & 0xFFFE == 0xFFFE or "\ufdd0" <= char <= "\ufdef"  # noqa: PLR2004


def decoded(data: bytes) -> str:
    """Decode text of unknown encoding: as UTF-8 if it is valid, else as Windows-1252 or Mac Roman.

    The last character of a UTF-8 text may be incomplete: IPTC limits names to 32 bytes, and
    programs truncate them there.
    """
    try:
        text, used = codecs.utf_8_decode(data)
    except UnicodeDecodeError:
        return _decode_legacy(data)
    # In an otherwise plain text, the last letter alone may be Windows-1252.
    return _decode_legacy(data) if used < len(data) and text.isascii() else text


def _decode_legacy(data: bytes) -> str:
    return data.decode("mac_roman" if MAC_ROMAN.search(data) else "cp1252")
