"""Find the signs that the lenient spelling of search terms drops.

``preset=-lease``, ``preset!=lease`` and ``q=!lease`` all search for lease. A list shows that
mistake, but a job would change exactly the photos that its sender wants to spare.
"""

import re
import unicodedata
from typing import Final

from photo_pipeline.api.services.search.photo_query import PhotoTerms
from photo_pipeline.domain.values.search.words import DASHES, find_negated_word
from photo_pipeline.runtime.http.validation import find_parameter

_LENIENT_TERMS: Final = ("preset", "status", "stage", "color", "source", "alt_text", "match")
"""Their values are names in any spelling, and no name begins with a sign. Other terms refuse a
sign, or compare it exactly: the id of an owner may begin with a dash."""

_SIGNS: Final = f"{DASHES}!¬≠"
_LEADING_SIGN: Final = re.compile(rf"(?<![\w{_SIGNS}])(?:[{_SIGNS}~]|\^(?!.*\$))|<>")
"""Some shells and tools negate with ``~`` or ``^``. But ``^lease$`` means lease."""
_TRAILING_SIGN: Final = re.compile(rf"[{_SIGNS}](?![\w{_SIGNS}])")
_TERMS: Final = tuple(field.alias or name for name, field in PhotoTerms.model_fields.items())


def sign_problem(name: str, value: str) -> str | None:
    """Return why a job refuses the parameter *name* with this *value*, or None if it does not."""
    term = find_parameter(name, _TERMS)
    if term is None:  # the names and the values in `metadata` are compared exactly
        return None
    name = unicodedata.normalize("NFKC", name)
    value = unicodedata.normalize("NFKC", value)
    remedy = "name the values that the job should select, separated by commas"
    if _LEADING_SIGN.search(name) or _TRAILING_SIGN.search(name):
        return f"{term}: cannot exclude, as in {name!r}; {remedy}"
    if _has_contrary_comparison(term, name):
        return f"{term}: would select photos that {name!r} excludes; write no comparison"
    if term in _LENIENT_TERMS and _LEADING_SIGN.search(value):
        return f"{term}: cannot exclude, as in {value!r}; {remedy}"
    word = find_negated_word(value) if term == "q" else None
    if word:
        return f"q: {word!r} does not exclude; write -word to exclude a word, or remove the sign"
    return None


def _has_contrary_comparison(term: str, name: str) -> bool:
    """Return whether *term* selects photos that the comparison in its *name* excludes.

    The commands send ``from>=DAY`` and ``faces>=2`` as ``from>`` and ``faces>``, which is harmless.
    """
    if term.endswith("from"):
        return "<" in name
    if term.endswith("to"):
        return ">" in name
    return name.endswith((".<", ".>"))  # as in {"faces": {">": 0}}
