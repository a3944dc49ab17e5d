"""Placeholders in the text of a watermark, such as ``{creator}``, and their values."""

import re
import unicodedata
from collections.abc import Iterable, Mapping
from typing import Any, Final

from photo_pipeline.domain.values.stage import Attribution
from photo_pipeline.runtime.text.direction import MARKED_NUMBER, mark_numbers

MAX_VALUE_LENGTH: Final = 200
"""Longer values are cut, so that the watermark does not cover the photo."""
COPYRIGHT_SIGN: Final = re.compile(r"(?i)(?:^|copyright )\(c\)|(?:copyright )?©")

PLACEHOLDERS: Final = ("{creator}", "{owner}", "{copyright}", "{year}", "{metadata.KEY}")
"""The placeholders as messages list them."""

_METADATA: Final = "metadata."
_PLACEHOLDER: Final = re.compile(r"\{(?P<name>year|creator|copyright|owner|metadata\.[^{}]+)\}")
_WORD_IN_BRACES: Final = re.compile(r"\{ *\w[^{}]*\}")
_INVISIBLE: Final = frozenset({"Cc", "Cf", "Cs"})  # control, format, surrogate
_JOINERS: Final = "\u200c\u200d"  # kept, because they change the shape of adjacent letters
_VARIATION_SELECTOR: Final = re.compile("[\ufe00-\ufe0f\U000e0100-\U000e01ef]")


def placeholders(text: str) -> list[str]:
    """Return the names of the placeholders in *text*; other braces are ordinary characters."""
    return _PLACEHOLDER.findall(text)


def unknown_placeholders(text: str) -> list[str]:
    """Return the parts of *text* that only look like placeholders, with their braces."""
    candidates = dict.fromkeys(_WORD_IN_BRACES.findall(text))  # without duplicates
    return [candidate for candidate in candidates if not _PLACEHOLDER.fullmatch(candidate)]


def fill(text: str, values: Mapping[str, str]) -> str:
    """Replace the placeholders in *text*. Placeholders inside the *values* are not expanded."""
    return _PLACEHOLDER.sub(lambda found: values[found["name"]], text)


def placeholder_values(names: Iterable[str], attribution: Attribution) -> dict[str, str]:
    values = {}
    for name in names:
        candidates = map(_one_line, _sources(name, attribution))
        if value := next((text for text in candidates if text), None):
            values[name] = shorten(value, MAX_VALUE_LENGTH)
    return values


def shorten(text: str, length: int) -> str:
    return text if len(text) <= length else f"{text[: length - 1]}…"


def _sources(name: str, attribution: Attribution) -> tuple[Any, ...]:
    """Return the candidate values of the placeholder *name*, best first."""
    built_in = {
        "year": (attribution.year,),
        "creator": (attribution.creator, attribution.owner_name, attribution.embedded_creator),
        "copyright": (attribution.copyright,),
        "owner": (attribution.owner_name,),
    }
    if name in built_in:
        return built_in[name]
    # {metadata.a.b} means metadata["a.b"], or else metadata["a"]["b"].
    key = name.removeprefix(_METADATA)
    nested: Any = attribution.metadata
    for part in key.split("."):
        nested = nested.get(part) if isinstance(nested, Mapping) else None
    return attribution.metadata.get(key), nested


def _one_line(value: Any) -> str:
    """Return a text or number without invisible characters; "" if it has nothing to read."""
    if isinstance(value, bool) or not isinstance(value, str | int | float):
        return ""
    spaced = " ".join(_VARIATION_SELECTOR.sub("", str(value)).split())
    visible = _without_invisible(mark_numbers(spaced))
    categories = (unicodedata.category(c)[0] for c in visible)
    is_readable = any(category in "LNS" for category in categories)  # letter, number, symbol
    if not is_readable:
        return ""
    return " ".join(visible.split()).strip(f" {_JOINERS}")


def _without_invisible(text: str) -> str:
    """Remove the invisible characters, except joiners and a left-to-right mark before a number."""
    marks = {number.start() for number in MARKED_NUMBER.finditer(text)}
    return "".join(
        char
        for index, char in enumerate(text)
        if index in marks or char in _JOINERS or unicodedata.category(char) not in _INVISIBLE
    )
