"""Time the polls by which an index follows MongoDB."""

import asyncio
from collections.abc import Awaitable, Callable
from datetime import timedelta
from typing import Final, Never

from photo_pipeline.runtime.lifecycle import wait_for_stop
from photo_pipeline.runtime.periodic import align_to_tick

POLL_INTERVAL_S: Final = 2.0
MAX_CATCH_UP_S: Final = 1.0  # after this wait, a request searches the index as it is
OVERLAP: Final = timedelta(seconds=10)
"""Polls overlap by this much, because a write may become visible after later writes. A write that
takes longer has timed out."""


class Poller:
    """Calls *poll* regularly, and at once for a request. Concurrent requests share a call."""

    def __init__(self, poll: Callable[[], Awaitable[None]]) -> None:
        self._poll = poll
        self._requested = asyncio.Event()
        self._next_poll = asyncio.Event()  # set when the next poll to start has finished

    async def catch_up(self) -> None:
        """Wait for a new poll, so that a photo is found as soon as it is done."""
        self._requested.set()
        await wait_for_stop(self._next_poll, MAX_CATCH_UP_S)

    async def run(self) -> Never:
        while True:
            finished = self._next_poll
            self._next_poll = asyncio.Event()
            self._requested.clear()
            await self._poll()
            finished.set()
            await wait_for_stop(self._requested, align_to_tick(POLL_INTERVAL_S))
