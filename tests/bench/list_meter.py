"""Measure a request against a list of as many of the newest photos.

Both take turns, and nothing is cached. The cost is the CPU time of MongoDB and of this process,
which has the API and a client that does not parse the response.
"""

import statistics
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any, Final

import aiohttp
from aiohttp.test_utils import TestServer

from bench.processes import cpu_ms
from photo_pipeline.api.access.api_keys.keys import Keyring, parse_keys
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.recent import RecentResponses
from photo_pipeline.storage.mongo.access.credentials import MongoShares
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import World

ROUNDS: Final = 15


@dataclass(frozen=True, slots=True)
class Meter:
    """Measures requests to the API that has the store *photos*."""

    operator: Caller
    photos: MongoPhotos
    recent: RecentResponses
    mongod_pid: int

    async def cost_ms(self, caller: Caller, path: str) -> float:
        self.photos._summaries._cache.clear()
        self.photos._summaries._visitors_cache.clear()
        self.recent._entries.clear()
        begin = self._cpu_ms()
        async with caller.request("GET", path, raise_for_status=True) as response:
            await response.read()
        return self._cpu_ms() - begin

    def _cpu_ms(self) -> float:
        return time.process_time() * 1000 + cpu_ms([self.mongod_pid])

    async def ratio(self, caller: Caller, path: str, rounds: int = ROUNDS) -> float:
        """Return the cost of the list at *path*, relative to as many of the newest photos."""
        count = len((await caller.json(path))["items"])
        return await self.times_list(caller, path, count, rounds)

    async def times_list(self, caller: Caller, path: str, count: int, rounds: int) -> float:
        """Return the cost of *path*, relative to a list of the newest *count* photos."""
        newest = f"/photos?limit={count}"
        ratios = [
            await self.cost_ms(caller, path) / await self.cost_ms(self.operator, newest)
            for _ in range(rounds)
        ]
        return statistics.median(ratios)


@asynccontextmanager
async def serving(database: Database, mongod_pid: int) -> AsyncIterator[Meter]:
    world: Any = World()
    world.photos = MongoPhotos(database)
    world.shares = MongoShares(database)
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    app = api_over(world, access=access)
    async with TestServer(app) as server, aiohttp.ClientSession() as http:
        operator = Caller(http, str(server.make_url("")), OPERATOR)
        yield Meter(operator, world.photos, app[SERVICES].recent, mongod_pid)
