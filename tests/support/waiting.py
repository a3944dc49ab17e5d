"""Wait for a condition with a deadline, instead of sleeping."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable

DEADLINE_S = 180.0
"""Many times longer than anything here takes, so that tests pass on a busy machine."""


async def until[T](
    fact: Callable[[], T | Awaitable[T]], *, within_s: float = DEADLINE_S, interval_s: float = 0.05
) -> T:
    """Return the first true result of *fact*; fail when there is none in time.

    *fact* may be a plain or an async function.
    """
    loop = asyncio.get_running_loop()
    deadline = loop.time() + within_s
    while True:
        result = fact()
        if inspect.isawaitable(result):
            result = await result
        if result:
            return result
        if loop.time() > deadline:
            raise AssertionError(f"not true within {within_s} s: {fact}, last result: {result!r}")
        await asyncio.sleep(interval_s)


async def until_next_millisecond() -> None:
    """Give the next step a later time than the last one. Stored times have only milliseconds."""
    await asyncio.sleep(0.002)
