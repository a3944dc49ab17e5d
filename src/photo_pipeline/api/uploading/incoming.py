"""Receive the body of an upload, and enforce a minimum transfer rate."""

import asyncio
from typing import Final, Protocol

from photo_pipeline.errors import PhotoPipelineError, StalledUploadError

INITIAL_BUDGET_S: Final = 30.0
"""The initial time budget for waiting for the client. Received bytes add to the budget."""
MAX_STALL_S: Final = 120.0
"""The largest budget. It outlasts a short network outage, but ends a stalled upload in minutes."""


class Body(Protocol):
    """The required part of aiohttp's StreamReader."""

    def read_nowait(self) -> bytes:
        """Return what has arrived, possibly nothing."""

    async def readany(self) -> bytes:
        """Wait for bytes and return them. The result is empty at the end of the body."""


class IncomingBody:
    """The body of an upload, whose client must keep up an average speed.

    This is a token bucket: each received byte adds to a time budget, and waiting for the client
    spends the budget. Waiting for the storage does not count.
    """

    def __init__(self, body: Body, min_bytes_per_s: int) -> None:
        self.received = 0
        self._body = body
        self._min_bytes_per_s = min_bytes_per_s
        self._budget_s = INITIAL_BUDGET_S
        self._waiting_since: float | None = None
        self._timeout: asyncio.Timeout | None = None  # of the current read; refuse() expires it
        self._refusal: PhotoPipelineError | None = None

    @property
    def silent_s(self) -> float:
        """How long the API has been waiting for the next bytes."""
        since = self._waiting_since
        return 0.0 if since is None else asyncio.get_running_loop().time() - since

    def refuse(self, error: PhotoPipelineError) -> None:
        """End the upload with *error*, now or at the next read."""
        self._refusal = error
        if self._timeout is not None and not self._timeout.expired():
            self._timeout.reschedule(asyncio.get_running_loop().time())

    def read_nowait(self) -> bytes:
        if self._refusal is not None:
            raise self._refusal
        return self._count(self._body.read_nowait())

    async def readany(self) -> bytes:
        """Wait for bytes; raises StalledUploadError if they come too slowly."""
        limit_s = self._budget_s if self._min_bytes_per_s else None
        self._waiting_since = asyncio.get_running_loop().time()
        try:
            async with asyncio.timeout(limit_s) as self._timeout:
                data = await self._body.readany()
        except TimeoutError:
            raise self._refusal or StalledUploadError(
                f"slower than {self._min_bytes_per_s} bytes per second"
            ) from None
        finally:
            self._budget_s -= self.silent_s
            self._waiting_since = None
            self._timeout = None
        return self._count(data)

    def _count(self, data: bytes) -> bytes:
        self.received += len(data)
        if self._min_bytes_per_s:
            new_budget_s = self._budget_s + len(data) / self._min_bytes_per_s
            self._budget_s = min(new_budget_s, MAX_STALL_S)
        return data
