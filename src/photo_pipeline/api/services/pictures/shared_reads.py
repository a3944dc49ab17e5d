"""Let concurrent requests share one read, and fail at once while its server is unavailable."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Hashable, Mapping
from contextlib import suppress
from contextvars import Context
from itertools import islice
from typing import Final

import structlog

from photo_pipeline.errors import StoreUnavailableError

log = structlog.get_logger()

MAX_BATCH: Final = 200  # records, so that a read stays far below its time limit
PROBE_INTERVAL_S: Final = 0.1
MAX_IDLE_S: Final = 30.0  # probing ends when no request has asked for this long
_LOOP_STEPS_PER_REQUEST: Final = 3  # event loop iterations until a request reaches its handler
_MAX_ROUNDS: Final = 5  # limits how long a read waits for more requests to join it

type Read[K, T] = Callable[[Collection[K]], Awaitable[Mapping[K, T]]]
type _Waiting[K, T] = dict[K, list[asyncio.Future[T | None]]]


class SharedReads[K: Hashable, T]:
    """Reads records by id, one batch at a time; *name* identifies the server in the log.

    Each caller gets the result of a read that began after its call, so it sees every write that was
    acknowledged before. After a failed read, calls fail at once until a probe succeeds.
    """

    def __init__(self, name: str, read: Read[K, T]) -> None:
        self._name = name
        self._read = read
        self._waiting: _Waiting[K, T] = {}
        self._task: asyncio.Task[None] | None = None
        self._failure: str | None = None  # the error message while the server is unavailable
        self._asked_at = 0.0  # when a request last called ``get`` during the outage
        self._calls = 0  # counts the calls of ``get``, to notice when more requests have joined

    async def get(self, key: K) -> T | None:
        """Return the record, or None if there is none; raise StoreUnavailableError."""
        loop = asyncio.get_running_loop()
        if self._failure is not None:
            self._asked_at = loop.time()
            raise StoreUnavailableError(self._failure, in_doubt=False)
        future: asyncio.Future[T | None] = loop.create_future()
        self._waiting.setdefault(key, []).append(future)
        self._calls += 1
        if self._task is None or self._task.done():
            # An empty context, because the task does not belong to this request.
            self._task = loop.create_task(self._run(), context=Context())
        return await future

    async def close(self) -> None:
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])

    async def _run(self) -> None:
        while self._waiting:
            await self._let_others_join()
            keys = list(islice(self._waiting, MAX_BATCH))
            batch = {key: self._waiting.pop(key) for key in keys}
            try:
                records = await self._read(batch.keys())
            except StoreUnavailableError as error:
                _fail(batch, error)
                _fail(self._waiting, error)
                self._waiting = {}
                await self._probe(batch.keys(), error)
            except Exception as error:  # noqa: BLE001  # passed on to every waiting request
                _fail(batch, error)
            else:
                _resolve(batch, records)

    async def _let_others_join(self) -> None:
        """Let the event loop handle the requests that have already arrived, without a timer.

        A read costs as much CPU time as serving a picture. Under load, this wait saves 20 % CPU.
        """
        for _ in range(_MAX_ROUNDS):
            calls_before = self._calls
            for _ in range(_LOOP_STEPS_PER_REQUEST):
                await asyncio.sleep(0)
            if self._calls == calls_before:
                return

    async def _probe(self, keys: Collection[K], error: StoreUnavailableError) -> None:
        """Repeat the failed read until it succeeds; a ping would not notice one failed shard."""
        log.warning("pictures.store_unavailable", member=self._name, error=error.message)
        loop = asyncio.get_running_loop()
        self._failure = error.message
        self._asked_at = loop.time()
        try:
            while loop.time() < self._asked_at + MAX_IDLE_S:
                with suppress(StoreUnavailableError):
                    await self._read(keys)
                    log.info("pictures.store_available", member=self._name)
                    return
                await asyncio.sleep(PROBE_INTERVAL_S)
        finally:
            self._failure = None


def _resolve[K: Hashable, T](waiting: _Waiting[K, T], records: Mapping[K, T]) -> None:
    for key, futures in waiting.items():
        for future in futures:
            if not future.done():  # else its request was cancelled
                future.set_result(records.get(key))


def _fail[K: Hashable, T](waiting: _Waiting[K, T], error: Exception) -> None:
    for futures in waiting.values():
        for future in futures:
            if not future.done():
                future.set_exception(error)
