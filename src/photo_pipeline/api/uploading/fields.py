"""Parse the fields that come with an uploaded photo."""

import json
import math
import re
import unicodedata
from collections.abc import Callable, Iterable
from typing import Any, Final

from pydantic import BaseModel, create_model

from photo_pipeline.domain.presets.metadata import MAX_FIELD
from photo_pipeline.domain.values import owners
from photo_pipeline.domain.values.pictures.edit import parse_point
from photo_pipeline.domain.values.stage import KEYWORDS
from photo_pipeline.domain.values.texts import capture_time
from photo_pipeline.domain.values.texts.fields import TAKEN_AT
from photo_pipeline.domain.values.texts.licence import parse_licence
from photo_pipeline.domain.values.texts.table import TEXTS, Text, Trait, names_with
from photo_pipeline.domain.values.uploads import batch
from photo_pipeline.domain.values.uploads.automatic_fields import AUTOMATIC_FIELDS
from photo_pipeline.domain.values.uploads.file_names import MAX_FOLDER_LENGTH, plain_folder
from photo_pipeline.errors import FieldTooLargeError, InvalidRequestError
from photo_pipeline.imaging.metadata.items import join_keywords, one_line
from photo_pipeline.runtime.text.direction import has_right_to_left, mark_numbers
from photo_pipeline.runtime.text.user_input import clean, find_similar, parse_boolean, split_list

FIELD_BYTES: Final = 16 * 1024  # the size limit of one field; enough for metadata
MAX_ALT_TEXT_LENGTH: Final = 1000  # characters; renditions have the same limit
MAX_METADATA_DEPTH: Final = 32  # MongoDB allows 100 levels, including the enclosing document

UNSET: Final = ("undefined", "null")
"""JavaScript turns a missing value into these texts, as Uppy does with each unset field."""

MIN_FIELD_SIMILARITY: Final = 0.85
"""``backgroud`` is a misspelt ``background``; ``backgroundColor`` is not."""

FORMAT_HINTS: Final = {
    "metadata": "send 'metadata' as one JSON text, such as {\"listing\": 7}",
    KEYWORDS: "send 'keywords' as one text with commas, such as red,car",
    "focal_point": "send 'focal_point' as one text, such as 0.5,0.4",
}
"""By field, how to send an object or a list, which HTTP libraries split into several fields."""

_VISIBILITY_NAME: Final = re.compile(
    r"(?:^|[.\[])(?:is[_-]?)?(public|hidden|visibility)[\[\]0-9]*$", re.IGNORECASE
)
"""This matches ``isPublic`` and ``photo[hidden]``, but neither ``public_id`` nor ``_hidden``."""


def with_text_fields[Model: BaseModel](
    trait: Trait, annotate: Callable[[Text], Any]
) -> Callable[[type[Model]], type[Model]]:
    """Return a class decorator that adds an optional field for each text with *trait*."""
    added: dict[str, Any] = {t.name: (annotate(t), None) for t in TEXTS if trait in t.traits}
    return lambda model: create_model(
        model.__name__, __base__=model, __doc__=model.__doc__, __module__=model.__module__, **added
    )


def parse_focal_point(value: str) -> tuple[float, float] | None:
    """Parse ``x,y``, fractions of width and height from the upper left corner; None if empty."""
    point = parse_point(value)
    if point is None and split_list(value):
        raise InvalidRequestError(
            "focal_point must be two numbers from 0 to 1 with decimal points, such as 0.5,0.4"
        )
    return point


def parse_alt_text(value: str) -> str | None:
    """Return an alt text with spaces for control characters, except line breaks; None if empty."""
    characters = []
    for character in value.replace("\r\n", "\n"):  # the line end of browsers
        is_allowed = character == "\n" or unicodedata.category(character) != "Cc"
        characters.append(character if is_allowed else " ")
    text = "".join(characters).strip()
    if len(text) > MAX_ALT_TEXT_LENGTH:
        raise FieldTooLargeError(
            f"alt_text has {len(text)} characters; at most {MAX_ALT_TEXT_LENGTH} are allowed"
        )
    return text or None


def parse_text(name: str, value: str) -> str:
    """Normalize a text field to one line, as renditions store it; ``keywords`` is a joined list.

    Long text is truncated, like embedded metadata. Raises InvalidRequestError for an invalid time
    or URL, and FieldTooLargeError for a URL that would be truncated.
    """
    if name == KEYWORDS:
        separator = ";" if ";" in value else "[,\n]"  # semicolons allow commas within a keyword
        return join_keywords(re.split(separator, value))
    if name == TAKEN_AT and clean(value):
        if taken_at := capture_time.parse_capture_time(clean(value)):
            return taken_at
        raise InvalidRequestError(f"{TAKEN_AT} {capture_time.EXPECTED}")
    if name in names_with(Trait.URL):
        return _parse_url(name, value)
    if name in ("creator", "copyright"):
        return parse_credit(value)
    return one_line(value)


def _parse_url(name: str, value: str) -> str:
    if len(value) > MAX_FIELD:
        raise FieldTooLargeError(f"{name} is longer than {MAX_FIELD} characters")
    try:
        return parse_licence(value)
    except ValueError as error:
        raise InvalidRequestError(f"{name} {error}") from None


def parse_credit(value: str) -> str:
    """Normalize a text that a watermark may show, so that a phone number in it keeps its order."""
    if has_right_to_left(value):
        value = mark_numbers(value)  # ``one_line`` keeps marks, but no other direction controls
    return one_line(value)


def parse_folder(value: str) -> str | None:
    """Return the path of a folder, normalized across operating systems; None if empty."""
    folder = plain_folder(value)
    if folder and len(folder) > MAX_FOLDER_LENGTH:
        raise FieldTooLargeError(
            f"folder has {len(folder)} characters; at most {MAX_FOLDER_LENGTH} are allowed"
        )
    return folder


def parse_batch(value: str) -> str | None:
    try:
        return batch.parse_batch(value)
    except ValueError as error:
        raise InvalidRequestError(f"batch {error}") from None


def parse_owner(value: str) -> str:
    try:
        return owners.parse_owner(value)
    except ValueError as error:
        raise InvalidRequestError(f"owner {error}") from None


def parse_switch(name: str, value: str) -> bool:
    """Parse a boolean field, such as a checkbox; an empty value is false."""
    if not clean(value):
        return False
    try:
        return parse_boolean(value)
    except ValueError as error:
        raise InvalidRequestError(f"{name} {error}") from None


def may_mean_private(name: str, value: str) -> bool:
    """Return whether an ignored field, such as ``public=false``, seems to hide the photo."""
    found = _VISIBILITY_NAME.search(name)
    if found is None or clean(value).lower() in ("", "public", *UNSET):
        return False
    hiding_value = found[1].lower() == "hidden"
    try:
        return parse_boolean(value) is hiding_value
    except ValueError:  # such as "private" or "friends"
        return True


def parse_metadata(value: str) -> dict[str, Any]:
    """Parse a JSON object (RFC 8259) that MongoDB can store unchanged; "" is an empty object."""
    value = clean(value)
    if not value:
        return {}
    if value == "[object Object]":
        raise InvalidRequestError(
            "metadata must be a JSON object; in JavaScript, use JSON.stringify"
        )
    try:
        metadata = json.loads(value)
    except json.JSONDecodeError as error:
        raise InvalidRequestError(
            f"metadata must be a JSON object; at character {error.pos + 1}: {error.msg}"
        ) from None
    except ValueError, RecursionError:  # a number with thousands of digits, or deep nesting
        raise InvalidRequestError("metadata must be a JSON object") from None
    if not isinstance(metadata, dict):
        raise InvalidRequestError("metadata must be a JSON object")
    check_metadata(metadata)
    return metadata


def check_metadata(value: Any, levels_left: int = MAX_METADATA_DEPTH) -> None:
    """Refuse JSON that BSON cannot represent."""
    if levels_left == 0:
        raise InvalidRequestError(f"metadata is nested deeper than {MAX_METADATA_DEPTH} levels")
    match value:
        case dict():
            for name, inner in value.items():
                if name.startswith("$"):
                    # The driver returns {"$ref", "$id"} as a DBRef instead of a dict.
                    raise InvalidRequestError("metadata has a name that begins with '$'")
                _check_text(name)
                check_metadata(inner, levels_left - 1)
        case list():
            for inner in value:
                check_metadata(inner, levels_left - 1)
        case str():
            _check_text(value)
        case float() if not math.isfinite(value):
            raise InvalidRequestError("metadata has a number that is not finite")
        case int() if not -(2**63) <= value < 2**63:
            raise InvalidRequestError("metadata has an integer of more than 64 bits")


def _check_text(text: str) -> None:
    if "\0" in text or any("\ud800" <= character <= "\udfff" for character in text):
        raise InvalidRequestError("metadata has a text with a NUL or an unpaired surrogate")


def explain_unknown(name: str, known: Iterable[str]) -> str | None:
    """Return why the field *name* is ignored, or None if software adds it automatically."""
    if AUTOMATIC_FIELDS.fullmatch(name):
        return None
    if remedy := suggest_field(name, known, cutoff=MIN_FIELD_SIMILARITY):
        return f"unknown field; {remedy}"
    return (
        "unknown field; the preset decides how a photo is processed, only 'private' hides it, "
        "and 'keywords' and 'metadata' take your own data"
    )


def suggest_field(name: str, known: Iterable[str], *, cutoff: float) -> str | None:
    """Return what to send instead of a field such as ``metadata[id]`` or ``captoin``, if known."""
    outer_name, *inner_names = re.split(r"[.\[]", name)
    if inner_names and outer_name in FORMAT_HINTS:
        return FORMAT_HINTS[outer_name]
    if similar := find_similar(name, known, cutoff=cutoff):
        return f"did you mean {similar!r}?"
    return None
