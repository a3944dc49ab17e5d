from datetime import UTC, datetime

from photo_pipeline.api.streaming.throughput import WINDOW_S, StageThroughput
from photo_pipeline.domain.messages.bodies import StatusEvent
from photo_pipeline.domain.values.status import EventType


class Clock:
    """A clock that a test sets."""

    now = 1000.0

    def __call__(self) -> float:
        return self.now


def _event(type_: EventType, stage: str | None = "resize") -> StatusEvent:
    return StatusEvent(
        type=type_, photo_id="p", revision=1, at=datetime(2025, 1, 1, tzinfo=UTC), stage=stage
    )


def test_the_rate_is_that_of_the_last_minute() -> None:
    clock = Clock()
    throughput = StageThroughput(clock)
    clock.now += WINDOW_S
    for _ in range(30):
        throughput.record(_event(EventType.STAGE_DONE))
    assert throughput.per_second("resize") == 0.5
    assert throughput.per_second("detect") == 0
    clock.now += WINDOW_S
    throughput.record(_event(EventType.STAGE_DONE))
    assert throughput.per_second("resize") == round(31 / WINDOW_S, 3)
    clock.now += 0.1
    assert throughput.per_second("resize") == round(1 / WINDOW_S, 3)
    clock.now += WINDOW_S
    assert throughput.per_second("resize") == 0


def test_a_young_process_divides_by_its_age() -> None:
    clock = Clock()
    throughput = StageThroughput(clock)
    throughput.record(_event(EventType.STAGE_DONE))
    assert throughput.per_second("resize") == 1  # less than a second counts as one
    clock.now += 10
    assert throughput.per_second("resize") == 0.1


def test_only_finished_stages_count() -> None:
    throughput = StageThroughput(Clock())
    for type_ in EventType:
        if type_ is not EventType.STAGE_DONE:
            throughput.record(_event(type_))
    throughput.record(_event(EventType.STAGE_DONE, stage=None))
    assert throughput.per_second("resize") == 0
