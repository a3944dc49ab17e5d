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
from typing import Final, NamedTuple

from pydantic import BaseModel, Field

from photo_pipeline.errors import SetupError

type Check = Callable[[], Awaitable[object]]

CHECK_TIMEOUT_S: Final = 2.0  # shorter than the usual probe timeout, so probes get the reasons


class FailedCheck(BaseModel):
    """A health check that fails in at least one running process."""

    check: str = Field(description="The check's name in `/readyz`.")
    reason: str = Field(description="Why it fails in the first process. The wording may change.")
    processes: list[str] = Field(description="The host name and process id of each process.")


def service_check(stage: str) -> str:
    """Return the name of the check that fails while *stage* waits for its service."""
    return f"{stage} service"


class _Fallback(NamedTuple):
    name: str
    check: Check


class Health:
    """The readiness checks of this process."""

    def __init__(self) -> None:
        self._checks: dict[str, Check] = {"start-up": _still_starting}
        self._need_broker: set[str] = set()
        self._optional: set[str] = set()
        self._fallbacks: dict[str, _Fallback] = {}  # by the name of the check that may fail
        self.serves_api = False  # a process that serves the API is ready without RabbitMQ
        self.expiries: dict[str, str] = {}

    @property
    def names(self) -> list[str]:
        return list(self._checks)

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
        self._fallbacks[name] = _Fallback(fallback, check)

    def expires(self, certificate: str, at: datetime) -> None:
        self.expiries[certificate] = at.isoformat()

    async def report(self) -> Mapping[str, str]:
        """Run all checks at once; return ``"ok"`` or the reason of the failure for each.

        If several checks fail for the same reason, the later ones say ``see <first check>``.
        """
        # Copy both, because a role that starts meanwhile adds checks and fallbacks.
        checks = dict(self._checks)
        fallbacks = dict(self._fallbacks)
        fallback_checks = {name: fallback.check for name, fallback in fallbacks.items()}
        results, fallback_results = await asyncio.gather(
            _run_all(checks), _run_all(fallback_checks)
        )
        report = _without_repeated_reasons(results)
        for name, fallback in fallbacks.items():
            if fallback_results[name] == "ok" and results[name] != "ok":
                report[fallback.name] = "ok"
        return report

    async def failures(self) -> dict[str, str]:
        """Run all checks at once; return the full reason of each that fails."""
        results = await _run_all(dict(self._checks))
        return {name: result for name, result in results.items() if result != "ok"}

    def is_ready(self, results: Mapping[str, str]) -> bool:
        may_fail = self._optional | (self._need_broker if self.serves_api else set())
        # A check may fail if its fallback passes. *results* lists only fallbacks that pass.
        may_fail |= {name for name, fallback in self._fallbacks.items() if fallback.name in results}
        return all(result == "ok" for name, result in results.items() if name not in may_fail)


def _without_repeated_reasons(results: Mapping[str, str]) -> dict[str, str]:
    """Return *results*, with ``see <name>`` in place of the reason of an earlier check."""
    report = {}
    earlier_failures: dict[str, str] = {}
    for name, result in results.items():
        report[name] = result
        for earlier_name, reason in earlier_failures.items():
            report[name] = report[name].replace(reason, f"see {earlier_name}")
        if result != "ok":
            earlier_failures[name] = result
    return report


async def _run_all(checks: Mapping[str, Check]) -> dict[str, str]:
    """Run *checks* concurrently; return ``"ok"`` or the reason of the failure, by name."""
    results = await asyncio.gather(*map(_result, checks.values()))
    return dict(zip(checks, results, strict=True))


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
