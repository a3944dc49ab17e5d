"""Cache query results briefly, so that many open tabs cost hardly more than one."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Hashable
from dataclasses import dataclass, field
from typing import Any, Final
from weakref import WeakValueDictionary

from cachetools import LRUCache

from photo_pipeline.api.access.end_users.owner_scope import current_owner
from photo_pipeline.errors import RetryableError

MIN_TTL_S: Final = 1.0
TTL_FACTOR: Final = 20
"""Cache a result for this multiple of its query time. So the query keeps one MongoDB connection
busy for at most a twentieth of the time, however many photos there are."""
_MAX_ENTRIES: Final = 200  # results are small


@dataclass(slots=True, weakref_slot=True)
class _Entry:
    value: Any = None
    error: RetryableError | None = None
    began_at: float = float("-inf")  # when its query began
    valid_until: float = 0.0
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)

    def result(self) -> Any:
        if self.error:
            raise self.error.with_traceback(None)
        return self.value


class RecentResponses:
    """An LRU cache of query results, with separate entries for each owner."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._entries: LRUCache[Hashable, _Entry] = LRUCache(_MAX_ENTRIES)
        # No later request can use a shared result, so it is kept only while requests wait for it.
        self._shared = WeakValueDictionary[Hashable, _Entry]()

    async def get[T](self, key: Hashable, find: Callable[[], Awaitable[T]]) -> T:
        """Return what *find* has returned for *key* recently, or call it.

        Concurrent requests wait for the same call. A RetryableError is cached for as long as the
        call took, so that an overloaded server gets a pause.
        """
        entry = self._entries.setdefault((current_owner(), key), _Entry())
        async with entry.lock:
            if self._clock() >= entry.valid_until:
                await self._refresh(entry, find)
            value: T = entry.result()
            return value

    async def share[T](self, key: Hashable, find: Callable[[], Awaitable[T]]) -> T:
        """Return the result of a call of *find* that starts after this request has arrived.

        Requests that arrive during a call share the next call, because the current one may be
        stale. They also share its RetryableError, or each would wait for a timeout of its own.
        """
        requested_at = self._clock()
        entry = self._shared.setdefault((current_owner(), key), _Entry())
        async with entry.lock:
            if entry.began_at < requested_at:
                await self._refresh(entry, find)
            value: T = entry.result()
            return value

    async def _refresh(self, entry: _Entry, find: Callable[[], Awaitable[object]]) -> None:
        """Store the result or the RetryableError of *find* in *entry*, with its times."""
        began_at = self._clock()
        try:
            entry.value = await find()
            entry.error = None
        except RetryableError as error:
            entry.error = error
        ended_at = self._clock()
        factor = 1 if entry.error else TTL_FACTOR
        ttl_s = max(MIN_TTL_S, factor * (ended_at - began_at))
        entry.began_at = began_at
        entry.valid_until = ended_at + ttl_s
