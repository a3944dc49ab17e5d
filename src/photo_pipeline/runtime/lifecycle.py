"""Prepare a process, stop it cleanly, and end it when one of its background tasks fails."""

import asyncio
import os
import resource
import signal
from collections.abc import AsyncIterator, Awaitable, Coroutine, Iterable, Iterator
from contextlib import asynccontextmanager, closing, contextmanager, suppress
from typing import Any, Final

import structlog

log = structlog.get_logger()

_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM)
SIGNAL_EXIT_BASE: Final = 128  # the convention of shells: 128 + signal number

MAX_OPEN_FILES: Final = 65_536
"""This is more connections than one process can serve. A higher limit would waste memory in an
embedded RabbitMQ, which inherits it and allocates memory for every possible file."""


def raise_open_files_limit() -> None:
    """Let this process open as many files and connections as it may, up to MAX_OPEN_FILES.

    The usual limit of 1024 only protects programs that use ``select``, and is too low for a server.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = MAX_OPEN_FILES if hard == resource.RLIM_INFINITY else min(hard, MAX_OPEN_FILES)
    if soft != resource.RLIM_INFINITY and soft < wanted:
        resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))


@contextmanager
def stop_on_signals() -> Iterator[asyncio.Event]:
    """Yield an event that SIGINT or SIGTERM sets; a second signal ends the process at once."""
    loop = asyncio.get_running_loop()
    stop = asyncio.Event()

    def on_signal(number: signal.Signals) -> None:
        if stop.is_set():
            os._exit(SIGNAL_EXIT_BASE + number)
        stop.set()  # before the log call, which might fail
        log.info("process.stopping", signal=number.name)

    for number in _SIGNALS:
        loop.add_signal_handler(number, on_signal, number)
    try:
        yield stop
    finally:
        for number in _SIGNALS:
            loop.remove_signal_handler(number)


@asynccontextmanager
async def run_in_background(work: Coroutine[Any, Any, None]) -> AsyncIterator[None]:
    """Run *work* while the block runs.

    If *work* fails, the block is cancelled and the error of *work* is raised. Otherwise the process
    would look alive although a part of it has ended.
    """

    async def run() -> None:
        try:
            await work
        except Exception:
            if not task.cancelling():  # once the block has ended, errors of *work* are ignored
                raise

    with only_first_error(), closing(work):  # Python warns of a coroutine that never started
        async with asyncio.TaskGroup() as group:
            task = group.create_task(run())
            try:
                yield
            finally:
                task.cancel()


@contextmanager
def only_first_error() -> Iterator[None]:
    """Raise only the first error of a group: the others are often its consequences."""
    try:
        yield
    except BaseExceptionGroup as group:
        error: BaseException = group
        while isinstance(error, BaseExceptionGroup):
            error = error.exceptions[0]
        raise error from error.__cause__  # keep its cause, but hide the group


async def cancel_all(*tasks: asyncio.Future[Any]) -> None:
    """Cancel *tasks* and wait until they have ended; ignore their errors."""
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


async def finish_all[T](steps: Iterable[Awaitable[T]]) -> list[T]:
    """Run *steps* concurrently. Unlike ``gather``, raise an error only once all have ended."""
    results = []
    for result in await asyncio.gather(*steps, return_exceptions=True):
        if isinstance(result, BaseException):
            raise result
        results.append(result)
    return results


async def run_until[T](stop: asyncio.Event, work: Coroutine[Any, Any, T]) -> T | None:
    """Return the result of *work*; if *stop* is set first, cancel *work* and return None."""
    working = asyncio.create_task(work)
    stopping = asyncio.create_task(stop.wait())
    try:
        await asyncio.wait({working, stopping}, return_when=asyncio.FIRST_COMPLETED)
        return working.result() if working.done() else None
    finally:
        await cancel_all(working, stopping)


async def wait_for_stop(stop: asyncio.Event, seconds: float) -> bool:
    """Wait up to *seconds* for *stop*; return whether it is set."""
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await stop.wait()
    return stop.is_set()
