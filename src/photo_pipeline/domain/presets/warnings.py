"""Warnings about presets that are valid, but probably do not do what their author expects."""

from collections.abc import Collection, Iterator, Sequence
from typing import Any, NamedTuple, Protocol, runtime_checkable

from photo_pipeline.domain.presets.keys import internal_keys
from photo_pipeline.domain.presets.stored import (
    SERVED,
    StoredStages,
    blur_lists,
    renditions_to_blur,
    review_stages,
    unmarked_access,
)
from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.domain.values.stage import Parameters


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


def blur_warnings(
    name: str, stages: StoredStages, for_visitors: Collection[str]
) -> Iterator[PresetWarning]:
    """Yield a warning if the preset *name* blurs only pictures that its watermark restricts."""
    if unmarked_access(stages) == SERVED:
        return
    to_blur = renditions_to_blur(stages)
    if any(each.endswith("-watermarked") or each in for_visitors for each in to_blur):
        return
    for key in sorted(blur_lists(stages)):
        yield PresetWarning(
            key=f"{name}.detect.{key}",
            problem="the watermark restricts all these copies, so no picture is public",
            remedy='list watermarked renditions, such as "1280-watermarked", '
            "or write watermark = false",
        )


def gate_warnings(
    name: str, gate: Gate, stages: StoredStages, judges: Sequence[str]
) -> Iterator[PresetWarning]:
    """Yield the warnings about checks of the preset *name* that hold no photo.

    *judges* are the stages that set ``Stage.judge``.
    """
    listed = review_stages(stages)
    if gate is Gate.OFF:
        if listed:
            yield PresetWarning(
                key=f"{name}.detect.review_stages",
                problem="the preset has no gate, so the flags of these stages hold no photo",
                remedy='set gate = "hold"',
            )
        return
    for stage in judges:
        if "detect" not in judges:
            yield PresetWarning(
                key=f"{name}.{stage}",
                problem="the gate ignores Stage.judge of this stage, and so passes no photo",
                remedy="run detect with the detector unsafe, let the stage return Output.flags, "
                "and list it in detect.review_stages",
            )
        elif stage != "detect" and stage not in listed:
            yield PresetWarning(
                key=f"{name}.{stage}",
                problem="the gate ignores Stage.judge of this stage, so the stage holds no photo",
                remedy="let the stage return Output.flags, and list it in detect.review_stages",
            )
