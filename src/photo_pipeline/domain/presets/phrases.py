"""A preset's own words for detection: further tags, and rules for moderation."""

import re
from collections.abc import Mapping
from typing import Any, Final

from photo_pipeline.domain.search.terms import MAX_TAG_LENGTH, as_tag
from photo_pipeline.text.typed_text import clean

MAX_PHRASES: Final = 200
"""Of all rules and extra tags together: the worker passes their vectors on with every photo."""
MAX_PHRASE_LENGTH: Final = 200  # characters; the model reads about 50 words
RULE_NAME: Final = re.compile(r"\w[\w -]{0,63}")

PhraseVectors = Mapping[str, str] | str
"""The vector of each phrase (float16, in hexadecimal digits), or why there are none."""


def parse_extra_tags(typed: Any) -> tuple[str, ...]:
    """Return the tags in a list or in a text with commas, or raise ValueError."""
    return tuple(dict.fromkeys(map(as_tag, _phrases(typed, MAX_TAG_LENGTH))))


def parse_rules(typed: Any) -> dict[str, tuple[str, ...]]:
    """Return the phrases of each rule in a table, or raise ValueError that names the rule."""
    if not isinstance(typed, Mapping):
        raise ValueError('must be a table, such as rules.weapon = ["a gun"]')  # noqa: TRY004
    rules = {}
    for name, phrases in typed.items():
        if not RULE_NAME.fullmatch(name):
            raise ValueError(f"{name!r}: a name has up to 64 letters, digits, spaces, - and _")
        try:
            rules[name] = _phrases(phrases, MAX_PHRASE_LENGTH)
        except ValueError as error:
            raise ValueError(f"{name}: {error}") from None
        if not rules[name]:
            raise ValueError(f"{name}: must have at least one phrase")
    return rules


def _phrases(typed: Any, max_length: int) -> tuple[str, ...]:
    texts = re.split("[,;\n]", typed) if isinstance(typed, str) else typed
    if not isinstance(texts, list | tuple) or not all(isinstance(text, str) for text in texts):
        raise ValueError("must be a list of texts")
    phrases = tuple(dict.fromkeys(filter(None, (" ".join(clean(text).split()) for text in texts))))
    if any(len(phrase) > max_length for phrase in phrases):
        raise ValueError(f"a text must have at most {max_length} characters")
    return phrases
