"""The order by date taken: the latest local time first, then photos without a date, by id."""

import re
from datetime import date
from typing import Final, NamedTuple, Self

_ID: Final = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"
_LAST_ID: Final = "ffffffff-ffff-ffff-ffff-ffffffffffff"
CURSOR: Final = f"(?:(?:[0-9]{{4}}-[0-9]{{2}}-[0-9]{{2}}T[0-9:p-]{{8,14}})?_)?{_ID}"
"""Matches ``<id>``, or ``<taken_at>_<id>`` for the order by date taken. ``p`` replaces ``+``, which
a query string decodes as a space."""

_PERIOD: Final = re.compile(r"(\d{4})(?:-?(\d\d)(?:-?(\d\d))?)?", re.ASCII)
AFTER_PERIOD: Final = "~"
"""A year, month or day with this suffix sorts after all times in that period."""


class TakenKey(NamedTuple):
    """A position in this order; ``taken_at`` is "" among the photos without a date."""

    taken_at: str
    id: str = _LAST_ID

    @classmethod
    def before_day(cls, day: date) -> Self:
        """Return the position just before the latest photo of *day*."""
        return cls(f"{day}T24:00:00")  # later than every real time of that day

    @classmethod
    def parse(cls, cursor: str) -> Self:
        taken_at, _, photo_id = cursor.partition("_")
        return cls(taken_at.replace("p", "+"), photo_id)

    @property
    def cursor(self) -> str:
        """The cursor of the page that follows this position."""
        return f"{self.taken_at.replace('+', 'p')}_{self.id}"


def parse_period(text: str) -> str:
    """Return a day, month or year as the prefix of the times within it, or raise ValueError."""
    found = _PERIOD.fullmatch(text)
    parts = [part for part in found.groups() if part] if found else []
    first_day = "-".join([*parts, "01", "01"][:3])  # a missing month or day is 01
    try:
        date.fromisoformat(first_day)
    except ValueError:
        raise ValueError("must be a day, a month or a year, such as 2019-07-14 or 2019") from None
    return "-".join(parts)
