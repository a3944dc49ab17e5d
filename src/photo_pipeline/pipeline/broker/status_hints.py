"""Decide when the changes of photos are published as status hints.

A hint is the message that announces changes to the API. Each hint costs about a tenth of the CPU
time that a photo needs apart from image processing. So only final events, which clients wait for,
are always published at once. Other changes are batched.
"""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Final

from photo_pipeline.domain.messages.bodies import StatusEvent, StatusHint, status_hint
from photo_pipeline.domain.values.trace_context import Trace

PROGRESS_INTERVAL_S: Final = 0.25  # short enough that users notice no delay
MAX_CHANGES: Final = 64  # the header CC names their photos, and RabbitMQ 4.4 allows 64 entries

type Publish = Callable[[StatusHint, Trace], Coroutine[None, None, None]]
"""Publish a hint; never raises."""


class StatusHints:
    """Collect changes, and give them to *publish* in the order in which they came."""

    def __init__(self, publish: Publish) -> None:
        self._publish = publish
        self._pending_changes: list[tuple[StatusEvent, Trace]] = []
        self._published_at = float("-inf")
        self._timer: asyncio.TimerHandle | None = None
        self._tasks: set[asyncio.Task[None]] = set()

    def add(self, *events: StatusEvent, trace: Trace) -> None:
        """Add *events* to the next hint.

        That hint is due PROGRESS_INTERVAL_S after the previous hint. It is published at once for a
        final event, or when it is full.
        """
        for event in events:
            self._pending_changes.append((event, trace))
            if len(self._pending_changes) == MAX_CHANGES:
                self._publish_all()
        loop = asyncio.get_running_loop()
        due = self._published_at + PROGRESS_INTERVAL_S
        if loop.time() >= due or any(event.ends_photo for event in events):
            self._publish_all()
        elif self._timer is None:
            self._timer = loop.call_at(due, self._publish_all)

    def _publish_all(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self._pending_changes:
            self._published_at = asyncio.get_running_loop().time()
            events, traces = zip(*self._pending_changes, strict=True)
            self._pending_changes = []
            task = asyncio.create_task(self._publish(status_hint(events), traces[-1]))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

    async def flush(self) -> None:
        self._publish_all()
        await asyncio.gather(*self._tasks)
