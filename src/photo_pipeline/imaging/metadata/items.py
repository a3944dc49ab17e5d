"""One piece of metadata, whatever standard it is written in, and its text."""

import unicodedata
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from photo_pipeline.domain.presets import metadata
from photo_pipeline.domain.values.texts.fields import SEPARATOR
from photo_pipeline.domain.values.texts.groups import Group

BIDI_CONTROLS: Final = frozenset("\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069")
"""Characters that make a text display in another order than it is stored in."""
CONTROLS: Final = frozenset({"Cc", "Cs", "Zl", "Zp"})  # controls, surrogates and line breaks


@dataclass(frozen=True, slots=True)
class Item:
    """One piece of metadata: its group, and the field that it fills (if any) with its value.

    Some tags are read, but never written to renditions. They set ``read_as`` instead of ``field``.
    """

    group: Group
    field: str = ""
    value: str = ""
    read_as: str = ""


def one_line(text: str) -> str:
    """Return *text* as one printable line of at most MAX_FIELD characters.

    Control characters and those that XML 1.0 forbids become spaces; characters that change the
    writing direction are removed.
    """
    text = text[: 2 * metadata.MAX_FIELD]
    if not text.isprintable():  # spares most texts the slow loop
        text = "".join(
            " " if unicodedata.category(char) in CONTROLS or _is_noncharacter(char) else char
            for char in text
            if char not in BIDI_CONTROLS
        )
    return " ".join(text.split())[: metadata.MAX_FIELD].strip()


def names(text: str) -> str:
    """Clean a list of names that are separated by semicolons, and drop empty names."""
    parts = (name.strip() for name in one_line(text).split("; "))
    return "; ".join(name for name in parts if name)


def unique_keywords(texts: Iterable[str]) -> list[str]:
    """Split *texts* at SEPARATOR, and return the cleaned keywords without duplicates."""
    words = (word.strip("; ") for text in texts for word in _split(text))
    return list(dict.fromkeys(filter(None, words)))


def _split(text: str) -> list[str]:
    # Split twice, because cleaning may reveal another separator.
    return [word for part in text.split(SEPARATOR) for word in one_line(part).split(SEPARATOR)]


def join_keywords(texts: Iterable[str]) -> str:
    """Return the keywords in *texts* as one field, cut after the last keyword that fits."""
    joined = SEPARATOR.join(unique_keywords(texts)[: metadata.MAX_KEYWORDS])
    if len(joined) <= metadata.MAX_KEYWORDS_LENGTH:
        return joined
    # Leave room for a separator, so that a keyword that ends exactly at the limit is kept.
    truncated = joined[: metadata.MAX_KEYWORDS_LENGTH + len(SEPARATOR)]
    whole_keywords, _, _ = truncated.rpartition(SEPARATOR)
    return whole_keywords


def as_field(name: str, text: str) -> str:
    """Normalise *text* for the field *name*, so that writing and reading it changes nothing."""
    if name == "keywords":
        return join_keywords([text])
    return names(text) if name == "creator" else one_line(text)


def _is_noncharacter(char: str) -> bool:
    """Return whether *char* is a noncharacter (Unicode, 23.7); XML forbids some of them."""
    return (ord(char) & 0xFFFE) == 0xFFFE or "\ufdd0" <= char <= "\ufdef"  # noqa: PLR2004
