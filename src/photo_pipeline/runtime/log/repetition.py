"""Rate-limit warnings that a library repeats many times a second."""

import logging
import time
from typing import Final, override

INTERVAL_S: Final = 1.0
_MAX_KINDS: Final = 1000  # bounds the memory, because some messages differ every time


class OncePerSecond(logging.Filter):
    """Passes each kind of warning once a second, and adds how many repetitions it has dropped.

    For example, asyncio logs up to a hundred tracebacks a second while a process has too many open
    files.
    """

    def __init__(self) -> None:
        super().__init__()
        # For each kind of warning: when it last passed, and how many were dropped since.
        self._seen: dict[tuple[object, ...], tuple[float, int]] = {}

    @override
    def filter(self, record: logging.LogRecord) -> bool:
        if record.levelno < logging.WARNING:
            return True
        exception = record.exc_info[0] if record.exc_info else None
        first_line, _, _ = str(record.msg).partition("\n")
        kind = record.name, first_line, exception
        passed_at, left_out = self._seen.get(kind, (float("-inf"), 0))
        now = time.monotonic()
        if now < passed_at + INTERVAL_S:
            self._seen[kind] = passed_at, left_out + 1
            return False
        if len(self._seen) >= _MAX_KINDS:
            self._seen.clear()
        self._seen[kind] = now, 0
        if left_out:
            record.msg = f"{record.msg} ({left_out} more were left out)"
        return True
