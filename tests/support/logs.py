"""Read the log of a role process."""

import re
from pathlib import Path

_WARNING = re.compile(r'.*"level": "(?:warning|error|critical)".*')


def unexpected_warnings(log: Path) -> list[str]:
    """Return the warnings and errors that a healthy process must not log."""
    return _WARNING.findall(log.read_text())
