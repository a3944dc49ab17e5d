"""Check that each path in a ``Change`` names a field of ``Photo``.

MongoDB would store a misspelled path, and nothing would read it. So the stores of the tests check
every change that they apply.
"""

from collections.abc import Mapping, Sequence
from functools import cache
from types import UnionType
from typing import Annotated, Any, TypeAliasType, get_args, get_origin

import pytest
from pydantic import BaseModel

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.removal.trash import SAVED_FIELDS


def check_paths(*changes: Change) -> None:
    """Fail the test, in a way that no ``except Exception`` of the service catches."""
    for change in changes:
        for path in (*change.sets, *change.increments, *change.expects, change.slots):
            if not is_path(path):
                pytest.fail(f"{change.entry.type} uses {path}, which is no field of Photo")


@cache
def is_path(path: str) -> bool:
    names = path.removeprefix(f"{SAVED_FIELDS}.").split(".")  # the trash has fields of the photo
    return _has_path(Photo, names)


def _has_path(kind: Any, names: Sequence[str]) -> bool:
    if not names or kind is Any:
        return True
    if isinstance(kind, TypeAliasType):
        return _has_path(kind.__value__, names)
    origin = get_origin(kind)
    if origin in (UnionType, Annotated):
        return any(_has_path(each, names) for each in get_args(kind))
    name, *rest = names
    if origin in (Mapping, dict):
        _, value_kind = get_args(kind)
        return _has_path(value_kind, rest)
    if isinstance(kind, type) and issubclass(kind, BaseModel) and name in kind.model_fields:
        return _has_path(kind.model_fields[name].annotation, rest)
    return False
