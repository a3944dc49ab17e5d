"""Keep the index in step with the collection of vectors, and off the event loop.

Beyond about five million photos, replace this module with a vector database, such as Qdrant or
``$vectorSearch`` of MongoDB 8.2 with mongot. The stored vectors (768 little-endian float16 values)
can be copied as they are.
"""

import asyncio
from collections.abc import Callable
from concurrent.futures import Executor
from datetime import datetime, timedelta
from functools import partial
from typing import Final, Never, TypeVar

import structlog

from photo_pipeline.errors import SearchUnavailableError, StoreUnavailableError
from photo_pipeline.running.lifecycle import wait_for_stop
from photo_pipeline.search.index import VectorIndex
from photo_pipeline.storage.vectors import Vectors

log = structlog.get_logger()

POLL_INTERVAL_S: Final = 2.0
MAX_CATCH_UP_S: Final = 1.0  # after this wait, a request searches the index as it is
OVERLAP: Final = timedelta(seconds=10)
"""Polls overlap by this much, because a write may become visible after later writes. A write that
takes longer has timed out."""

T = TypeVar("T")


class LiveIndex:
    """Keep *index* up to date with *vectors*. Queries and updates run in the single *thread*."""

    def __init__(self, index: VectorIndex, vectors: Vectors, thread: Executor) -> None:
        self.index = index
        self.loaded = asyncio.Event()
        self._vectors = vectors
        self._thread = thread
        self._since: datetime | None = None
        self._applied: dict[str, datetime] = {}  # the changes within the overlap
        self._requested = asyncio.Event()  # a request wants a poll at once
        self._next_poll = asyncio.Event()  # set when the next poll to start has finished

    async def read(self, query: Callable[[VectorIndex], T]) -> T:
        """Catch up and run *query*, so that a photo is found as soon as it is done."""
        self._requested.set()
        await wait_for_stop(self._next_poll, MAX_CATCH_UP_S)
        return await self._in_thread(partial(query, self.index))

    async def follow(self) -> Never:
        """Load all vectors, then poll for changes; concurrent requests share a poll."""
        while True:
            poll_done, self._next_poll = self._next_poll, asyncio.Event()
            self._requested.clear()
            try:
                await self._catch_up()
            except StoreUnavailableError as error:
                log.warning("search.index_stale", error=error.message)
            else:
                if not self.loaded.is_set():
                    log.info("search.index_loaded", photos=len(self.index))
                    self.loaded.set()
            poll_done.set()
            await wait_for_stop(self._requested, POLL_INTERVAL_S)

    async def check_loaded(self) -> None:
        if not self.loaded.is_set():
            raise SearchUnavailableError(f"loading: {len(self.index):,} vectors so far")

    async def check_capacity(self) -> None:
        if self.index.evicted:
            raise SearchUnavailableError(
                f"full: the {self.index.evicted:,} oldest photos are not found; raise "
                "PHOTO_SEARCH_MAX_PHOTOS"
            )

    async def _catch_up(self) -> None:
        async for changes in self._vectors.changes(self._since):
            if new := [id_ for id_, at in changes.items() if self._applied.get(id_) != at]:
                vectors, evicted_before = await self._vectors.get_all(new), self.index.evicted
                await self._in_thread(partial(self.index.update, new, vectors))
                if self.index.evicted and not evicted_before:
                    log.warning("search.index_full", remedy="raise PHOTO_SEARCH_MAX_PHOTOS")
                since = self._since = max(changes.values()) - OVERLAP
                applied = {**self._applied, **changes}
                self._applied = {id_: at for id_, at in applied.items() if at >= since}

    async def _in_thread(self, work: Callable[[], T]) -> T:
        return await asyncio.get_running_loop().run_in_executor(self._thread, work)
