"""Find and load all stages and subscribers: the built-in ones, and those of installed packages.

A package declares them as entry points in the group STAGES or SUBSCRIBERS. An entry point maps the
name of the stage or subscriber to its module.

Every process should have the package. Without it, the API does not start if a preset names the
stage, and ``reconcile`` does not find photos whose message at that stage was lost. If no worker has
it, photos wait in the stage's queue. A module that fails to load ends only the roles that need it.
"""

import re
from collections.abc import Callable, Mapping
from functools import cache
from importlib import import_module
from importlib.metadata import EntryPoint, entry_points
from types import ModuleType
from typing import Final, TypeVar

from photo_pipeline.domain import pipeline
from photo_pipeline.errors import SetupError
from photo_pipeline.text.typed_text import find_word

STAGES: Final = "photo_pipeline.stages"
SUBSCRIBERS: Final = "photo_pipeline.subscribers"

_BUILT_IN: Final = {STAGES: pipeline.PIPELINE, SUBSCRIBERS: pipeline.SUBSCRIBERS}

_NAME: Final = re.compile("[a-z][a-z0-9_-]{0,39}")
"""Safe in the names of queues, in presets, on the command line and in metric labels."""
_RESERVED: Final = (
    *("api", "reconcile", "workers", "subscribers", "all", "none"),  # on the command line
    *("description", "gate", "serve"),  # in presets
)

T = TypeVar("T")


def stage_names() -> tuple[str, ...]:
    """Return the names of all stages; only ``stages.load_all`` knows the order of the pipeline."""
    return (*pipeline.PIPELINE, *_packaged()[STAGES])


def subscriber_names() -> tuple[str, ...]:
    """Return the names of all subscribers."""
    return (*pipeline.SUBSCRIBERS, *_packaged()[SUBSCRIBERS])


def load(group: str, name: str, read: Callable[[ModuleType], T]) -> T:
    """Import the module of a stage or subscriber, and return what *read* finds in it.

    Raises SetupError if the module of a package fails.
    """
    point = None if name in _BUILT_IN[group] else _packaged()[group].get(name)
    if point is None:
        return read(import_module(f"{group}.{name}"))
    try:
        return read(import_module(point.module))
    except Exception as error:
        reason = f"{type(error).__name__}: {error}"
        raise SetupError(f"{_title(point)} cannot be loaded: {reason}") from error


@cache
def _packaged() -> Mapping[str, Mapping[str, EntryPoint]]:
    """Return the entry points by group and name; raise SetupError if a name is invalid or taken.

    Takes about 30 ms, because it scans every installed package.
    """
    found: dict[str, dict[str, EntryPoint]] = {group: {} for group in _BUILT_IN}
    owners = dict.fromkeys((*_RESERVED, *pipeline.PIPELINE, *pipeline.SUBSCRIBERS), "the pipeline")
    errors = []
    points = entry_points()
    for point in sorted((p for group in found for p in points.select(group=group)), key=_title):
        if not _NAME.fullmatch(point.name):
            errors.append(
                f"{_title(point)}: its name must consist of a-z, 0-9, - and _ (at most 40 "
                "characters), and start with a letter"
            )
        elif same := find_word(point.name, owners):
            errors.append(f"{_title(point)}: {owners[same]} uses the name {same!r} already")
        else:
            found[point.group][point.name] = point
            owners[point.name] = _title(point)
    if errors:
        raise SetupError("\n".join(errors))
    return found


def _title(point: EntryPoint) -> str:
    kind = point.group.rpartition(".")[2].removesuffix("s")
    package = f" of package {point.dist.name} {point.dist.version}" if point.dist else ""
    return f"{kind} {point.name!r}{package}"
