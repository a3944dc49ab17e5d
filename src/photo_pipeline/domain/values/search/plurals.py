"""Singular and plural of English nouns.

A stemmer would also match "university" for "universe", which is unsafe: jobs delete search results.
"""

import re
from typing import Final

_IRREGULAR: Final = """
    man:men woman:women child:children person:people foot:feet tooth:teeth goose:geese mouse:mice
    ox:oxen leaf:leaves loaf:loaves knife:knives wife:wives calf:calves wolf:wolves shelf:shelves
    scarf:scarves hoof:hooves cactus:cacti fungus:fungi bus:buses lens:lenses sky:skies ski:skis
    taxi:taxis kiwi:kiwis bikini:bikinis menu:menus
"""
_PAIRS: Final = [pair.split(":") for pair in _IRREGULAR.split()]
_COUNTERPART: Final = dict(_PAIRS) | {plural: singular for singular, plural in _PAIRS}

_NO_PLURALS: Final = frozenset({"news", "mars", "wales", "shorts", "jeans", "goods", "does"})
"""These words mean something else without their s."""

_RULES: Final = tuple(
    (re.compile(pattern), replacement)
    for pattern, replacement in (
        (r"([a-z]{2,}[^siu])s", r"\1"),  # dogs, houses, movies; not glass, Paris, campus
        (r"([a-z]+(?:ch|sh|ss|x|[a-z]{2}us|[a-z]{2}o))es", r"\1"),  # beaches, tomatoes
        (r"([a-z]+[^aeiou])ies", r"\1y"),  # cities
        (r"([a-z]+[^aeiou])y", r"\1ies"),  # city
    )
)


def other_numbers(word: str) -> tuple[str, ...]:
    """Return the possible singular or plural forms of *word* that a prefix search would miss.

    These forms match whole words only: ``cars`` finds ``car``, but not ``carpet``.
    """
    if word in _NO_PLURALS:
        return ()
    if counterpart := _COUNTERPART.get(word):
        # A prefix search for "child" already finds "children".
        return () if counterpart.startswith(word) else (counterpart,)
    forms = []
    for rule, replacement in _RULES:
        if match := rule.fullmatch(word):
            forms.append(match.expand(replacement))
    return tuple(forms)
