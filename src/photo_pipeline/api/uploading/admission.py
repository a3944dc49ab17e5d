"""Accept or refuse an upload before reading its body, and share the upload slots fairly."""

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
from photo_pipeline.runtime.settings import HttpSettings
from photo_pipeline.storage.blobs import Blobs

log = structlog.get_logger()

CHECK_SPACE_INTERVAL_S: Final = 1.0
"""How often to read the free space. In between, the size of each upload is subtracted."""

WARN_INTERVAL_S: Final = 600.0  # while there is no space for uploads

LOST_AFTER_S: Final = 5.0
"""An upload waits this long for an earlier upload to the same URL. If the earlier upload sends
nothing in this time, its client has probably lost the connection and is now retrying."""


@dataclass(eq=False, frozen=True, slots=True)
class _Slot:
    body: IncomingBody
    sender: str
    upload_url: str | None  # an upload URL is identified by its photo id
    ended: asyncio.Event = field(default_factory=asyncio.Event)


class UploadLimiter:
    """Limits the concurrent uploads of this process, and keeps the storage from filling up."""

    def __init__(self, http: HttpSettings, blobs: Blobs) -> None:
        self._http = http
        self._blobs = blobs
        self._slots: set[_Slot] = set()
        self._free_bytes = 0
        self._refused_bytes = 0  # the size of the latest upload, if it was refused
        self._checked_at = float("-inf")
        self._warned_at = float("-inf")

    @asynccontextmanager
    async def admit(
        self, body: Body, body_bytes: int | None, *, sender: str = "", upload_url: str | None = None
    ) -> AsyncIterator[IncomingBody]:
        """Admit one upload for the duration of the block, and yield its body.

        *body_bytes* is None if unknown. If all slots are taken, refuse instead of queueing: an
        open connection costs as much as an upload, and the client can decide whether to wait.
        Raises UploadInProgressError, OverloadedError, StorageFullError, BlobUnavailableError.
        """
        incoming = IncomingBody(body, self._http.min_upload_bytes_per_s)
        slot = _Slot(incoming, sender, upload_url)
        if upload_url is not None:
            await self._wait_for_earlier(upload_url)
        if len(self._slots) >= self._http.max_uploads:
            self._make_room(sender)
        self._slots.add(slot)
        try:
            # Reserve no more than the upload limit: a larger body is refused later anyway.
            await self.check_space(min(body_bytes or 0, self._http.max_upload_bytes))
            yield incoming
        finally:
            slot.ended.set()
            self._slots.discard(slot)

    async def _wait_for_earlier(self, upload_url: str) -> None:
        """Wait until no upload to *upload_url* is in progress, or raise UploadInProgressError."""
        deadline = asyncio.get_running_loop().time() + LOST_AFTER_S
        while earlier := self._slot_of(upload_url):
            try:
                async with asyncio.timeout_at(deadline):
                    await earlier.ended.wait()
            except TimeoutError:
                if earlier.body.silent_s < LOST_AFTER_S:
                    raise UploadInProgressError from None
                self._end(earlier, UploadInProgressError("a later upload has replaced this one"))

    def _slot_of(self, upload_url: str) -> _Slot | None:
        return next((slot for slot in self._slots if slot.upload_url == upload_url), None)

    def _make_room(self, sender: str) -> None:
        """Take a slot from a sender that has more than half of them, or raise OverloadedError.

        One sender may thus use all slots, but gets only half of them under contention.
        """
        fair_share = (self._http.max_uploads + 1) // 2
        slots_by_sender = Counter(slot.sender for slot in self._slots)
        busiest_sender, slot_count = slots_by_sender.most_common(1)[0]
        if slot_count <= fair_share or busiest_sender == sender:
            raise OverloadedError(f"too many concurrent uploads (limit {self._http.max_uploads})")
        slots_of_busiest = (slot for slot in self._slots if slot.sender == busiest_sender)
        evicted = min(slots_of_busiest, key=lambda slot: slot.body.received)  # wastes fewest bytes
        message = f"other callers need an upload slot; each gets at most {fair_share}"
        self._end(evicted, OverloadedError(message))

    def _end(self, slot: _Slot, error: OverloadedError | UploadInProgressError) -> None:
        slot.body.refuse(error)
        self._slots.discard(slot)

    async def check_health(self) -> None:
        """Raise StorageReserveError below the reserve, or while the latest upload would not fit.

        A disk that uploads have filled may stay just above the reserve.
        """
        await self._require_space(self._refused_bytes)

    async def check_space(self, upload_bytes: int = 0) -> None:
        """Reserve *upload_bytes*; raise StorageReserveError if renditions would lack space."""
        try:
            await self._require_space(upload_bytes)
        except StorageReserveError:
            self._refused_bytes = upload_bytes
            raise
        if upload_bytes:
            self._refused_bytes = 0
        self._free_bytes -= upload_bytes

    async def _require_space(self, upload_bytes: int) -> None:
        now = asyncio.get_running_loop().time()
        needed_bytes = self._http.storage_reserve_bytes + upload_bytes
        if now >= self._checked_at + CHECK_SPACE_INTERVAL_S or self._free_bytes < needed_bytes:
            self._free_bytes = await self._blobs.free_bytes()
            self._checked_at = now
        if self._free_bytes < needed_bytes:
            error = StorageReserveError(self._free_bytes, needed_bytes)
            if now >= self._warned_at + WARN_INTERVAL_S:
                self._warned_at = now
                log.warning("uploads.refused", error=error.message)
            raise error


UPLOAD_LIMITER: Final = web.AppKey("upload_limiter", UploadLimiter)
