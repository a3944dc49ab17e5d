"""Track background tasks, so that a shutdown can wait for them."""

import asyncio
from collections.abc import Coroutine
from typing import Any, Final

import structlog

from photo_pipeline.api.access.end_users.owner_scope import acting_for
from photo_pipeline.errors import RetryableError

log = structlog.get_logger()

WARN_INTERVAL_S: Final = 60.0


class BackgroundTasks:
    """The background tasks of the API."""

    def __init__(self) -> None:
        self._tasks: set[asyncio.Task[None]] = set()
        self._warned_at = float("-inf")
        self._interrupted = 0  # the number of tasks interrupted since the last warning

    def spawn(self, name: str, work: Coroutine[Any, Any, object]) -> None:
        """Run *work* in the background.

        A failure is only logged, so the reconcile role must be able to repeat the work.
        """
        with acting_for(None):  # lift the end user's restrictions: they never see the result
            task = asyncio.create_task(self._run(name, work), name=name)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _run(self, name: str, work: Coroutine[Any, Any, object]) -> None:
        try:
            await work
        except RetryableError as error:
            self._warn(name, error)
        except Exception as error:
            log.exception("background.failed", task=name, error=str(error))

    def _warn(self, name: str, error: RetryableError) -> None:
        """Log at most one warning a minute, because an outage interrupts every task."""
        self._interrupted += 1
        now = asyncio.get_running_loop().time()
        if now < self._warned_at + WARN_INTERVAL_S:
            return
        log.warning(
            "background.interrupted",
            task=name,
            code=error.code,
            error=error.message,
            tasks=self._interrupted,
            repeated_by="reconcile",
        )
        self._warned_at = now
        self._interrupted = 0

    async def drain(self, grace_s: float) -> None:
        """Wait for all tasks for up to *grace_s* seconds, then cancel the rest."""
        if self._tasks:
            await asyncio.wait(set(self._tasks), timeout=grace_s)
        for task in set(self._tasks):
            task.cancel()
