"""Separate long parameters, such as logos, from a preset, so that photos share one copy."""

import json
from collections.abc import Callable, Mapping
from functools import lru_cache
from hashlib import sha256
from typing import Any, Final

MIN_LENGTH: Final = 1024
"""A text with fewer characters stays in each photo, which is cheaper than a lookup."""

MIB: Final = 1024 * 1024
MAX_SHORT_MIB: Final = 8
"""Limits the sum of the short values, which must fit into a status document (16 MiB)."""
MAX_LONG_MIB: Final = 15
"""Limits one long value, which is a document of its own."""
MAX_MIB: Final = 32
"""Limits the total, which workers pass to the child process with every photo. It is enough for 16
renditions with a logo of 1 MiB each, in base64."""


def detach(value: Any, long_values: dict[str, str]) -> Any:
    """Replace long texts by their hashes, and add them to *long_values*."""

    def shorten(text: str) -> str:
        if len(text) < MIN_LENGTH:
            return text
        digest = _hash(text)
        long_values[digest] = text
        return digest

    return map_texts(value, shorten)


def attach(value: Any, long_values: Mapping[str, str]) -> Any:
    """Undo ``detach``: replace the hashes in *value* by their texts."""
    return map_texts(value, lambda text: long_values.get(text, text))


def map_texts(value: Any, change: Callable[[str], str]) -> Any:
    match value:
        case Mapping():
            return {key: map_texts(item, change) for key, item in value.items()}
        case list() | tuple():
            return [map_texts(item, change) for item in value]
        case str():
            return change(value)
        case _:
            return value


def excess(parameters: Mapping[str, Any]) -> str | None:
    """Return why *parameters* are too large to be stored, or None."""
    long_values: dict[str, str] = {}
    short_bytes = len(json.dumps(detach(parameters, long_values)))
    long_sizes = [len(value.encode()) for value in long_values.values()]
    for size, limit_mib, what in (
        (short_bytes, MAX_SHORT_MIB, "short parameters"),
        (max(long_sizes, default=0), MAX_LONG_MIB, "one parameter"),
        (short_bytes + sum(long_sizes), MAX_MIB, "parameters with their logos"),
    ):
        if size > limit_mib * MIB:
            return f"{what} must have at most {limit_mib} MiB, not {size / MIB:.1f}"
    return None


@lru_cache(maxsize=64)  # the presets of a process are the same for every photo
def _hash(value: str) -> str:
    return sha256(value.encode()).hexdigest()
