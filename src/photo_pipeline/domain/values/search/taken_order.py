"""The order by date taken: by local time in either direction, then undated photos, by id."""

import re
from datetime import date, datetime
from typing import Final, NamedTuple, Self

PHOTO_ID: Final = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"
FIRST_ID: Final = "00000000-0000-0000-0000-000000000000"
LAST_ID: Final = "ffffffff-ffff-ffff-ffff-ffffffffffff"
CURSOR: Final = f"(?:(?:[0-9]{{4}}-[0-9]{{2}}-[0-9]{{2}}T[0-9:p-]{{8,14}})?_)?{PHOTO_ID}"
"""Matches ``<id>``, or ``<taken_at>_<id>`` for the order by date taken. ``p`` replaces ``+``, which
a query string decodes as a space."""

_PERIOD: Final = re.compile(r"(\d{4})(?:-?(\d\d)(?:-?(\d\d))?)?", re.ASCII)
_TIME: Final = re.compile(r"(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?:(:\d\d)(?:\.\d+)?)?", re.ASCII)
AFTER_PERIOD: Final = "~"
"""A period, from a year down to a second, with this suffix sorts after all times within it."""


class TakenKey(NamedTuple):
    """A position in this order; ``taken_at`` is "" among the photos without a date."""

    taken_at: str
    id: str = LAST_ID

    @classmethod
    def before_day(cls, day: date) -> Self:
        """Return the position just before the latest photo of *day*, if the latest are first."""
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
    """Return a year, month, day, minute or second as the prefix of the times within it.

    Raises ValueError for any other text.
    """
    if time := _TIME.fullmatch(text):
        day, minute, second = time.groups("")
        prefix = f"{day}T{minute}{second}"
        begin = prefix
    else:
        found = _PERIOD.fullmatch(text)
        parts = [part for part in found.groups() if part] if found else []
        prefix = "-".join(parts)
        begin = "-".join([*parts, "01", "01"][:3])  # a missing month or day is 01
    try:
        datetime.fromisoformat(begin)
    except ValueError:
        raise ValueError(
            "must be a year, a month, a day, or a local time without a zone, such as 2019, "
            "2019-07-14 or 2019-07-14T10:42"
        ) from None
    return prefix
