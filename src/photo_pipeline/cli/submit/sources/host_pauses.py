"""Pause all requests to a host that has sent ``Retry-After``."""

from asyncio import sleep
from time import monotonic
from typing import Final

MAX_PAUSE_S: Final = 3600.0  # for a longer pause, fail instead of waiting


class HostPauses:
    """The time until which each host wants no requests."""

    def __init__(self) -> None:
        self._ends: dict[str, float] = {}

    def add(self, host: str, seconds: float) -> None:
        """Pause *host* for *seconds* from now, unless its pause is longer already."""
        self._ends[host] = monotonic() + max(seconds, self._left_s(host))

    async def wait(self, host: str) -> bool:
        """Wait until the pause of *host* ends; return False at once if it exceeds MAX_PAUSE_S."""
        while (left_s := self._left_s(host)) > 0:  # another response may extend the pause
            if left_s > MAX_PAUSE_S:
                return False
            await sleep(left_s)
        return True

    def _left_s(self, host: str) -> float:
        return self._ends[host] - monotonic() if host in self._ends else 0.0
