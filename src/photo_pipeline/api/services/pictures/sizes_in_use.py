"""Report which on-demand sizes are requested again, so that the cleanup keeps their files."""

import asyncio
import time
from collections.abc import Callable
from itertools import islice
from typing import Final

from photo_pipeline.api.services.background import BackgroundTasks
from photo_pipeline.storage.mongo.size_uses import MongoSizeUses

REPORT_INTERVAL_S: Final = 86_400.0  # each process reports each size once in this time
GATHER_S: Final = 1.0  # wait before a write, so that many requests share it
MAX_REMEMBERED: Final = 50_000  # keys; about 10 MB
_BATCH_SIZE: Final = 1000


class SizesInUse:
    """Records the use of sizes in batches and in the background, so that no request waits.

    A lost report costs little, because a size that was deleted is made again.
    """

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._interval_began_at = clock()
        self._reported: set[str] = set()
        self._pending: set[str] = set()
        self._is_writing = False

    def note(self, key: str, store: MongoSizeUses, background: BackgroundTasks) -> None:
        """Queue a report that the size *key* was served, unless it was reported recently."""
        now = self._clock()
        if (
            now - self._interval_began_at > REPORT_INTERVAL_S
            or len(self._reported) > MAX_REMEMBERED
        ):
            self._interval_began_at = now
            self._reported = set()
        if key in self._reported or len(self._pending) > MAX_REMEMBERED:
            return
        self._pending.add(key)
        if not self._is_writing:
            self._is_writing = True
            background.spawn("sizes_in_use", self._write(store))

    async def _write(self, store: MongoSizeUses) -> None:
        try:
            while self._pending:
                if len(self._pending) < _BATCH_SIZE:
                    await asyncio.sleep(GATHER_S)
                batch = set(islice(self._pending, _BATCH_SIZE))
                await store.record(batch)  # after a failure, the next request tries again
                self._pending -= batch
                self._reported |= batch
        finally:
            self._is_writing = False
