"""Send requests to the API as a Kubernetes Service does: only to replicas that are ready."""

import asyncio
import itertools
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from typing import Any, Never

import aiohttp

from support.deployment.manifests import roles
from support.servers.processes import RoleProcess


class Service:
    """The replicas of the API; ``url`` is that of a ready one, each in its turn."""

    def __init__(self, replicas: Sequence[RoleProcess]) -> None:
        probe = roles("base")["api"].main["readinessProbe"]
        self._path = probe["httpGet"]["path"]
        self._period_s: float = probe["periodSeconds"]
        self._timeout = aiohttp.ClientTimeout(probe["timeoutSeconds"])
        self._failures: int = probe["failureThreshold"]
        self._ready = dict.fromkeys((replica.url for replica in replicas), True)
        self._turns = itertools.count()
        self.probes = 0

    @property
    def url(self) -> str:
        ready = [url for url, is_ready in self._ready.items() if is_ready]
        assert ready, "Kubernetes has taken every replica out of the Service"
        return ready[next(self._turns) % len(ready)]

    async def probe(self, url: str, http: aiohttp.ClientSession) -> Never:
        """Ask one replica for its readiness, as the kubelet does."""
        failures = 0
        while True:
            status: Any = None
            with suppress(aiohttp.ClientError, TimeoutError):
                async with http.get(f"{url}{self._path}", timeout=self._timeout) as response:
                    status = response.status
            self.probes += 1
            failures = 0 if status == 200 else failures + 1
            if failures >= self._failures:
                self._ready[url] = False
            elif not failures:
                self._ready[url] = True
            await asyncio.sleep(self._period_s)


@asynccontextmanager
async def service(replicas: Sequence[RoleProcess]) -> AsyncIterator[Service]:
    """Probe *replicas* while the block runs."""
    async with aiohttp.ClientSession() as http:
        found = Service(replicas)
        tasks = [asyncio.create_task(found.probe(replica.url, http)) for replica in replicas]
        try:
            yield found
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
