"""Let few listeners open at a time, so that other requests do not wait behind a crowd of them.

After a restart, all listeners return at once. If all were served together, their queries would fill
the driver's queue, and their documents the memory. A listener that waits for its permit costs only
its connection. None is refused, because an EventSource gives up after an error.
"""

import asyncio
from collections.abc import Hashable
from contextvars import ContextVar
from typing import Final
from weakref import WeakValueDictionary

from aiohttp import web

MAX_OPENINGS: Final = 4  # enough to keep a process busy, and fewer than the driver has threads
MAX_PERMIT_S: Final = 0.25
"""An opening that takes longer no longer counts for other callers. So a long replay, a client that
does not read, or a query that hangs does not stop the queue."""
MAX_CALLER_PERMIT_S: Final = 5.0
"""The opening counts for its own caller for this long. Otherwise the long replays of a key's crowd
would start faster than they end."""

_PERMIT: Final = ContextVar["OpeningPermit | None"]("permit", default=None)


def release_permit() -> None:
    """Let the next listener open, if the current request still has its permit."""
    if permit := _PERMIT.get():
        permit.release()


class _TimedSlot:
    """An acquired unit of *semaphore*, which is released after *limit_s* at the latest."""

    __slots__ = ("_semaphore", "_timer")

    def __init__(self, semaphore: asyncio.Semaphore, limit_s: float) -> None:
        self._semaphore: asyncio.Semaphore | None = semaphore
        self._timer = asyncio.get_running_loop().call_later(limit_s, self.release)

    def release(self) -> None:
        if self._semaphore is not None:
            self._semaphore.release()
            self._semaphore = None
            self._timer.cancel()


class OpeningPermit:
    """A context manager that keeps its *slots* until ``release_permit`` or the block's end."""

    __slots__ = ("_previous", "_slots")

    def __init__(self, *slots: _TimedSlot) -> None:
        self._slots = slots

    def __enter__(self) -> None:
        self._previous = _PERMIT.set(self)

    def __exit__(self, *_: object) -> None:
        _PERMIT.reset(self._previous)
        self.release()

    def release(self) -> None:
        for slot in self._slots:
            slot.release()
        self._slots = ()


class OpeningQueue:
    """Gives permits to each group of callers in rotation, and within a group to each caller."""

    def __init__(self) -> None:
        self._slots = asyncio.Semaphore(MAX_OPENINGS)
        # These two contain only the callers and groups that have an opening.
        self._caller_slots = WeakValueDictionary[Hashable, asyncio.Semaphore]()
        self._group_locks = WeakValueDictionary[Hashable, asyncio.Lock]()

    async def wait_for_permit(self, group: Hashable, caller: Hashable) -> OpeningPermit:
        # Locks and semaphores serve their waiters in order. Only a few listeners of each caller
        # wait for the lock of its group, and only one listener of each group waits for a slot.
        caller_slots = self._caller_slots.setdefault(caller, asyncio.Semaphore(MAX_OPENINGS))
        await caller_slots.acquire()
        try:
            async with self._group_locks.setdefault(group, asyncio.Lock()):
                await self._slots.acquire()
        except asyncio.CancelledError:
            caller_slots.release()
            raise
        return OpeningPermit(
            _TimedSlot(self._slots, MAX_PERMIT_S), _TimedSlot(caller_slots, MAX_CALLER_PERMIT_S)
        )


OPENING_QUEUE: Final = web.AppKey("opening_queue", OpeningQueue)
