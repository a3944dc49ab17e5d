"""Keep MongoDB's time in this process, so that one clock orders the events of all hosts.

Use this clock for every time that another process reads. Use the host's clock only for times that
are compared outside the service: S3 signatures, webhook timestamps, certificates and file ages.
"""

import time
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Final

MAX_SKEW_S: Final = 1.0
"""A larger difference from MongoDB's clock is reported. NTP keeps it far below this."""

_skew_s = 0.0


@dataclass(frozen=True, slots=True)
class SkewRange:
    """How far the host's clock is ahead of MongoDB's; negative if it is behind.

    A measurement gives a range, because MongoDB reads its clock at some point of a round trip.
    """

    min_s: float
    max_s: float

    def nearest(self, skew_s: float) -> float:
        """Return the skew in this range that is nearest to *skew_s*."""
        return min(max(skew_s, self.min_s), self.max_s)


def skew_s() -> float:
    """Return how far the host's clock is known to be ahead; 0 before the first measurement."""
    return _skew_s


def adjust(measured: SkewRange) -> None:
    """Correct this clock just enough to agree with a measurement.

    So a slow response cannot spoil an exact measurement, and a correct clock is left alone.
    """
    global _skew_s  # noqa: PLW0603  # a process has one clock
    _skew_s = measured.nearest(_skew_s)


def unix_time() -> float:
    return time.time() - _skew_s


def now() -> datetime:
    return datetime.fromtimestamp(unix_time(), UTC)
