"""Measure how fast workers empty a queue of photos.

All systems are measured in the same way, by their status documents and the CPU times of their
processes. The workers are suspended while the queue is filled.
"""

import asyncio
import os
import signal
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

from pymongo import AsyncMongoClient
from pymongo.asynchronous.database import AsyncDatabase

from bench.processes import cpu_ms, family
from photo_pipeline.tools.embedded.servers import EmbeddedServers

WORKERS: Final = 2  # processes for each queue, and of the floor
END_WITHIN_S: Final = 180.0  # ten times the longest turn
POLL_INTERVAL_S: Final = 0.05
WRITES: Final = ("insert", "update", "findAndModify", "delete", "bulkWrite")

Database = AsyncDatabase[dict[str, Any]]


@dataclass(frozen=True, slots=True)
class Turn:
    """The result of one turn; CPU times and status writes are per photo.

    ``cpu_ms`` includes ``broker_ms`` and ``database_ms``.
    """

    photos_per_s: float
    cpu_ms: float
    status_writes: float = 0
    broker_ms: float = 0
    database_ms: float = 0


Contender = Callable[[Sequence[Path]], Awaitable[Turn]]


@dataclass(frozen=True, slots=True, kw_only=True)
class Workers:
    """The process ids of running workers, and how to measure them.

    ``fill`` queues photos and returns their ids. The status documents are in the collection
    ``photos`` of *database*.
    """

    pids: Sequence[int]
    fill: Callable[[Sequence[Path]], Awaitable[Sequence[str]]]
    database: Database
    servers: EmbeddedServers

    async def __call__(self, photos: Sequence[Path]) -> Turn:
        """Measure one turn with *photos*; the CPU time includes broker and database."""
        pids = [pid for root in self.pids for pid in family(root)]
        parts = (pids, family(self.servers.rabbitmq.pid), family(self.servers.mongod.pid))
        _send(signal.SIGSTOP, pids)
        try:
            ids = await self.fill(photos)
            writes, before = await self._writes(), [cpu_ms(part) for part in parts]
            start = datetime.now(UTC)
        finally:
            _send(signal.SIGCONT, pids)
        await self._ended(ids)
        used = [(cpu_ms(part) - ms) / len(ids) for part, ms in zip(parts, before, strict=True)]
        writes = await self._writes() - writes
        end = await self._last_end(ids)
        seconds = (end - start).total_seconds()
        return Turn(len(ids) / seconds, sum(used), writes / len(ids), *used[1:])

    async def _ended(self, ids: Sequence[str]) -> None:
        async with asyncio.timeout(END_WITHIN_S):
            for some in (
                ids[-1:],
                ids,
            ):  # querying only the last photo first costs the database little
                wanted = {"_id": {"$in": some}, "status": {"$in": ["done", "failed"]}}
                while await self.database["photos"].count_documents(wanted) < len(some):
                    await asyncio.sleep(POLL_INTERVAL_S)

    async def _last_end(self, ids: Sequence[str]) -> datetime:
        found = await self.database["photos"].find({"_id": {"$in": ids}}).to_list()
        if failed := [document for document in found if document["status"] != "done"]:
            raise RuntimeError(f"{len(failed)} photos failed: {failed[0]}")
        end: datetime = max(document["finished_at"] for document in found)
        return end

    async def _writes(self) -> int:
        """Return how many write commands the database has executed."""
        status: Mapping[str, Any] = await self.database.command("serverStatus")
        commands = status["metrics"]["commands"]
        return sum(int(commands.get(name, {}).get("total", 0)) for name in WRITES)


def _send(number: signal.Signals, pids: Iterable[int]) -> None:
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)


def database_url(servers: EmbeddedServers, name: str) -> str:
    """Return the URL of the database called *name*."""
    base_url, _, query = servers.mongo_url.partition("?")
    return f"{base_url.rpartition('/')[0]}/{name}?{query}"


def open_database(url: str) -> Database:
    """Connect to the database of *url*."""
    client: AsyncMongoClient[dict[str, Any]] = AsyncMongoClient(url, tz_aware=True)
    return client.get_default_database()
