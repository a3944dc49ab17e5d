"""Keep the index in memory up to date with the vectors in MongoDB."""

import asyncio
from collections.abc import Callable, Mapping
from concurrent.futures import Executor
from datetime import datetime
from functools import partial
from typing import Never

import structlog

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import SearchUnavailableError, StoreUnavailableError
from photo_pipeline.search.index import VectorIndex
from photo_pipeline.search.polling import OVERLAP, Poller
from photo_pipeline.search.ranking import Query, Ranking
from photo_pipeline.storage.vectors import Vectors

log = structlog.get_logger()


class LiveIndex:
    """Keep *index* up to date with *vectors*. Queries and updates run in the single *thread*."""

    def __init__(self, index: VectorIndex, vectors: Vectors, thread: Executor) -> None:
        self.index = index
        self.mean = index.mean
        self.loaded = asyncio.Event()
        self.indexed_until = utc_now()  # when the last complete poll began
        self._vectors = vectors
        self._thread = thread
        self._since: datetime | None = None
        # Polls overlap in time. Remember the recent changes by photo id, to apply each only once.
        self._applied: dict[str, datetime] = {}
        self._poller = Poller(self._poll)

    async def wait_until_loaded(self) -> None:
        await self.loaded.wait()

    async def rank(self, query: Query) -> Ranking:
        await self._poller.catch_up()
        hits = await self._in_thread(partial(self.index.nearest, query))
        return Ranking(hits, incomplete=self.index.evicted > 0)

    async def follow(self) -> Never:
        """Load all vectors, then poll for changes."""
        await self._poller.run()

    async def check_loaded(self) -> None:
        if not self.loaded.is_set():
            raise SearchUnavailableError(f"loading: {len(self.index):,} vectors so far")

    async def check_capacity(self) -> None:
        if self.index.evicted:
            raise SearchUnavailableError(
                f"full: the {self.index.evicted:,} oldest photos are not found; raise "
                "PHOTO_SEARCH_MAX_PHOTOS, or set PHOTO_SEARCH_URL"
            )

    async def _poll(self) -> None:
        began = utc_now()
        try:
            async for changes in self._vectors.changes(self._since):
                await self._apply(changes)
        except StoreUnavailableError as error:
            log.warning("search.index_stale", error=error.message)
            return
        self.indexed_until = began
        if not self.loaded.is_set():
            log.info("search.index_loaded", photos=len(self.index))
            self.loaded.set()

    async def _apply(self, change_times: Mapping[str, datetime]) -> None:
        outdated_ids = [id_ for id_, at in change_times.items() if self._applied.get(id_) != at]
        if not outdated_ids:
            return
        vectors = await self._vectors.get_all(outdated_ids)
        was_full = self.index.evicted > 0
        await self._in_thread(partial(self.index.update, outdated_ids, vectors))
        if self.index.evicted and not was_full:
            log.warning("search.index_full", remedy="raise PHOTO_SEARCH_MAX_PHOTOS")
        self._since = max(change_times.values()) - OVERLAP
        applied = {**self._applied, **change_times}
        self._applied = {id_: at for id_, at in applied.items() if at >= self._since}

    async def _in_thread[T](self, work: Callable[[], T]) -> T:
        return await asyncio.get_running_loop().run_in_executor(self._thread, work)
