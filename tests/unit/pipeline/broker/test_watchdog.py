"""The decision whether a consumer is stuck."""

import pytest

from photo_pipeline.pipeline.broker.queue_counts import QueueCount
from photo_pipeline.pipeline.broker.watchdog import (
    MIN_OBSERVATIONS,
    ConsumerState,
    Observation,
    diagnosis,
)


def _observation(
    *,
    consumers: int = 1,
    ready: int = 0,
    arrived: int = 0,
    free: bool = True,
    responded: bool = True,
) -> Observation:
    own = ConsumerState(queue="q", arrived=arrived, in_progress=0, free=free)
    return Observation(own, QueueCount(ready=ready, consumers=consumers) if responded else None)


DEAD = {
    "cancelled": _observation(consumers=0, ready=1),
    "starving": _observation(ready=3),
    "unresponsive": _observation(responded=False),
}


@pytest.mark.parametrize("kind", DEAD)
def test_a_fault_in_every_observation_is_reported(kind: str) -> None:
    assert diagnosis([DEAD[kind]] * MIN_OBSERVATIONS)


@pytest.mark.parametrize("kind", DEAD)
def test_a_fault_that_one_observation_contradicts_is_not_reported(kind: str) -> None:
    assert diagnosis([DEAD[kind]] * (MIN_OBSERVATIONS - 1)) is None
    for n in range(MIN_OBSERVATIONS):
        observations = [DEAD[kind]] * MIN_OBSERVATIONS
        observations[n] = _observation()
        assert diagnosis(observations) is None


@pytest.mark.parametrize(
    "observations",
    [
        [_observation()] * MIN_OBSERVATIONS,
        [_observation(consumers=0)] * MIN_OBSERVATIONS,  # a cluster during an upgrade to 4.3
        [_observation(ready=9, free=False)] * MIN_OBSERVATIONS,  # busy: it takes no more
        [_observation(ready=9, arrived=n) for n in range(MIN_OBSERVATIONS)],  # messages arrive
        [_observation(ready=9, arrived=0 if n == 0 else 1) for n in range(MIN_OBSERVATIONS)],
    ],
    ids=["idle", "idle and not counted", "full", "busy", "one arrived"],
)
def test_healthy_consumer_has_no_fault(observations: list[Observation]) -> None:
    assert diagnosis(observations) is None
