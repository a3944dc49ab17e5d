"""Find contact details and listed words in text that OCR has read or a user has typed.

Validators of URLs and email addresses refuse what OCR makes of them, such as a space after a dot.
A doubtful match only costs a review.
"""

import re
import unicodedata
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from photo_pipeline.domain.values.search.folding import fold_spelling
from photo_pipeline.domain.values.texts.phone_numbers import blanked, find_phone_numbers

WORD: Final = "word"

_LOOKALIKES: Final = str.maketrans(
    "\u0430\u0441\u0435\u043e\u0440\u0445\u0443\u0456\u0455\u043c\u0442\u03bf"  # Cyrillic, Greek
    "\u2010\u2012\u2013\u2014\u2212\u00b7\u2022\u3002\u2019",
    "aceopxyismto-----...'",
)
_SPELLED_AT: Final = re.compile(r" ?[(\[] ?(at|arroba) ?[)\]] ?")
_SPELLED_DOT: Final = re.compile(r" ?[(\[] ?(dot|punto|\.) ?[)\]] ?| (dot|punto) (?=com\b)")

_COMMON_DOMAINS: Final = "com|net|org|info|biz"
_DOMAINS: Final = (
    f"{_COMMON_DOMAINS}|edu|gov|shop|store|online|site|app|dev|xyz|top|club|link|live|vip|io|co|me"
    "|tv|cc|gg|ly|ai|eu|us|uk|ca|au|nz|ie|de|ch|fr|es|pt|nl|pl|cz|se|dk|fi|ru|ua|tr|cn|jp|kr|br|mx"
    "|ar|cl|pe|za|it|in|at|be"
)
_NETWORKS: Final = "ig|insta|instagram|telegram|tiktok|snap|snapchat|wechat|twitter|discord"

_CONTACTS: Final = {
    "email": (
        # ann@example.de
        r"[\w.+-]{1,64}@ ?[\w-]{2,63}(\.[\w-]{1,63}){0,4}\.[a-z]{2,}",
        # ann @ example, com
        rf"[\w.+-]{{1,64}} ?@ ?[\w-]{{2,63}} ?[., ] ?({_COMMON_DOMAINS})\b",
        # ann @ gmail
        r"[\w.+-]{1,64} ?@ ?(gmail|hotmail|outlook|yahoo|icloud)[\w.]*",
    ),
    "url": (
        r"(https?:|www ?[.,] ?)\S{4,}",  # www, example
        rf"[\w-]{{3,63}}\.({_DOMAINS})\b",  # example.shop
        r"[\w-]{3,63} ?[.,] ?(com|org)\b(?! [a-z])",  # "example, com", unless a word follows
        r"[a-z]\.[a-z]{2,6}/[\w@+]{3,}",  # a short link, such as t.me/ann
    ),
    "handle": (
        r"@[a-z_][\w.]{2,}",  # @ann
        r"@ ?[a-z\d]+[_.][a-z]\w+",  # @ ann_lee
        rf"\b({_NETWORKS}) ?: ?\w{{3,}}",  # such as "insta: ann"
    ),
}
_PATTERNS: Final = {name: re.compile("|".join(each)) for name, each in _CONTACTS.items()}

_LICENCE_URL: Final = re.compile(
    r"""
    (?<![^\s(\[<"'])  # nothing may stand before the host, except the scheme
    (https?://)?creativecommons\.org/
    ( licenses/by(-sa|-nd|-nc|-nc-sa|-nc-nd|-nd-nc)?/([1-4]\.0|2\.[15])(/[a-z]{2}|/igo)?
    | publicdomain/(zero|mark)/1\.0
    )
    (/(deed|legalcode)(\.[a-z]{2}([_-][a-z]{2,4})?)?)?/?
    (?=[)\]>"'.,;]*(\s|$))  # only punctuation may follow
    """,
    re.VERBOSE | re.IGNORECASE | re.ASCII,
)
"""Matches the URL of a Creative Commons licence, through which nobody reaches the uploader."""

_SPACED: Final = r"[^\W_\u0e00-\u0eff\u3000-\u9fff]"
"""Matches a digit, or a letter of a script that has spaces between its words."""


class TextMatch(NamedTuple):
    """The *name* of a flag, and the part of the text that raises it."""

    name: str
    start: int
    end: int


def without_licence_urls(text: str) -> str:
    """Remove the URLs of licences. Do so first: ``normalized`` makes other hosts look the same."""
    return _LICENCE_URL.sub("", text)


def normalized(text: str) -> str:
    """Return one line of *text* without case, accents, invisible characters and easy disguises."""
    visible = "".join(each for each in text if unicodedata.category(each) != "Cf")
    plain = " ".join(fold_spelling(visible).translate(_LOOKALIKES).split())
    return _SPELLED_DOT.sub(".", _SPELLED_AT.sub("@", plain))


def find_contacts(text: str) -> Iterator[TextMatch]:
    """Yield the contact details in a ``normalized`` *text*. None of them spans a line break."""
    without_emails = blanked(_PATTERNS["email"], text)  # their parts look like URLs and handles
    for name, pattern in _PATTERNS.items():
        for match in pattern.finditer(text if name == "email" else without_emails):
            yield TextMatch(name, *match.span())
    for span in find_phone_numbers(text):
        yield TextMatch("phone", *span)


def find_words(text: str, phrases: Sequence[str]) -> Iterator[TextMatch]:
    """Yield the *phrases* that a ``normalized`` *text* has as whole words, even across lines."""
    for phrase in filter(None, map(normalized, phrases)):
        words = phrase.split()
        if not all(word in text for word in words):
            continue  # compiling hundreds of patterns would delay the API's other requests
        pattern = r"[\W_]{0,3}".join(map(re.escape, words))  # OCR may drop a space
        # A lookahead consumes nothing, so a match inside a word cannot hide an overlapping match.
        for match in re.finditer(f"(?=({pattern}))", text):
            span = match.span(1)
            if not any(_is_inside_word(text, index) for index in span):
                yield TextMatch(WORD, *span)


def _is_inside_word(text: str, index: int) -> bool:
    """Return whether the characters before and at *index* belong to the same word."""
    return index > 0 and re.fullmatch(_SPACED * 2, text[index - 1 : index + 1]) is not None
