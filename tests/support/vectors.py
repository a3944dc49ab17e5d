"""Make vectors whose similarities a test chooses, and photos that have them."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

import numpy as np

from photo_pipeline.domain.rules.vectors import DIMENSIONS
from photo_pipeline.domain.values.stage import ORIGINAL, Output, Parameters, Stage
from support.pipeline import tiny_stage


def vector(cosine: float = 1.0) -> bytes:
    """Return a vector with this *cosine* to ``vector()``."""
    values = np.zeros(DIMENSIONS, "<f2")
    values[:2] = cosine, (1 - cosine**2) ** 0.5
    return values.tobytes()


class Detecting(Parameters):
    """Which vector the stage makes, if any, and whether faces count as blurred."""

    cosine: float | None = 1.0
    blur_faces: tuple[str, ...] = ()


def detection(*, tagged: bool = True) -> dict[str, Any]:
    """Return the facts of detection that show whether it has made a vector."""
    return {"detectors": {"tags": {"status": "run" if tagged else "not_run"}}}


def _detect(_: Mapping[str, bytes], parameters: Detecting) -> Output:
    output = Output(facts=detection(tagged=parameters.cosine is not None))
    return (
        output if parameters.cosine is None else replace(output, vector=vector(parameters.cosine))
    )


STAGES: Final[Mapping[str, Stage[Any]]] = {
    "first": tiny_stage(ORIGINAL, "one"),
    "detect": Stage(
        version=1, parameters=Detecting, transform=_detect, reads=lambda _: (ORIGINAL,)
    ),
}
