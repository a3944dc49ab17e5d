"""Create the missing indexes, and notice that MongoDB refuses one."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

import structlog

from photo_pipeline.errors import IndexRefusedError, RetryableError

log = structlog.get_logger()

RETRY_INTERVAL_S: Final = 2.0


class IndexCreation:
    """Creates indexes, with a health check that fails from a refusal until all of them exist."""

    def __init__(self, create_indexes: Callable[[], Awaitable[None]]) -> None:
        self._create_indexes = create_indexes
        self._refusal: str | None = None

    async def check(self) -> None:
        if self._refusal:
            raise IndexRefusedError(self._refusal)

    async def create(self) -> None:
        """Try until all indexes exist. That takes long in a large collection."""
        logged_error = ""
        while True:
            try:
                await self._create_indexes()
                break
            except RetryableError as error:
                if isinstance(error, IndexRefusedError):
                    self._refusal = error.message
                if error.message != logged_error:
                    log.warning("reconcile.not_indexed", error=error.message)
                logged_error = error.message
            await asyncio.sleep(RETRY_INTERVAL_S)
        self._refusal = None
