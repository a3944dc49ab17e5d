"""Readiness: a process is ready when the checks of the resources that it needs pass.

Load balancers send requests only to a process that is ready. The API accepts uploads and serves
photos without RabbitMQ, so a process with the API role stays ready during a RabbitMQ outage. It
also stays ready while MongoDB has no primary, if it can serve public pictures from a secondary.

The same checks feed ``GET /queues`` and the command ``check``: see ``roles/health_reports.py``.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime
from typing import Final

from pydantic import BaseModel, Field

from photo_pipeline.errors import SetupError

Check = Callable[[], Awaitable[object]]

CHECK_TIMEOUT_S: Final = 2.0  # shorter than the usual probe timeout, so probes get the reasons


class FailedCheck(BaseModel):
    """A health check that fails in at least one running process."""

    check: str = Field(description="The check's name in `/readyz`.")
    reason: str = Field(description="Why it fails in the first process. The wording may change.")
    processes: list[str] = Field(description="The host name and process id of each process.")


class Health:
    """The readiness checks of this process."""

    def __init__(self) -> None:
        self._checks: dict[str, Check] = {"start-up": _still_starting}
        self._need_broker: set[str] = set()
        self._optional: set[str] = set()
        self._fallbacks: dict[str, tuple[str, Check]] = {}
        self.serves_api = False  # a process that serves the API is ready without RabbitMQ
        self.expiries: dict[str, str] = {}

    def started(self) -> None:
        """Record that all roles have started; until then the process is not ready."""
        self._checks.pop("start-up", None)

    @contextmanager
    def watching(
        self, name: str, check: Check, *, needs_broker: bool = False, optional: bool = False
    ) -> Iterator[None]:
        """Include *check* while the block runs. *check* raises an error if its resource fails.

        Set *needs_broker* if the check fails whenever RabbitMQ is unavailable. The failure of an
        *optional* check is reported, but the process stays ready.
        """
        self._checks[name] = check
        if needs_broker:
            self._need_broker.add(name)
        if optional:
            self._optional.add(name)
        try:
            yield
        finally:
            del self._checks[name]
            self._need_broker.discard(name)
            self._optional.discard(name)

    def falls_back(self, name: str, fallback: str, check: Check) -> None:
        """Stay ready while the check *name* fails, as long as *check* passes.

        The report lists *check* under the name *fallback*, and only in that situation.
        """
        self._fallbacks[name] = fallback, check

    def expires(self, certificate: str, at: datetime) -> None:
        self.expiries[certificate] = at.isoformat()

    async def report(self) -> Mapping[str, str]:
        """Run all checks at once; return ``"ok"`` or the reason of the failure for each.

        If several checks fail for the same reason, the later ones say ``see <first check>``.
        """
        # Copy both, because a role that starts meanwhile adds checks and fallbacks.
        names = list(self._checks)
        fallbacks = dict(self._fallbacks)
        results, fallback_results = await asyncio.gather(
            asyncio.gather(*(_result(self._checks[name]) for name in names)),
            asyncio.gather(*(_result(check) for _, check in fallbacks.values())),
        )
        report = dict(zip(names, results, strict=True))
        for name, result in zip(fallbacks, fallback_results, strict=True):
            if result == "ok" and report[name] != "ok":
                fallback_name, _ = fallbacks[name]
                report[fallback_name] = result
        for index, (name, reason) in enumerate(zip(names, results, strict=True)):
            if reason != "ok":
                for later_name in names[index + 1 :]:
                    report[later_name] = report[later_name].replace(reason, f"see {name}")
        return report

    async def failures(self) -> dict[str, str]:
        """Run all checks at once; return the full reason of each that fails."""
        checks = dict(self._checks)
        results = await asyncio.gather(*map(_result, checks.values()))
        by_name = zip(checks, results, strict=True)
        return {name: result for name, result in by_name if result != "ok"}

    def is_ready(self, results: Mapping[str, str]) -> bool:
        may_fail = self._optional | (self._need_broker if self.serves_api else set())
        # A check may fail if its fallback passes. *results* lists only fallbacks that pass.
        may_fail |= {name for name, (fallback, _) in self._fallbacks.items() if fallback in results}
        return all(result == "ok" for name, result in results.items() if name not in may_fail)


async def _still_starting() -> None:
    raise SetupError("still starting")


async def _result(check: Check) -> str:
    try:
        async with asyncio.timeout(CHECK_TIMEOUT_S):
            await check()
    except TimeoutError:
        return f"no response within {CHECK_TIMEOUT_S:g} s"
    except Exception as error:  # noqa: BLE001  # any error means that the check failed
        return str(error) or type(error).__name__
    return "ok"
