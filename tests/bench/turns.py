"""Measure how fast workers empty a queue of photos.

All systems are measured in the same way, by their status documents and the CPU times of their
processes. The workers are suspended while the queue is filled.

The servers also work for the idle contenders, and for this module's polling. A turn without photos
measures that cost, which is then subtracted.
"""

import asyncio
import os
import signal
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

from pymongo import AsyncMongoClient
from pymongo.asynchronous.database import AsyncDatabase

from bench.processes import cpu_ms, family
from photo_pipeline.embedded.servers import EmbeddedServers

WORKERS: Final = 2  # processes for each queue
END_WITHIN_S: Final = 180.0  # ten times the longest turn
POLL_INTERVAL_S: Final = 0.05
MAX_IDLE_TURN_S: Final = 5.0  # idle roles repeat most of their checks within this time

Database = AsyncDatabase[dict[str, Any]]


@dataclass(frozen=True, slots=True)
class Turn:
    """The result of one turn; CPU times are per photo.

    ``cpu_ms`` includes ``broker_ms`` and ``database_ms``, but not what the servers need for the
    upload.
    """

    photos_per_s: float
    cpu_ms: float
    broker_ms: float = 0
    database_ms: float = 0
    upload_broker_ms: float = 0
    upload_database_ms: float = 0


@dataclass(frozen=True, slots=True)
class ServerTimes:
    """The CPU times of both servers in a period of *seconds*."""

    seconds: float
    broker_ms: float
    database_ms: float

    def since(self, earlier: ServerTimes) -> ServerTimes:
        return ServerTimes(
            self.seconds - earlier.seconds,
            self.broker_ms - earlier.broker_ms,
            self.database_ms - earlier.database_ms,
        )

    def per_photo(self, photos: int, idle: ServerTimes) -> ServerTimes:
        """Return the times for each of *photos*, less what the *idle* servers need meanwhile."""
        idle_periods = self.seconds / idle.seconds
        broker_ms = max(0, self.broker_ms - idle.broker_ms * idle_periods)
        database_ms = max(0, self.database_ms - idle.database_ms * idle_periods)
        return ServerTimes(self.seconds / photos, broker_ms / photos, database_ms / photos)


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
        with suspended(pids):
            before_upload = self._server_times()
            ids = await self.fill(photos)
            uploading = self._server_times().since(before_upload)
            workers_before_ms = cpu_ms(pids)
            before_work = self._server_times()
            start = datetime.now(UTC)
        await self._ended(ids)
        workers_ms = cpu_ms(pids) - workers_before_ms
        working = self._server_times().since(before_work)
        end = await self._last_end(ids)
        idle = await self._idle_turn(min(working.seconds, MAX_IDLE_TURN_S), ids[-1])
        upload = uploading.per_photo(len(ids), idle)
        work = working.per_photo(len(ids), idle)
        return Turn(
            photos_per_s=len(ids) / (end - start).total_seconds(),
            cpu_ms=workers_ms / len(ids) + work.broker_ms + work.database_ms,
            broker_ms=work.broker_ms,
            database_ms=work.database_ms,
            upload_broker_ms=upload.broker_ms,
            upload_database_ms=upload.database_ms,
        )

    def _server_times(self) -> ServerTimes:
        broker = family(self.servers.rabbitmq.pid)
        database = family(self.servers.mongod.pid)
        return ServerTimes(time.monotonic(), cpu_ms(broker), cpu_ms(database))

    async def _idle_turn(self, seconds: float, photo_id: str) -> ServerTimes:
        """Measure the servers while there is no work, but the same polling as in a real turn."""
        before = self._server_times()
        while time.monotonic() < before.seconds + seconds:
            await self._count_ended([photo_id])
            await asyncio.sleep(POLL_INTERVAL_S)
        return self._server_times().since(before)

    async def _ended(self, ids: Sequence[str]) -> None:
        async with asyncio.timeout(END_WITHIN_S):
            # Querying only the last photo first costs the database little.
            for some in (ids[-1:], ids):
                while await self._count_ended(some) < len(some):
                    await asyncio.sleep(POLL_INTERVAL_S)

    async def _count_ended(self, ids: Sequence[str]) -> int:
        ended = {"_id": {"$in": ids}, "status": {"$in": ["done", "failed"]}}
        return await self.database["photos"].count_documents(ended)

    async def _last_end(self, ids: Sequence[str]) -> datetime:
        found = await self.database["photos"].find({"_id": {"$in": ids}}).to_list()
        if failed := [document for document in found if document["status"] != "done"]:
            raise RuntimeError(f"{len(failed)} photos failed: {failed[0]}")
        end: datetime = max(document["finished_at"] for document in found)
        return end


@contextmanager
def suspended(pids: Sequence[int]) -> Iterator[None]:
    """Suspend the processes *pids* while the block runs."""
    _send(signal.SIGSTOP, pids)
    try:
        yield
    finally:
        _send(signal.SIGCONT, pids)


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
