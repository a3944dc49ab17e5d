"""Repeat answers for a while, so that many open pages cost hardly more than one."""

import asyncio
import time
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Hashable
from dataclasses import dataclass, field
from typing import Any, Final, TypeVar

SHORTEST_S: Final = 1.0  # for which an answer is repeated
PAUSE: Final = 20
"""How many times as long as it took to find is an answer repeated. So finding it takes at most a
twentieth of the time of one connection to MongoDB, however many photos there are."""
_ANSWERS: Final = 200  # kept; they are small

T = TypeVar("T")


@dataclass(slots=True)
class _Answer:
    value: Any = None
    began: float = float("-inf")  # when the search for it began
    valid_until: float = 0.0
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)


class RecentResponses:
    """The latest answers by key."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._answers: OrderedDict[Hashable, _Answer] = OrderedDict()

    async def get(self, key: Hashable, find: Callable[[], Awaitable[T]]) -> T:
        """Return what *find* has returned for *key* recently, or call it.

        Requests that arrive meanwhile wait for the same answer.
        """
        answer = self._latest(key)
        async with answer.lock:
            started = self._clock()
            if started >= answer.valid_until:
                answer.value = await find()
                found = self._clock()
                answer.valid_until = found + max(SHORTEST_S, PAUSE * (found - started))
            value: T = answer.value
            return value

    async def share(self, key: Hashable, find: Callable[[], Awaitable[T]]) -> T:
        """Return what *find* returns from now on.

        Requests that arrive while it is at work share the next answer. The present one may lack
        what has happened before they asked.
        """
        asked = self._clock()
        answer = self._latest(key)
        async with answer.lock:
            if answer.began < asked:
                began = self._clock()
                answer.value = await find()
                answer.began = began
            value: T = answer.value
            return value

    def _latest(self, key: Hashable) -> _Answer:
        """Return the latest answer for *key*, or an empty one, and forget the oldest."""
        answer = self._answers.setdefault(key, _Answer())
        self._answers.move_to_end(key)
        if len(self._answers) > _ANSWERS:
            self._answers.popitem(last=False)
        return answer
