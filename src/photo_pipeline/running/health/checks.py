"""Readiness: a process is ready when the checks of the resources that it needs pass.

Load balancers send requests only to a process that is ready. The API accepts uploads and serves
photos without RabbitMQ, so a process that serves it is ready then, whatever else it runs. The same
holds while MongoDB has no primary, but a secondary from which the API serves public pictures.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime
from typing import Final

from photo_pipeline.errors import SetupError

Check = Callable[[], Awaitable[object]]

CHECK_TIMEOUT_S: Final = 2.0  # below the usual timeout of probes, so that they get the reasons


class Health:
    """The readiness checks of this process."""

    def __init__(self) -> None:
        self._checks: dict[str, Check] = {"start-up": _still_starting}
        self._need_broker: set[str] = set()
        self._optional: set[str] = set()
        self._fallbacks: dict[str, tuple[str, Check]] = {}
        self._serves_api = False
        self.expiries: dict[str, str] = {}

    def started(self) -> None:
        """Record that all roles have started; until then the process is not ready."""
        self._checks.pop("start-up", None)

    def serves_api(self) -> None:
        """Record that this process serves the API, and so is ready without RabbitMQ."""
        self._serves_api = True

    @contextmanager
    def watching(
        self, name: str, check: Check, *, needs_broker: bool = False, optional: bool = False
    ) -> Iterator[None]:
        """Include *check* while the block runs; it raises an error if the resource fails.

        *needs_broker*: it fails whenever RabbitMQ is unavailable. *optional*: the process stays
        ready, and only reports the failure.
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

        Only then does the report include it, as *fallback*.
        """
        self._fallbacks[name] = fallback, check

    def expires(self, certificate: str, at: datetime) -> None:
        """Record until when *certificate* is valid, for operators."""
        self.expiries[certificate] = at.isoformat()

    async def report(self) -> Mapping[str, str]:
        """Run all checks at once; return ``"ok"`` or the reason of the failure for each.

        A reason that several checks have is given once; the others refer to it.
        """
        names = list(self._checks)
        results, fallbacks = await asyncio.gather(
            asyncio.gather(*(_result(self._checks[name]) for name in names)),
            asyncio.gather(*(_result(check) for _, check in self._fallbacks.values())),
        )
        report = dict(zip(names, results, strict=True))
        for (name, (fallback, _)), result in zip(self._fallbacks.items(), fallbacks, strict=True):
            if result == "ok" != report[name]:
                report[fallback] = result
        for index, (name, reason) in enumerate(zip(names, results, strict=True), 1):
            for later in names[index:] if reason != "ok" else ():
                report[later] = report[later].replace(reason, f"see {name}")
        return report

    def is_ready(self, results: Mapping[str, str]) -> bool:
        """Return whether *results* of the checks make the process ready."""
        optional = self._optional | (self._need_broker if self._serves_api else set())
        optional |= {name for name, (other, _) in self._fallbacks.items() if other in results}
        return all(result == "ok" for name, result in results.items() if name not in optional)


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
