"""Make several short blocking calls in one thread call."""

import asyncio
from collections.abc import Callable, Sequence
from typing import Final

MAX_CALLS: Final = 8  # they run in turn, so on a slow disk the last one waits for the others


class ThreadBatches[T]:
    """Batches the calls of one iteration of the event loop.

    Waking a thread costs more CPU time than reading a cached picture. Such reads often come in the
    same iteration, because concurrent requests wait for one shared MongoDB query.
    """

    def __init__(self) -> None:
        self._calls: list[Callable[[], T]] = []
        # The task that will run ``_calls``; None if no batch is open for more calls.
        self._open_batch: asyncio.Task[list[T | Exception]] | None = None

    async def call(self, function: Callable[[], T]) -> T:
        """Add *function* to the open batch, or to a new batch, and return its result."""
        if self._open_batch is None or len(self._calls) == MAX_CALLS:
            self._calls = []
            self._open_batch = asyncio.create_task(self._run(self._calls))  # runs next iteration
        index = len(self._calls)
        self._calls.append(function)
        results = await asyncio.shield(self._open_batch)
        result = results[index]
        if isinstance(result, Exception):
            raise result
        return result

    async def _run(self, calls: Sequence[Callable[[], T]]) -> list[T | Exception]:
        if calls is self._calls:  # this batch is still open, so close it
            self._open_batch = None
        return await asyncio.get_running_loop().run_in_executor(None, _call_all, calls)


def _call_all[T](calls: Sequence[Callable[[], T]]) -> list[T | Exception]:
    results: list[T | Exception] = []
    for function in calls:
        try:
            results.append(function())
        except Exception as error:  # noqa: BLE001  # ``call`` raises it for the right caller
            results.append(error)
    return results
