"""Reload files while the process runs: at intervals, and at once after SIGHUP."""

import asyncio
import signal
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Never

from photo_pipeline.runtime.lifecycle import run_in_background, wait_for_stop
from photo_pipeline.runtime.periodic import align_to_tick

_hangups: set[asyncio.Event] = set()
"""One event per watched file. A signal can have only one handler, so that handler sets them all."""


@asynccontextmanager
async def reloading(
    reload: Callable[[bool], Awaitable[None]], interval_s: float
) -> AsyncIterator[None]:
    """Call *reload* repeatedly while the block runs; its argument is true after SIGHUP."""
    loop = asyncio.get_running_loop()
    hangup = asyncio.Event()

    async def repeat() -> Never:
        while True:
            signalled = await wait_for_stop(hangup, align_to_tick(interval_s))
            hangup.clear()
            await reload(signalled)

    _hangups.add(hangup)
    loop.add_signal_handler(signal.SIGHUP, _wake_all)
    try:
        async with run_in_background(repeat()):
            yield
    finally:
        _hangups.remove(hangup)
        if not _hangups:
            loop.remove_signal_handler(signal.SIGHUP)


def _wake_all() -> None:
    for hangup in _hangups:
        hangup.set()
