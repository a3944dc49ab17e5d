"""Read the event loop lag of a role from its metrics."""

import re
from collections.abc import Mapping
from typing import Final

import aiohttp

from bench.processes import Role

_BUCKET: Final = re.compile(r'photo_event_loop_lag_seconds_bucket\{le="([^"]+)"\} (\S+)')

Lag = Mapping[float, float]
"""Number of measurements with at most this lag, by seconds."""


async def read_lag(role: Role, http: aiohttp.ClientSession) -> Lag:
    """Return the histogram of *role* since its start."""
    async with http.get(f"{role.url}/metrics") as response:
        found = _BUCKET.findall(await response.text())
    return {float(seconds): float(looks) for seconds, looks in found}


def p99_ms(before: Lag, after: Lag) -> float:
    """Return the 99th percentile of the lag between two readings, in milliseconds.

    It is the upper end of a histogram bucket.
    """
    looks = {seconds: after[seconds] - before[seconds] for seconds in sorted(after)}
    wanted = 0.99 * looks[float("inf")]
    return next(seconds for seconds, late in looks.items() if late >= wanted) * 1000
