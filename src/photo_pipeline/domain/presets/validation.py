"""Turn validation errors into messages about the presets file."""

import re
from collections.abc import Iterator, Sequence
from typing import Any, Final

from pydantic import BaseModel, ValidationError
from pydantic_core import ErrorDetails

from photo_pipeline.domain.presets.keys import FileContent, documented_keys, fields_of
from photo_pipeline.runtime.text.user_input import find_similar
from photo_pipeline.runtime.text.validation import validation_message

IN_PRESETS_FILE: Final = {"in_presets_file": True}
"""The validation context for parameters from the presets file; stored parameters have none."""

_TOML_TYPES: Final = {"model_type": "must be a table", "tuple_type": "must be a list"}
_SYNONYMS: Final = {"logo": "image_file", "logo_file": "image_file", "font": "font_files"}
"""Likely guesses, for which the most similar spelling is the wrong key."""


def validation_messages(
    error: ValidationError, model: type[BaseModel], table: str
) -> Iterator[str]:
    problems = error.errors(include_url=False)
    # The locations of all tables and lists that contain an error.
    parents = {
        problem["loc"][:length] for problem in problems for length in range(len(problem["loc"]))
    }
    for problem in problems:
        if problem["type"] == "too_short" and problem["loc"] in parents:
            continue  # the list is too short only because its invalid items do not count
        location, known_keys = _location(model, problem["loc"])
        message = _TOML_TYPES.get(problem["type"]) or validation_message(problem)
        if problem["type"] == "model_type" and not problem["loc"]:
            message += ", or false to leave the stage out"
        if problem["type"] == "extra_forbidden":
            location.append(str(problem["loc"][-1]))
        if location and isinstance(problem["input"], FileContent):
            location = _with_last_key(location, problem["input"].key)
        if problem["type"] == "extra_forbidden":
            message = unknown_key(location[-1], known_keys)
        elif problem["type"] == "literal_error":
            similar = _similar_word(problem)
            if similar:
                message += f"; did you mean {similar}?"
        path = ".".join((table, *location))
        yield f"{path}: {message}"


def unknown_key(key: str, known: Sequence[str]) -> str:
    similar = _SYNONYMS.get(key.lower())
    if similar not in known:
        similar = find_similar(key, known)
    hint = f"; did you mean {similar}?" if similar else ""
    return f"unknown key (allowed: {', '.join(known)}){hint}"


def _with_last_key(location: list[str], key: str) -> list[str]:
    """Return *location* with *key* in place of its last key, which a list index may follow."""
    *parents, last = location
    if last.isdecimal():
        return [*parents[:-1], key, last]
    return [*parents, key]


def _similar_word(error: ErrorDetails) -> str | None:
    words = re.findall("'([^']+)'", error["ctx"]["expected"])
    return find_similar(str(error["input"]), words)


def _location(model: type[BaseModel], loc: tuple[int | str, ...]) -> tuple[list[str], list[str]]:
    """Return the keys and list indexes in *loc*, and the documented keys there.

    For a union, pydantic adds the name of the variant that it tried, which is not in the file.
    """
    location = []
    annotation: Any = model
    for part in loc:
        fields = fields_of(annotation)
        if isinstance(part, int):
            location.append(str(part))
        elif part in fields:
            location.append(part)
            annotation = fields[part]
    return location, documented_keys(annotation)
