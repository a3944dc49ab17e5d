"""The clock of a process follows measurements of its skew."""

from datetime import UTC, datetime, timedelta

import pytest

from photo_pipeline import clock
from photo_pipeline.clock import SkewRange
from photo_pipeline.domain.photo import created_at, new_photo_id, utc_now


@pytest.fixture(autouse=True)
def unmeasured(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(clock, "_skew_s", 0.0)


def test_correct_clock_is_left_alone() -> None:
    clock.adjust(SkewRange(-0.002, 0.7))
    assert clock.skew_s() == 0


def test_slow_response_keeps_an_exact_measurement() -> None:
    clock.adjust(SkewRange(29.999, 30.001))
    clock.adjust(SkewRange(27, 31))
    assert clock.skew_s() == 29.999


def test_correction_ends_when_the_host_clock_is_set() -> None:
    clock.adjust(SkewRange(-30.001, -29.999))
    clock.adjust(SkewRange(-0.001, 0.001))
    assert clock.skew_s() == -0.001


@pytest.mark.parametrize("skew_s", [3600, -3600])
def test_times_and_ids_are_corrected(skew_s: int) -> None:
    clock.adjust(SkewRange(skew_s, skew_s))
    expected = datetime.now(UTC) - timedelta(seconds=skew_s)
    ids = [new_photo_id() for _ in range(100)]
    assert ids == sorted(ids)
    assert abs(created_at(ids[0]) - expected) < timedelta(minutes=1)
    assert abs(utc_now() - expected) < timedelta(minutes=1)
