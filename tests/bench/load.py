"""Send requests to a server, check every response, and measure the server's CPU time."""

import asyncio
import itertools
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

import aiohttp

from bench.processes import cpu_ms, family

CONNECTIONS: Final = 16


@dataclass(frozen=True, slots=True)
class View:
    """A request, and the response that it must get."""

    url: str
    body: bytes
    headers: Mapping[str, str] = field(default_factory=dict)
    status: int = 200


@dataclass(frozen=True, slots=True)
class Cost:
    """The CPU milliseconds of one request."""

    server_ms: float
    database_ms: float

    @property
    def cpu_ms(self) -> float:
        """The sum of both."""
        return self.server_ms + self.database_ms


class Load:
    """Requests for the processes *server*; each turn continues where the last one stopped."""

    def __init__(
        self, server: Sequence[int], views: Iterable[View], database: Sequence[int] = ()
    ) -> None:
        self._parts = (server, database)
        self._views = itertools.cycle(views)

    async def turn(self, requests: int, connections: int = CONNECTIONS) -> Cost:
        """Send the next *requests*, and return the cost of one."""
        parts = [[pid for root in roots for pid in family(root)] for roots in self._parts]
        views = itertools.islice(self._views, requests)
        async with aiohttp.ClientSession() as http:
            before = [cpu_ms(pids) for pids in parts]
            async with asyncio.TaskGroup() as group:
                for _ in range(connections):
                    group.create_task(_request_all(views, http))
            used = [cpu_ms(pids) - start for pids, start in zip(parts, before, strict=True)]
        return Cost(*(ms / requests for ms in used))


async def _request_all(views: Iterable[View], http: aiohttp.ClientSession) -> None:
    for view in views:
        async with http.get(view.url, headers=view.headers, allow_redirects=False) as response:
            body = await response.read()
        if (response.status, body) != (view.status, view.body):
            raise RuntimeError(f"wrong response to {view.url}: {response.status} {body[:300]!r}")
