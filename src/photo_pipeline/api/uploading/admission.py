"""Accept or refuse an upload before reading its body, and share out the places."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Final

import structlog
from aiohttp import web

from photo_pipeline.api.uploading.incoming import Body, IncomingBody
from photo_pipeline.errors import OverloadedError, StorageReserveError, UploadInProgressError
from photo_pipeline.settings import HttpSettings
from photo_pipeline.storage.blobs import Blobs

log = structlog.get_logger()

CHECK_SPACE_INTERVAL_S: Final = 1.0
"""How often to read the free space. In between, the size of each upload is subtracted from it."""

WARN_INTERVAL_S: Final = 600.0  # while there is no space for uploads

LOST_AFTER_S: Final = 5.0
"""How long an upload waits for an earlier one at its address, which ends within this time or goes
on. If it has been silent instead, its client has probably lost the connection and tries again."""


@dataclass(eq=False, frozen=True, slots=True)
class _Place:
    """An upload in progress: its sender, and the photo id of its one-time address."""

    body: IncomingBody
    sender: str
    address: str | None
    ended: asyncio.Event = field(default_factory=asyncio.Event)


class UploadLimiter:
    """Limits the concurrent uploads of this process, and keeps the storage from filling up."""

    def __init__(self, http: HttpSettings, blobs: Blobs) -> None:
        self._http = http
        self._blobs = blobs
        self._places: set[_Place] = set()
        self._free_bytes = 0
        self._checked_at = self._warned_at = float("-inf")

    @asynccontextmanager
    async def admit(
        self, body: Body, body_bytes: int | None, *, sender: str = "", address: str | None = None
    ) -> AsyncIterator[IncomingBody]:
        """Admit one upload for the duration of the block, and yield its body.

        *body_bytes* is None if unknown. If all places are taken, refuse instead of queueing: an
        open connection costs as much as an upload, and the client can decide whether to wait.
        Raises UploadInProgressError, OverloadedError, StorageFullError, BlobUnavailableError.
        """
        incoming = IncomingBody(body, self._http.min_upload_bytes_per_s)
        place = _Place(incoming, sender, address)
        if address is not None:
            await self._wait_for_earlier(address)
        if len(self._places) >= self._http.max_uploads:
            self._make_room(sender)
        self._places.add(place)
        try:
            # A larger body is refused later, for its size.
            await self._reserve(min(body_bytes or 0, self._http.max_upload_bytes))
            yield incoming
        finally:
            place.ended.set()
            self._places.discard(place)

    async def _wait_for_earlier(self, address: str) -> None:
        """Wait until no upload at *address* is in progress, or raise UploadInProgressError."""
        until = asyncio.get_running_loop().time() + LOST_AFTER_S
        while earlier := next((each for each in self._places if each.address == address), None):
            try:
                async with asyncio.timeout_at(until):
                    await earlier.ended.wait()
            except TimeoutError:
                if earlier.body.silent_s < LOST_AFTER_S:
                    raise UploadInProgressError from None
                self._end(earlier, UploadInProgressError("a later upload has replaced this one"))

    def _make_room(self, sender: str) -> None:
        """Take a place from a sender that has more than half of them, or raise OverloadedError.

        So one sender may use all places, but only as long as nobody else needs one.
        """
        fair = (self._http.max_uploads + 1) // 2
        ((largest, places),) = Counter(place.sender for place in self._places).most_common(1)
        if places <= fair or largest == sender:
            raise OverloadedError(f"too many concurrent uploads (limit {self._http.max_uploads})")
        theirs = (place for place in self._places if place.sender == largest)
        self._end(
            min(theirs, key=lambda place: place.body.received),  # the least is lost
            OverloadedError(f"other callers need a place; the limit for each is {fair} then"),
        )

    def _end(self, place: _Place, error: OverloadedError | UploadInProgressError) -> None:
        place.body.refuse(error)
        self._places.discard(place)

    async def check_space(self) -> None:
        """Raise StorageReserveError while there is no space for another upload."""
        await self._reserve(0)

    async def _reserve(self, upload_bytes: int) -> None:
        """Subtract an upload from the free space; leave the reserve for renditions."""
        now = asyncio.get_running_loop().time()
        needed = self._http.storage_reserve_bytes + upload_bytes
        if now >= self._checked_at + CHECK_SPACE_INTERVAL_S or self._free_bytes < needed:
            self._free_bytes, self._checked_at = await self._blobs.free_bytes(), now
        if self._free_bytes < needed:
            error = StorageReserveError(self._free_bytes, needed)
            if now >= self._warned_at + WARN_INTERVAL_S:
                self._warned_at = now
                log.warning("uploads.refused", error=error.message)
            raise error
        self._free_bytes -= upload_bytes


UPLOAD_LIMITER: Final = web.AppKey("upload_limiter", UploadLimiter)
