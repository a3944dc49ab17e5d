"""The stage ``sleep``: it takes time but no CPU, like a call to a service."""

import random
import time
from collections.abc import Mapping

from photo_pipeline.domain.values.stage import ORIGINAL, Output, Parameters, Stage


class SleepParameters(Parameters):
    mean_s: float
    variant: int = 0  # another value keeps a job from reusing the result


def _sleep(_: Mapping[str, bytes], parameters: SleepParameters) -> Output:
    time.sleep(parameters.mean_s * random.uniform(0.75, 1.25))  # noqa: S311
    return Output()


STAGE = Stage(
    version=1,
    parameters=SleepParameters,
    transform=_sleep,
    reads=lambda _: (ORIGINAL,),
    confined=False,
)
