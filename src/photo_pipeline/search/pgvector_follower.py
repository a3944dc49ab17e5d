"""Keep the index in PostgreSQL up to date with the vectors in MongoDB.

Every replica of the role polls, but only one at a time. A poll can be repeated or interrupted at
any point, because it compares each change with the row that the index has.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping
from datetime import datetime, timedelta
from typing import Final, Never

import structlog

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import RetryableError, SearchUnavailableError
from photo_pipeline.runtime.lifecycle import wait_for_stop
from photo_pipeline.search.polling import OVERLAP, Poller
from photo_pipeline.search.vector_math import Vector, subtract_mean
from photo_pipeline.storage.mongo.installation.search_progress import MongoSearchProgress
from photo_pipeline.storage.postgres.errors import explain
from photo_pipeline.storage.postgres.maintenance import maintain
from photo_pipeline.storage.postgres.state import IndexState
from photo_pipeline.storage.postgres.writer import LockedTables, VectorRow, VectorWriter
from photo_pipeline.storage.vectors import KEEP_REMOVALS, Vectors

log = structlog.get_logger()

MAX_PAUSE: Final = KEEP_REMOVALS - timedelta(days=1)
"""After a longer time without a poll, MongoDB may forget removals before the index reads them."""
MAINTENANCE_INTERVAL_S: Final = 600.0
RETRY_INTERVAL_S: Final = 10.0  # while the maintenance fails or has to wait
PROGRESS_INTERVAL_S: Final = 10.0
_IDS_PER_QUERY: Final = 1000

OTHER_INSTALLATION: Final = (
    "the database in PHOTO_SEARCH_URL has the search index of another installation; name another "
    "database, or drop the table photo_vectors_state to take this one over"
)


def raise_if_foreign(state: IndexState, installation: str | None) -> None:
    """Keep two installations from emptying each other's index."""
    if installation is not None and state.installation != installation:
        raise SearchUnavailableError(OTHER_INSTALLATION)


class PgvectorFollower:
    """Write *vectors* to the index at *url*. *installation* returns the id of the photo storage."""

    def __init__(
        self,
        url: str,
        *,
        mean: Vector,
        vectors: Vectors,
        progress: MongoSearchProgress,
        installation: Callable[[], Awaitable[str | None]],
    ) -> None:
        self.poller = Poller(self._poll)
        self.problem: RetryableError | None = None  # why the last poll has failed
        self.maintenance_problem: str | None = None  # why the last maintenance has failed
        self._url = url
        self._mean = mean
        self._vectors = vectors
        self._progress = progress
        self._installation = installation
        self._writer = VectorWriter(url)
        self._maintenance_due = asyncio.Event()

    async def follow(self) -> Never:
        try:
            await self.poller.run()
        finally:
            self._writer.close()

    async def keep_maintained(self) -> Never:
        """Build the graph once the index is filled, and vacuum it. Polls continue meanwhile."""
        while True:
            self._maintenance_due.clear()
            pause_s = await self._maintain()
            await wait_for_stop(self._maintenance_due, pause_s)

    async def _maintain(self) -> float:
        """Try the maintenance once; return the seconds until the next attempt."""
        began_at = time.monotonic()
        try:
            is_done = await maintain(self._url)
        except SearchUnavailableError as error:
            problem = explain(error)
            if problem != self.maintenance_problem:
                log.warning("search.maintenance_failed", error=problem)
            self.maintenance_problem = problem
            # Repeat a cheap attempt soon, but let the server rest after a long build.
            duration_s = time.monotonic() - began_at
            return min(RETRY_INTERVAL_S + duration_s, MAINTENANCE_INTERVAL_S)
        self.maintenance_problem = None
        return MAINTENANCE_INTERVAL_S if is_done else RETRY_INTERVAL_S

    async def _poll(self) -> None:
        try:
            installation = await self._installation()
            if installation is None:  # the first start has yet to record the storage
                return
            async with self._writer.lock() as tables:
                if tables is not None:
                    await self._update(tables, installation)
        except RetryableError as error:
            if self.problem is None or explain(error) != explain(self.problem):
                log.warning("search.index_stale", error=explain(error))
            self.problem = error
        else:
            if self.problem is not None:  # the maintenance has probably failed for the same reason
                self._maintenance_due.set()
            self.problem = None

    async def _update(self, tables: LockedTables, installation: str) -> None:
        poll_began_at = utc_now()
        state = await tables.state(installation)
        raise_if_foreign(state, installation)
        generation = await self._progress.generation()
        # If the index may have missed changes, fill it again: compare it with all vectors.
        if state.generation != generation or poll_began_at - state.polled_at > MAX_PAUSE:
            await tables.begin_filling(generation, poll_began_at)
            state = await tables.state(installation)
        since = None
        if state.indexed_until is None:
            await self._remove_unknown(tables)
        else:
            since = state.indexed_until - OVERLAP
        await self._apply_changes(tables, since)
        await tables.end_poll(poll_began_at)
        await self._progress.record(generation, poll_began_at)
        if not state.is_filled:
            final_state = await tables.state(installation)
            log.info("search.index_loaded", photos=final_state.size)
            self._maintenance_due.set()

    async def _remove_unknown(self, tables: LockedTables) -> None:
        """Remove the rows that have no vector in MongoDB, and count the others."""
        size = 0
        last_id = ""
        await tables.record_size(size)
        while photo_ids := await tables.ids(last_id, _IDS_PER_QUERY):
            known = await self._vectors.recipes(photo_ids)
            unknown_ids = [each for each in photo_ids if each not in known]
            await tables.replace(unknown_ids, [])
            size += len(known)
            await tables.record_size(size)
            last_id = photo_ids[-1]

    async def _apply_changes(self, tables: LockedTables, since: datetime | None) -> None:
        count = 0
        logged_at = time.monotonic()
        async for changes in self._vectors.changes(since):
            await self._apply(tables, changes)
            await tables.move_bookmark(max(changes.values()))
            count += len(changes)
            if time.monotonic() - logged_at >= PROGRESS_INTERVAL_S:
                log.info("search.index_catching_up", vectors=count)
                logged_at = time.monotonic()

    async def _apply(self, tables: LockedTables, change_times: Mapping[str, datetime]) -> None:
        indexed_times = await tables.times(list(change_times))
        outdated_ids = [
            photo_id for photo_id, at in change_times.items() if indexed_times.get(photo_id) != at
        ]
        if not outdated_ids:
            return
        vectors = await self._vectors.get_all(outdated_ids)
        differences = subtract_mean(vectors.values(), self._mean).astype(">f2")  # float16
        new_rows = [
            VectorRow(photo_id, change_times[photo_id], values.tobytes())
            for photo_id, values in zip(vectors, differences, strict=True)
        ]
        ids_to_remove = [photo_id for photo_id in outdated_ids if photo_id in indexed_times]
        await tables.replace(ids_to_remove, new_rows)
