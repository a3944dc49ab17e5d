"""Let listeners take turns to open, so that other requests do not wait behind a crowd of them.

After a restart, all listeners return at once. If all were served together, their queries would fill
the driver's queue, and their documents the memory. A listener that waits for its turn costs only
its connection. None is refused, because an EventSource gives up after an error.
"""

import asyncio
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final
from weakref import WeakValueDictionary

from aiohttp import web

MAX_OPENINGS: Final = 4  # enough to keep a process busy, and fewer than the driver has threads
MAX_TURN_S: Final = 0.25
"""An opening that takes longer continues without its turn. So a long replay, a client that does not
read, or a query that hangs does not stop the queue."""

_END_TURN: Final = ContextVar[Callable[[], None]]("end_turn", default=lambda: None)


def end_turn() -> None:
    """Let the next listener open, if the current request still has its turn."""
    _END_TURN.get()()


class OpeningQueue:
    """Gives turns to each group of callers in rotation, and within a group to each caller."""

    def __init__(self) -> None:
        self._turns = asyncio.Semaphore(MAX_OPENINGS)
        self._locks = WeakValueDictionary[Hashable, asyncio.Lock]()  # only those in use

    async def acquire(self, group: Hashable, caller: Hashable) -> None:
        """Wait for a turn, which must then be used with ``turn``."""
        caller_lock = self._locks.setdefault((group, caller), asyncio.Lock())
        group_lock = self._locks.setdefault(group, asyncio.Lock())
        # Locks serve their waiters in order. Only one listener of each caller waits for the group's
        # lock, and only one of each group for a turn.
        async with caller_lock, group_lock:
            await self._turns.acquire()

    @contextmanager
    def turn(self) -> Iterator[None]:
        """Keep the acquired turn until ``end_turn``, MAX_TURN_S or the end of the block."""
        has_ended = False

        def end() -> None:
            nonlocal has_ended
            if not has_ended:
                has_ended = True
                timer.cancel()
                self._turns.release()

        timer = asyncio.get_running_loop().call_later(MAX_TURN_S, end)
        previous = _END_TURN.set(end)
        try:
            yield
        finally:
            _END_TURN.reset(previous)
            end()


OPENING_QUEUE: Final = web.AppKey("opening_queue", OpeningQueue)
