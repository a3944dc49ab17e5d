"""Ask a process for its readiness until it gives the expected response.

Each check of ``/readyz`` times out after 2 s, so on a busy machine any single response may report
a healthy server as failed, or lack the reason of a real failure.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass

import aiohttp

from support.waiting import until

PROBE_INTERVAL_S = 0.1  # each probe makes the process check all its servers


@dataclass(frozen=True, slots=True)
class ReadinessReport:
    """A response of ``/readyz``."""

    status: int
    checks: Mapping[str, str]
    expires: Mapping[str, str]

    @property
    def is_ready(self) -> bool:
        return self.status == 200

    @property
    def failures(self) -> dict[str, str]:
        """The reason of each check that fails."""
        return {name: result for name, result in self.checks.items() if result != "ok"}

    def reports(self, check: str, text: str) -> bool:
        """Return whether *check* is listed, and its result contains *text*."""
        return check in self.checks and text in self.checks[check]


async def until_readiness(
    http: aiohttp.ClientSession,
    url: str,
    is_expected: Callable[[ReadinessReport], bool],
    *,
    headers: Mapping[str, str] | None = None,
) -> ReadinessReport:
    """Return the first expected response of the process at *url*, which need not listen yet."""
    latest: ReadinessReport | None = None

    async def expected() -> ReadinessReport | None:
        nonlocal latest
        with suppress(aiohttp.ClientConnectionError):
            async with http.get(f"{url}/readyz", headers=headers) as response:
                body = await response.json()
            latest = ReadinessReport(response.status, body["checks"], body.get("expires") or {})
            if is_expected(latest):
                return latest
        return None

    try:
        found = await until(expected, interval_s=PROBE_INTERVAL_S)
    except AssertionError as error:
        error.add_note(f"the last response of {url}: {latest}")
        raise
    assert found is not None
    return found
