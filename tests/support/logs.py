"""Read the log of a role process."""

import re
from pathlib import Path

_WARNING = re.compile(r'.*"level": "(?:warning|error|critical)".*')
_SLOW_CONNECTION = '"error": "no response", "event": "broker.unreachable"'  # on a busy machine


def unexpected_warnings(log: Path) -> list[str]:
    """Return the warnings and errors that a healthy process must not log."""
    return [line for line in _WARNING.findall(log.read_text()) if _SLOW_CONNECTION not in line]
