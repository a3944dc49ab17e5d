"""Poll records for many waiting clients with a few queries."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import Context
from dataclasses import dataclass
from itertools import batched
from typing import Final

import structlog

from photo_pipeline.errors import RetryableError
from photo_pipeline.runtime.periodic import align_to_tick

log = structlog.get_logger()

MAX_BATCH: Final = 1000  # keys in one read; handling more at once would delay other tasks


@dataclass(frozen=True, slots=True, eq=False)
class _Watcher[T]:
    on_value: Callable[[T | None], None]
    on_error: Callable[[Exception], None]


class SharedPoller[T]:
    """Calls *read* with all watched keys every *interval_s*, in one task.

    *read* returns the values by key, and omits unknown keys. The task runs only while a key is
    watched.
    """

    def __init__(
        self, read: Callable[[Sequence[str]], Awaitable[Mapping[str, T]]], interval_s: float
    ) -> None:
        self._read = read
        self._interval_s = interval_s
        self._watchers: dict[str, set[_Watcher[T]]] = {}
        self._task: asyncio.Task[None] | None = None

    @contextmanager
    def watching(
        self,
        key: str,
        on_value: Callable[[T | None], None],
        on_error: Callable[[Exception], None] = lambda _: None,
    ) -> Iterator[None]:
        """Pass each polled value of *key* to *on_value*, and each failure to *on_error*.

        Never watch unchecked input: a key that cannot be read fails the poll for all watchers.
        """
        watcher: _Watcher[T] = _Watcher(on_value, on_error)
        watchers = self._watchers.setdefault(key, set())
        watchers.add(watcher)
        if self._task is None:
            # An empty context, because the task does not belong to this request.
            self._task = asyncio.create_task(self._run(), context=Context())
        task = self._task
        try:
            yield
        finally:
            watchers.remove(watcher)
            if not watchers:
                del self._watchers[key]
            if not self._watchers:
                task.cancel()
                self._task = None

    async def _run(self) -> None:
        while True:
            await asyncio.sleep(align_to_tick(self._interval_s))
            try:
                await self._poll()
            except RetryableError as error:
                self._fail(error)
            except Exception as error:
                # Nothing awaits this task. If it ended, no watcher would notice a change again.
                log.exception("poll.failed", error=str(error))
                self._fail(error)

    async def _poll(self) -> None:
        keys = list(self._watchers)
        for batch in batched(keys, MAX_BATCH):
            values = await self._read(batch)
            for key in batch:
                for watcher in self._watchers.get(key, ()):
                    watcher.on_value(values.get(key))

    def _fail(self, error: Exception) -> None:
        for watchers in self._watchers.values():
            for watcher in watchers:
                watcher.on_error(error)
