"""Append the body of a request to a resumable upload, and accept the photo after the last byte.

Blobs are immutable, so the bytes are stored as a series of parts, which any process can continue.
A request first makes itself the ``writer`` of the upload. An earlier request, which may still hang
in another process, can then add no more parts.

The last byte never goes into a part. So an upload has its full length only when its photo exists,
and after a crash the client sends one byte again, which repeats the acceptance.
"""

import asyncio
from contextlib import aclosing, suppress
from copy import replace
from typing import Any, Final
from uuid import uuid4

from aiohttp import web

from photo_pipeline import errors
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.uploading.acceptance import Arrival, ChosenId, accept
from photo_pipeline.api.uploading.admission import UPLOAD_LIMITER
from photo_pipeline.api.uploading.checks import check_file, check_limits
from photo_pipeline.api.uploading.form import Form
from photo_pipeline.api.uploading.incoming import Body
from photo_pipeline.api.uploading.multipart import STALL_S
from photo_pipeline.api.uploading.sender import Sender
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.imaging.decode.sniff import HEAD_BYTES, sniff
from photo_pipeline.runtime.http.validation import body_errors
from photo_pipeline.storage.blobs import UPLOAD_PARTS
from photo_pipeline.storage.mongo.access import resumable_uploads as records

MAX_PART_BYTES: Final = 8 * 1024 * 1024
MAX_PART_S: Final = 2.0
"""A part is stored when it reaches this age or MAX_PART_BYTES. A killed process loses only the part
that it has not stored yet."""
MIN_PART_BYTES: Final = 256 * 1024
"""A smaller part is merged into the next part. This limits the number of parts."""


class Appender:
    """One request's work on an upload; ``upload`` is the state that it has last read or stored."""

    def __init__(self, request: web.Request, upload: records.ResumableUpload) -> None:
        self.upload = upload
        self._request = request
        self._services = request.app[SERVICES]
        self._blobs = self._services.blobs
        self._records = self._services.stores.resumable_uploads
        self._missing_bytes = upload.length - upload.offset
        self._last_byte = b""

    async def finish_if_accepted(self) -> PhotoStatus | None:
        """Return the status of the upload's photo. If there is a photo, finish the upload."""
        # Search all photos: the upload is the caller's own, but its photo may have a new owner.
        runs = await self._services.all_stores.photos.runs([self.upload.id])
        if self.upload.id not in runs:
            if self.upload.finished:  # the data is from an older backup
                raise errors.UnknownUploadAddressError("the photo of this upload is lost")
            return None
        if not self.upload.finished:
            with suppress(errors.RetryableError):  # a later request or the expiry repeats this
                await self._finish()
            self.upload = replace(self.upload, finished=True)
        _, status = runs[self.upload.id]
        return status

    async def append(self, sender: Sender) -> None:
        """Append the body; raise WrongOffsetError if another request takes over."""
        limiter = self._request.app[UPLOAD_LIMITER]
        size = self._request.content_length or 0
        self._raise_if_too_long(size)
        async with limiter.admit(self._request.content, size, sender=sender.slot_holder) as body:
            await self._change(writer=uuid4().hex, active_at=utc_now())
            try:
                while chunk := await self._read(body):
                    await self._store_part(chunk, body)
                if self._last_byte:
                    await self._accept(sender)
                    await self.finish_if_accepted()
            except (errors.PermanentError, errors.DailyLimitError) as error:
                status = await self.finish_if_accepted()
                if status is None:  # else a concurrent request has made the photo
                    await self._restart_or_discard(error)
                    raise
            finally:
                with suppress(errors.RetryableError):
                    await self._change(writer=None)

    async def _finish(self) -> None:
        """Delete the parts and the fields. The record stays, so that a client finds its photo."""
        await asyncio.gather(*map(self._blobs.delete, self.upload.parts))
        await self._records.release(self.upload.id, self.upload.owner)
        expires_at = utc_now() + records.UPLOAD_LIFETIME
        await self._change(**records.CLEARED, parts={}, finished=True, expires_at=expires_at)

    async def _restart_or_discard(self, error: errors.PhotoPipelineError) -> None:
        """Start again if a part is lost, and discard an upload that can never be accepted."""
        if isinstance(error, errors.MissingBlobError):  # backups omit the parts
            keys = list(self.upload.parts)
            await self._change(parts={})
            await asyncio.gather(*map(self._blobs.delete, keys))
            raise errors.WrongOffsetError("the stored bytes are lost; continue at the offset 0")
        # After the last byte, an error means that the complete file was refused.
        is_complete = bool(self._last_byte)
        is_about_file = is_complete or isinstance(error, errors.UnsupportedFormatError)
        if is_about_file and not error.retryable:
            await self._records.discard(self.upload.id, self._blobs)

    async def _change(self, **values: Any) -> None:
        if not await self._records.change(self.upload, **values):
            raise errors.WrongOffsetError("another request has continued or ended the upload")
        self.upload = self.upload.model_copy(update=values)

    def _raise_if_too_long(self, size: int) -> None:
        if size > self._missing_bytes:
            raise errors.BodyTooLargeError("the body goes past Upload-Length")

    async def _read(self, body: Body) -> bytes:
        """Return the next bytes of *body*, or b"" at its end or after a disconnect.

        The last byte of the file is not returned, but kept in ``_last_byte``.
        """
        if not self._missing_bytes:
            return b""
        chunk = b""
        if self._request.transport is not None:
            chunk = await _receive(body)
        if not chunk and self._request.body_exists:
            # After a disconnect, aiohttp's public methods raise although bytes are buffered.
            chunk = self._request.content._read_nowait(-1)  # noqa: SLF001
        self._raise_if_too_long(len(chunk))
        self._missing_bytes -= len(chunk)
        if self._missing_bytes:
            return chunk
        self._last_byte = chunk[-1:]
        return chunk[:-1]

    async def _store_part(self, chunk: bytes, body: Body) -> None:
        """Store a part that begins with *chunk*, and add it to the upload."""
        parts = dict(self.upload.parts)  # sizes by blob key, in the order of the file
        last_key = next(reversed(parts), None)
        merged_key = None
        if last_key and parts[last_key] < MIN_PART_BYTES:
            merged_key = last_key
            del parts[merged_key]
            chunk = await self._blobs.read(merged_key) + chunk
        key = f"{UPLOAD_PARTS}{self.upload.id}-{uuid4().hex}"
        parts[key] = await self._write_part(key, chunk, body, is_first=not parts)
        try:
            await self._change(parts=parts, active_at=utc_now())
        except errors.WrongOffsetError:
            await self._blobs.delete(key)
            raise
        if merged_key:
            await self._blobs.delete(merged_key)

    async def _write_part(self, key: str, chunk: bytes, body: Body, *, is_first: bool) -> int:
        """Write *chunk* and more of *body* to the blob *key*, and return the blob's size."""
        deadline = asyncio.get_running_loop().time() + MAX_PART_S
        size = 0
        head = b""
        async with self._blobs.upload() as file:
            while chunk:
                if is_first and len(head) < HEAD_BYTES:
                    head += chunk
                    if len(head) >= HEAD_BYTES:  # refuse other files before the rest is sent
                        sniff(head, self._services.refused_formats)
                await file.write(chunk)
                size += len(chunk)
                if size >= MAX_PART_BYTES:
                    break
                try:
                    async with asyncio.timeout_at(deadline):
                        chunk = await self._read(body)
                except TimeoutError:
                    break
            await file.commit(key)
        return size

    async def _accept(self, sender: Sender) -> None:
        # Check daily limits first, or each refused request of one byte would copy the whole file.
        await check_limits(self._services, sender, owner=None, size=0)
        async with self._blobs.upload() as assembled:
            for key in self.upload.parts:
                async with aclosing(self._blobs.stream(key)) as chunks:
                    async for chunk in chunks:
                        await assembled.write(chunk)
            await assembled.write(self._last_byte)
            arrival = Arrival.of_request(self._request)
            form = Form(**self.upload.form)
            file = await check_file(self._services, sender, form, assembled)
            photo_id = ChosenId(self.upload.id, is_early=True, allows_replay=True)
            await accept(arrival, sender, form, file, photo_id)


async def _receive(body: Body) -> bytes:
    """Wait for the next bytes of *body*. Return b"" at its end, or if the connection is cut."""
    try:
        async with asyncio.timeout(STALL_S):
            with suppress(OSError), body_errors():
                return body.read_nowait() or await body.readany()
    except TimeoutError, errors.StalledUploadError:
        raise errors.StalledChunkError("the request has stalled; resume it") from None
    return b""
