"""Read the pictures of many photos, and write them into a ZIP file.

Each file is read completely before it is added, so its checksum is known in advance. A file that
cannot be read is left out, and listed in a text file at the end. Each file stays open until it is
sent, so that deleting its photo meanwhile does not break the ZIP. A paused download keeps no whole
file in memory, and no status document.
"""

import asyncio
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Sequence
from contextlib import ExitStack, aclosing, closing, suppress
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from hashlib import sha256
from itertools import batched, chain, islice
from pathlib import PurePath
from typing import BinaryIO, Final, Self
from zlib import crc32

import structlog
from pydantic_core import to_json

from photo_pipeline import errors
from photo_pipeline.api.access.end_users.owner_scope import current_end_user
from photo_pipeline.api.access.end_users.visible_fields import visible_message
from photo_pipeline.api.endpoints.pictures.stored_file import StoredFile
from photo_pipeline.api.endpoints.pictures.zipping.format import ZipWriter
from photo_pipeline.api.endpoints.pictures.zipping.names import FileNames, file_name, file_time
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.runtime.backoff import backoff_s
from photo_pipeline.runtime.lifecycle import cancel_all
from photo_pipeline.storage.blobs import CHUNK_BYTES, Blobs, is_size, on_pause
from photo_pipeline.storage.local.chunks import MAX_PAUSE_S, read_chunks, stream_chunks
from photo_pipeline.storage.local.os_errors import os_errors
from photo_pipeline.storage.photos import ScopedPhotos

log = structlog.get_logger()

MAX_READ_AHEAD: Final = 4
"""This many files are opened while another one is sent, to hide the latency of the storage."""
MAX_READ_AHEAD_BYTES: Final = 1024 * 1024
"""Files up to this size are opened ahead, which covers most pictures for websites. A larger file is
opened only at its turn, because opening it from S3 makes a temporary copy."""
MAX_ATTEMPTS: Final = 4  # per file, while the storage is unavailable

_FATAL_ERRORS: Final = (errors.StoreUnavailableError, errors.StorageDownError)
"""These errors abort the ZIP, because they would affect every photo."""
_BATCH_SIZE: Final = 50  # status documents per query
_SOURCE: Final = "a file for the ZIP"  # for the messages of errors
_REMARKS_FILE: Final = "missing photos.txt"

type Find = Callable[[Photo], Awaitable[StoredFile]]
"""Return the picture of a photo, or raise the same error as a request for that single picture."""


@dataclass(frozen=True, slots=True)
class _OpenFile:
    """A file that is ready to be sent. The receiver must close *content*."""

    file: StoredFile
    crc: int
    content: BinaryIO
    first_chunks: deque[bytes]

    async def stream(self, header: bytes) -> AsyncGenerator[bytes]:
        """Yield *header*, and then the bytes of the file."""
        with on_pause(MAX_PAUSE_S, self.first_chunks.clear):
            yield header
        chunks = stream_chunks(self.content, 0, self.file.size, self.first_chunks)
        with os_errors(_SOURCE):
            async with aclosing(chunks):
                async for chunk in chunks:
                    yield chunk


@dataclass(slots=True)
class _Prefetched:
    """The result of reading ahead. *content* is set only for a small file."""

    photo_id: str
    digest: bytes | None = None  # of the status document, if finding the file again would be slow
    file: StoredFile | None = None
    content: BinaryIO | None = None

    def take(self, file: StoredFile) -> BinaryIO | None:
        """Return the open *file* if it is the prefetched one. The receiver must close it."""
        if self.file is None or (self.file.key, self.file.sha256) != (file.key, file.sha256):
            return None
        content = self.content
        self.content = None
        return content

    def close(self) -> None:
        if self.content:
            self.content.close()


type _Reading = deque[asyncio.Task[_Prefetched]]


@dataclass(frozen=True, slots=True)
class _Member:
    filename: str
    folder: str | None
    at: datetime
    opened: _OpenFile

    @classmethod
    def of(cls, photo: Photo, opened: _OpenFile) -> Self:
        return cls(photo.filename, photo.folder, file_time(photo), opened)


@dataclass(frozen=True, slots=True)
class _Missing:
    name: str
    reason: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Zip:
    """A ZIP with one picture of each photo; *find* chooses the picture."""

    photos: ScopedPhotos
    blobs: Blobs
    photo_ids: Sequence[str]
    find: Find

    async def check(self) -> None:
        """Raise the error of the first photo if no photo has a picture."""
        first_error: errors.PhotoPipelineError | None = None
        async for error in self._refusals():
            if error is None:
                return
            first_error = first_error or error
        if first_error:
            raise first_error

    async def count_missing(self) -> int:
        """Count the photos without a picture, as far as their status documents show that."""
        return sum([error is not None async for error in self._refusals()])

    async def _refusals(self) -> AsyncIterator[errors.PhotoPipelineError | None]:
        """Yield for each photo why it has no picture, or None if it has one."""
        async for photo_id, photo in documents(self.photos, self.photo_ids):
            try:
                await self.find(_existing(photo_id, photo))
            except _FATAL_ERRORS:
                raise
            except errors.PhotoPipelineError as error:
                yield error
            else:
                yield None

    async def stream(self) -> AsyncGenerator[bytes]:
        """Yield the bytes of the ZIP file. A caller that stops early must close the generator.

        Raises a RetryableError if a server becomes unavailable.
        """
        writer = ZipWriter()
        names = FileNames()
        missing: list[_Missing] = []
        stand_ins: list[str] = []  # the files that are not in the requested size
        async with aclosing(self._members()) as members:
            async for member in members:
                if isinstance(member, _Missing):
                    missing.append(member)
                    continue
                opened = member.opened
                with opened.content:
                    name = file_name(member.filename, PurePath(opened.file.name).suffix)
                    name = names.add(name, member.folder)
                    if opened.file.is_stand_in:
                        stand_ins.append(name)
                    header = writer.begin(name, member.at, size=opened.file.size, crc=opened.crc)
                    async with aclosing(opened.stream(header)) as chunks:
                        async for chunk in chunks:
                            yield chunk
        if missing or stand_ins:
            text = _remarks(missing, stand_ins, len(self.photo_ids))
            name = names.add(_REMARKS_FILE)
            yield writer.begin(name, utc_now(), size=len(text), crc=crc32(text))
            yield text
        yield writer.end()

    async def _members(self) -> AsyncGenerator[_Member | _Missing]:
        """Yield each photo's file, or the reason why it is missing, in order."""
        reading: _Reading = deque()
        upcoming = iter(self.photo_ids)
        try:
            await self._read_documents(reading, [*islice(upcoming, MAX_READ_AHEAD)])
            while reading:
                yield await self._take_oldest(reading, [*islice(upcoming, 1)])
        finally:
            await cancel_all(*reading)
            for task in reading:
                if not task.cancelled() and not task.exception():
                    task.result().close()

    async def _take_oldest(self, reading: _Reading, next_ids: Sequence[str]) -> _Member | _Missing:
        prefetched = await reading.popleft()
        with closing(prefetched):
            current = await self._read_documents(reading, next_ids, prefetched.photo_id)
            return await self._recheck(prefetched, current.get(prefetched.photo_id))

    async def _read_documents(
        self, reading: _Reading, next_ids: Sequence[str], *other_ids: str
    ) -> dict[str, Photo]:
        """Start to read *next_ids* ahead. Also return the photos *other_ids*, to save a query."""
        by_id = {photo.id: photo for photo in await self.photos.get_all([*next_ids, *other_ids])}
        for photo_id in next_ids:
            reading.append(asyncio.create_task(self._read_ahead(photo_id, by_id.get(photo_id))))
        return by_id

    async def _read_ahead(self, photo_id: str, photo: Photo | None) -> _Prefetched:
        """Find the file, and open it if it is small. ``_recheck`` reports any error later."""
        prefetched = _Prefetched(photo_id)
        with suppress(errors.PhotoPipelineError):
            photo = _existing(photo_id, photo)
            prefetched.file = file = await self.find(photo)
            if is_size(file.key) or file.is_stand_in:  # ``find`` has waited for storage or a worker
                prefetched.digest = _digest(photo)
            if file.size <= MAX_READ_AHEAD_BYTES:
                prefetched.content = await self._open(file)
        return prefetched

    async def _recheck(self, prefetched: _Prefetched, photo: Photo | None) -> _Member | _Missing:
        """Return the picture that *photo* allows now, or why there is none.

        With a slow client, the photo may have changed since its file was read ahead.
        """
        try:
            return await self._find_and_read(_existing(prefetched.photo_id, photo), prefetched)
        except _FATAL_ERRORS:
            raise
        except errors.PhotoPipelineError as error:
            log.info(
                "zip.left_out", photo_id=prefetched.photo_id, code=error.code, error=error.message
            )
            reason = visible_message(error, current_end_user())
            return _Missing(photo.filename if photo else prefetched.photo_id, reason)

    async def _find_and_read(self, photo: Photo, prefetched: _Prefetched) -> _Member:
        is_unchanged = prefetched.digest is not None and prefetched.digest == _digest(photo)
        known_file = prefetched.file if is_unchanged else None
        try:
            file = known_file or await self.find(photo)
            return _Member.of(photo, await self._read(file, prefetched.take(file)))
        except errors.MissingBlobError:  # a new run may have replaced the file
            photo = await self.photos.get(photo.id)
            file = await self.find(photo)
            return _Member.of(photo, await self._read(file))

    async def _read(self, file: StoredFile, content: BinaryIO | None = None) -> _OpenFile:
        """Read *file*; *content* is that file if it is open already."""
        with ExitStack() as on_error:
            content = on_error.enter_context(content or await self._open(file))
            with os_errors(_SOURCE):
                opened = await asyncio.to_thread(_with_checksum, file, content)
            on_error.pop_all()  # no error, so leave the file open
        return opened

    async def _open(self, file: StoredFile) -> BinaryIO:
        """Open *file*, and retry if the storage fails."""
        for failures in range(1, MAX_ATTEMPTS):
            with suppress(errors.BlobUnavailableError):
                return await self.blobs.open(file.key)
            await asyncio.sleep(backoff_s(failures))
        return await self.blobs.open(file.key)


async def documents(
    photos: ScopedPhotos, photo_ids: Sequence[str]
) -> AsyncIterator[tuple[str, Photo | None]]:
    """Yield each of *photo_ids* in order, with its status document if there is one."""
    for ids in batched(photo_ids, _BATCH_SIZE):
        by_id = {photo.id: photo for photo in await photos.get_all(ids)}
        for photo_id in ids:
            yield photo_id, by_id.get(photo_id)


def _digest(photo: Photo) -> bytes:
    content = to_json(photo.model_dump(), bytes_mode="hex", fallback=repr)
    return sha256(content).digest()


def _with_checksum(file: StoredFile, content: BinaryIO) -> _OpenFile:
    first_chunks = read_chunks(content, 0, file.size)
    crc = 0
    for chunk in chain(first_chunks, iter(partial(content.read, CHUNK_BYTES), b"")):
        crc = crc32(chunk, crc)
    if (size := content.tell()) != file.size:
        raise errors.MissingBlobError(f"the stored file has {size} of {file.size} bytes")
    return _OpenFile(file, crc, content, first_chunks)


def _existing(photo_id: str, photo: Photo | None) -> Photo:
    if photo is None:
        raise errors.UnknownPhotoError(f"no photo {photo_id}")
    return photo


def _remarks(missing: Sequence[_Missing], stand_ins: Sequence[str], total: int) -> bytes:
    lines = [f"{len(missing)} of {total} photos are missing here:"] if missing else []
    lines += [f"{each.name}: {each.reason}" for each in missing]
    if stand_ins:
        lines += ["", "Not in the requested size, because the service was busy:", *stand_ins]
    return "\r\n".join((*lines, "")).encode("utf-8-sig")  # CRLF and BOM suit Windows editors
