"""The keys of a presets file: which ones are documented, and which ones name files."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Annotated, Any, Final, Self, TypeVar

from pydantic.fields import FieldInfo

from photo_pipeline.runtime.text.validation import models_in

_INTERNAL: Final = "internal"

T = TypeVar("T")  # pydantic would treat a `type` statement as a schema of its own
Internal = Annotated[T, _INTERNAL]
"""Marks a parameter that the service sets itself. Error messages and the manual omit it.

A presets file can still set such a parameter, because existing files may contain it.
"""


@dataclass(frozen=True, slots=True)
class FileKey:
    """Marks a parameter in base64. In a presets file, the key *name* takes a path instead."""

    name: str


class FileContent(str):
    """A file in base64, with the *key* that named the file, so that an error can name that key."""

    __slots__ = ("key",)
    key: str

    @classmethod
    def named_by(cls, key: str, base64: str) -> Self:
        content = cls(base64)
        content.key = key
        return content


def is_internal(field: FieldInfo) -> bool:
    return _INTERNAL in field.metadata


def fields_of(annotation: Any) -> Mapping[str, Any]:
    """Return the keys of all tables that *annotation* allows, with their annotations."""
    fields = _model_fields(annotation)
    return {name: field.annotation for name, field in fields.items() if not field.exclude}


def documented_keys(annotation: Any) -> list[str]:
    """Return the keys that a person may write into a table of the type *annotation*, sorted."""
    keys = []
    for name, field in _model_fields(annotation).items():
        if field.exclude or is_internal(field):
            continue
        keys.append(name)
        keys += [marker.name for marker in field.metadata if isinstance(marker, FileKey)]
    return sorted(keys)


def internal_keys(value: Any, annotation: Any) -> Iterator[str]:
    """Yield the path of each internal key in *value*, a table of the type *annotation*."""
    if not isinstance(value, Mapping):
        return
    for name, field in _model_fields(annotation).items():
        if name not in value:
            continue
        if is_internal(field):
            yield name
        else:
            for path in internal_keys(value[name], field.annotation):
                yield f"{name}.{path}"


def _model_fields(annotation: Any) -> dict[str, FieldInfo]:
    fields: dict[str, FieldInfo] = {}
    for model in models_in(annotation):
        fields |= model.model_fields
    return fields
