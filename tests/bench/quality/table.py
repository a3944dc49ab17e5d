"""The rows of the table that ``detection_quality.py`` prints."""

from collections.abc import Iterable
from typing import NamedTuple


class Row(NamedTuple):
    """What was looked for, and how well it was found."""

    name: str
    recall: str
    false_alarms: str
    missed: str = ""


def share(count: int, total: int) -> str:
    """Return a cell such as ``83 % of 248``. Shares near 0 or 100 % keep a decimal."""
    if not total:
        return "no cases"
    percent = 100 * count / total
    digits = 1 if 0 < percent < 10 or 99 < percent < 100 else 0
    return f"{percent:.{digits}f} % of {total:,}"


def markdown(rows: Iterable[Row]) -> str:
    lines = ["| Looking for | Recall | False alarms | What stays missed |", "|---|--:|--:|---|"]
    lines += [f"| {' | '.join(row)} |" for row in rows]
    return "\n".join(lines)
