"""Make the stages do nothing, to measure the rest of the pipeline.

Python runs this file at its start if its folder is on PYTHONPATH. Nothing imports it. The stages
keep their parameters, so that presets stay valid, and still read the original.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from photo_pipeline.domain.values.stage import ORIGINAL, Output, Parameters, Stage
from photo_pipeline.pipeline import stages

load = stages.load


def load_idle(name: str) -> Stage[Any]:
    """Load the stage *name* without its work."""
    return replace(
        load(name), transform=_nothing, reads=_original, writes=_no_picture, warm=_no_models
    )


def _nothing(_: Mapping[str, bytes], __: Parameters) -> Output:
    return Output()


def _original(_: Parameters) -> tuple[str, ...]:
    return (ORIGINAL,)


def _no_picture(_: Parameters) -> tuple[str, ...]:
    return ()


def _no_models() -> None:
    pass


stages.load = load_idle
