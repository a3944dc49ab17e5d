"""Find and load all stages and subscribers: the built-in ones, and those of installed packages.

A package declares them as entry points in the group STAGES or SUBSCRIBERS. An entry point maps the
name of the stage or subscriber to its module.

Install the package for every process. Without it, the API does not start if a preset names its
stage, ``reconcile`` cannot recover that stage's lost messages, and workers leave photos waiting in
the stage's queue. A module that fails to load stops only the roles that need it.
"""

import re
from collections.abc import Callable, Mapping
from functools import cache
from importlib import import_module
from importlib.metadata import EntryPoint, entry_points
from types import ModuleType
from typing import Final

from photo_pipeline.domain.values import pipeline
from photo_pipeline.errors import SetupError
from photo_pipeline.runtime.text.user_input import find_word

STAGES: Final = "photo_pipeline.stages"
SUBSCRIBERS: Final = "photo_pipeline.subscribers"

_BUILT_IN: Final = {STAGES: pipeline.PIPELINE, SUBSCRIBERS: pipeline.SUBSCRIBERS}
_BUILT_IN_PACKAGE: Final = {
    STAGES: "photo_pipeline.pipeline.stages",
    SUBSCRIBERS: "photo_pipeline.pipeline.subscribers",
}

_NAME: Final = re.compile("[a-z][a-z0-9_-]{0,39}")
"""Such names are safe in queue names, presets, metric labels and on the command line."""
_RESERVED: Final = (
    *("api", "reconcile", "workers", "subscribers", "all", "none"),  # on the command line
    *("description", "gate", "serve"),  # in presets
)
"""Reserving a further name would stop installations whose extension has it. So the newer role
``search`` and the newer preset key ``on_demand`` are not listed."""


def stage_names() -> tuple[str, ...]:
    """Return the names of all stages; only ``stages.load_all`` knows the order of the pipeline."""
    return (*pipeline.PIPELINE, *_entry_points()[STAGES])


def subscriber_names() -> tuple[str, ...]:
    return (*pipeline.SUBSCRIBERS, *_entry_points()[SUBSCRIBERS])


def search_role_name() -> str:
    """Return ``search``, or ``built-in-search`` if an extension has taken that name."""
    others = (*stage_names(), *subscriber_names())
    return "built-in-search" if find_word("search", others) else "search"


def load[T](group: str, name: str, read: Callable[[ModuleType], T]) -> T:
    """Import the module of a stage or subscriber, and return what *read* finds in it.

    Raises SetupError if the module of a package fails.
    """
    point = None if name in _BUILT_IN[group] else _entry_points()[group].get(name)
    if point is None:
        return read(import_module(f"{_BUILT_IN_PACKAGE[group]}.{name}"))
    try:
        return read(import_module(point.module))
    except Exception as error:
        reason = f"{type(error).__name__}: {error}"
        raise SetupError(f"{_describe(point)} cannot be loaded: {reason}") from error


@cache  # scanning every installed package takes about 30 ms
def _entry_points() -> Mapping[str, Mapping[str, EntryPoint]]:
    """Return the entry points by group and name; raise SetupError if a name is invalid or taken."""
    by_group: dict[str, dict[str, EntryPoint]] = {group: {} for group in _BUILT_IN}
    used_by = dict.fromkeys((*_RESERVED, *pipeline.PIPELINE, *pipeline.SUBSCRIBERS), "the pipeline")
    errors = []
    installed = entry_points()
    points = (point for group in by_group for point in installed.select(group=group))
    for point in sorted(points, key=_describe):
        if not _NAME.fullmatch(point.name):
            errors.append(
                f"{_describe(point)}: its name must consist of a-z, 0-9, - and _ (at most 40 "
                "characters), and start with a letter"
            )
        elif taken := find_word(point.name, used_by):  # ignores separators and letter case
            errors.append(f"{_describe(point)}: {used_by[taken]} uses the name {taken!r} already")
        else:
            by_group[point.group][point.name] = point
            used_by[point.name] = _describe(point)
    if errors:
        raise SetupError("\n".join(errors))
    return by_group


def _describe(point: EntryPoint) -> str:
    kind = "stage" if point.group == STAGES else "subscriber"
    package = f" of package {point.dist.name} {point.dist.version}" if point.dist else ""
    return f"{kind} {point.name!r}{package}"
