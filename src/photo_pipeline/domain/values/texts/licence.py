"""The licence of a photo: a URL, which sites put into an ``href``."""

import re
from collections.abc import Mapping
from typing import Final

LICENCE: Final = "licence"
WEB_STATEMENT: Final = "web_statement"
LICENCE_TEXTS: Final = frozenset({LICENCE, WEB_STATEMENT, "usage_terms"})
"""Each of these texts can state a licence, so all of them come from one source."""

_WEB_URL: Final = re.compile(r"(?P<scheme>(?ai:https?))://(?P<rest>[^\s/?#]\S*)")
_CREATIVE_COMMONS: Final = re.compile(
    r"""
    https?://(www\.)?creativecommons\.org/
    (?P<path>(licenses|publicdomain)/[^?#]+?)
    (/(deed|legalcode)(\.[\w-]+)?)?/?
    ([?#].*)?  # the licence chooser appends ?ref=chooser-v1
    """,
    re.VERBOSE | re.IGNORECASE | re.ASCII,
)


def parse_licence(text: str) -> str:
    """Return the URL in *text*, or "" if it is empty. Raise ValueError for any other text."""
    if not text.strip():
        return ""
    match = _WEB_URL.fullmatch(text.strip())
    if match is None or not match[0].isprintable():
        raise ValueError("must be an http or https URL, such as https://example.org/licence")
    return f"{match['scheme'].lower()}://{match['rest']}"


def licence_of(texts: Mapping[str, str]) -> str:
    """Return the licence among *texts*, else their web statement, else ""."""
    urls = (texts.get(name, "") for name in (LICENCE, WEB_STATEMENT))
    return next((url for url in urls if url.startswith(("https://", "http://"))), "")


def canonical_licence(url: str) -> str:
    """Return one spelling for all URLs of a Creative Commons licence; other URLs stay."""
    match = _CREATIVE_COMMONS.fullmatch(url)
    return f"https://creativecommons.org/{match['path'].lower()}/" if match else url


def overlay(lower: Mapping[str, str], upper: Mapping[str, str]) -> dict[str, str]:
    """Return the texts of two layers. Any of LICENCE_TEXTS in *upper* replaces all in *lower*."""
    if LICENCE_TEXTS.isdisjoint(upper):
        return {**lower, **upper}
    kept = {name: text for name, text in lower.items() if name not in LICENCE_TEXTS}
    return {**kept, **upper}
