"""Warnings about presets that are valid, but probably do not do what their author expects."""

from collections.abc import Iterator
from typing import Any, NamedTuple, Protocol, runtime_checkable

from photo_pipeline.domain.presets.keys import internal_keys
from photo_pipeline.domain.stage import Parameters


class PresetWarning(NamedTuple):
    """A *problem* with the value of *key*, a path such as ``shop.watermark.opacity``."""

    key: str
    problem: str
    remedy: str


@runtime_checkable
class HasWarnings(Protocol):
    """Parameters that find their own warnings. The keys are relative to the stage's table."""

    def preset_warnings(self) -> Iterator[PresetWarning]: ...


def stage_warnings(table: Any, parameters: Parameters, location: str) -> Iterator[PresetWarning]:
    """Yield the warnings about the *table* at *location*, which was validated as *parameters*."""
    for key in internal_keys(table, type(parameters)):
        yield PresetWarning(
            key=f"{location}.{key}",
            problem="this key is internal, and the service sets it where it is needed",
            remedy="remove it; docs/reference/preset-parameters.md lists the keys of a preset",
        )
    if isinstance(parameters, HasWarnings):
        for warning in parameters.preset_warnings():
            yield warning._replace(key=f"{location}.{warning.key}")
