"""Archive: copy every finished photo to permanent storage, and verify the copy.

Each outcome gets an entry of its own, which later outcomes do not touch::

    <yyyy>/<mm>/<dd>/<photo id>/                day of the upload (UTC)
        original/<file name>                    shared by all outcomes
        original/<id>/<file name>               a file that has replaced it
        outcome-<revision>/renditions/<name>.<extension>   also withheld renditions, and manifests
        outcome-<revision>/status.json          written last: it marks the entry as complete

Every step can be repeated: files that exist and have the right checksum are not written again.
"""

import asyncio
import hashlib
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterator, Sequence
from contextlib import AsyncExitStack, aclosing, asynccontextmanager, contextmanager
from copy import replace
from dataclasses import dataclass, field
from functools import partial
from pathlib import PurePosixPath
from typing import Final, Literal

import structlog

from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.photo import OriginalFile, Photo
from photo_pipeline.domain.values.status import EDIT_EVENTS, OUTBOX_EVENTS, EventType, PhotoStatus
from photo_pipeline.domain.views.document import StatusDocument, unsigned
from photo_pipeline.errors import ArchiveCorruptError, BlobUnavailableError, MissingBlobError
from photo_pipeline.pipeline.subscribers import ALL_EVENTS, Handle, Subscriber, Tools
from photo_pipeline.runtime.lifecycle import finish_all
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings import MIB, Settings
from photo_pipeline.storage.blobs import Blobs, archived_folder, archived_original_key
from photo_pipeline.storage.identity.purpose import ARCHIVE
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.operations.file_removal import may_remove_files

log = structlog.get_logger()

_REVISION_DIGITS: Final = 4  # so that folder listings sort by revision

MAX_COPYING_MIB: Final = 12
"""Limits the files that are copied at a time, and so the memory and the temporary files. A larger
file takes the whole budget, and a file of less than 1 MiB takes nothing."""

Bytes = AsyncGenerator[bytes]


@dataclass(frozen=True, slots=True, kw_only=True)
class File:
    """A file to archive under *key*; ``read`` returns its bytes."""

    kind: Literal["original", "rendition", "status"]
    key: str
    bytes: int
    sha256: str
    read: Callable[[], Bytes]


class CopyBudget:
    """Lets copies share MAX_COPYING_MIB, in the order of their requests."""

    def __init__(self) -> None:
        self._free_mib = asyncio.Semaphore(MAX_COPYING_MIB)
        self._reserving = asyncio.Lock()  # two partial reservations could block each other

    @asynccontextmanager
    async def reserve(self, file: File) -> AsyncIterator[None]:
        async with AsyncExitStack() as reserved:
            if mib := min(file.bytes // MIB, MAX_COPYING_MIB):
                async with self._reserving:
                    for _ in range(mib):
                        await reserved.enter_async_context(self._free_mib)
            yield


def missing_setting(settings: Settings) -> str | None:
    return "PHOTO_ARCHIVE_URL" if settings.archive.archive_url is None else None


@asynccontextmanager
async def open_subscriber(tools: Tools) -> AsyncIterator[Handle]:
    """Yield the handler; without PHOTO_ARCHIVE_URL it ignores every event."""
    settings = tools.settings.archive
    url = settings.archive_url
    if url is None:
        log.info("archive.off", reason="PHOTO_ARCHIVE_URL is not set")
        yield _ignore
        return
    async with tools.open_storage(url, ARCHIVE) as archive:
        yield Archive(
            archive=archive,
            photos=tools.photos,
            blobs=tools.blobs,
            metrics=tools.metrics,
            erases=settings.archive_erase,
        )


async def _ignore(event: OutcomeEvent) -> None:
    log.debug("archive.ignored", event_id=event.event_id)


@dataclass(frozen=True, slots=True, kw_only=True)
class Archive:
    """Copies outcomes from *blobs* to *archive*. With *erases*, it also removes deleted photos."""

    archive: Blobs
    photos: MongoPhotos
    blobs: Blobs
    metrics: Metrics
    erases: bool = False
    _budget: CopyBudget = field(default_factory=CopyBudget)

    async def __call__(self, event: OutcomeEvent) -> None:
        """Copy all files of the outcome that the archive does not have yet.

        Raises ArchiveCorruptError, MissingBlobError and UnknownPhotoError, which are permanent,
        and BlobUnavailableError if either storage fails.
        """
        photo = await self.photos.get(event.photo_id)
        while True:  # retry if the photo changes while its files are copied
            if reason := _reason_to_skip(event, photo):
                log.info("archive.skipped", event_id=event.event_id, reason=reason)
                break
            try:
                copied_files = await self._keep_all(event, photo)
            except MissingBlobError, ArchiveCorruptError:
                # A deletion or another run may have removed the files meanwhile, or stored them
                # under other keys. So try again, unless the photo has not changed.
                previous_state = photo
                photo = await self.photos.get(event.photo_id)
                if photo == previous_state:
                    raise
            else:
                log.info("archive.kept", event_id=event.event_id, copied=copied_files)
                photo = await self.photos.get(event.photo_id)
                break
        await self.erase_if_due(photo)  # it may have been deleted or erased while it was copied

    async def erase_if_due(self, photo: Photo) -> None:
        """Remove the copies of an erased *photo*.

        With ``erases``, also remove the copies of a photo that is permanently deleted.
        """
        if photo.erasure or (self.erases and may_remove_files(photo)):
            await self.archive.delete_under(archived_folder(photo))
            log.info("archive.erased", photo_id=photo.id)

    async def keep_former_original(self, photo: Photo, former: OriginalFile) -> None:
        """Copy a replaced original of *photo*. Raises the same errors as ``__call__``."""
        file = File(
            kind="original",
            key=archived_original_key(photo, former),
            bytes=former.bytes,
            sha256=former.sha256,
            read=partial(self.blobs.stream, former.original),
        )
        with _naming(file):
            await self.archive.size(file.key)  # raises if this is the wrong storage
            await self._keep(file)
        current = await self.photos.get(photo.id)
        await self.erase_if_due(current)

    async def fill(self, photo: Photo, events: Sequence[OutcomeEvent]) -> bool:
        """Archive the last of *events*, unless any of them is already archived.

        Return whether files were copied. Raises the same errors as ``__call__``.
        """
        for event in events:
            if await self.archive.size(_status_key(event, photo)) is not None:
                return False
        last = events[-1]
        await self(last)
        return await self.archive.size(_status_key(last, photo)) is not None

    async def _keep_all(self, event: OutcomeEvent, photo: Photo) -> int:
        """Copy the files that the archive does not have; return how many."""
        original, *renditions, status = _files(event, photo, self.blobs)
        with _naming(original):
            # Unlike ``_has``, this also raises if the file is missing because the storage is wrong.
            is_complete = await self.archive.size(status.key) is not None
            if is_complete and event.photo.revision > event.revision:
                return 0  # a late repeat has a newer document, which must not replace the entry
            copied = [await self._keep(original)]
        # Wait for all copies, or a late one could recreate a file after its erasure.
        copied += await finish_all(map(self._keep_rendition, renditions))
        with _naming(status):
            copied.append(await self._keep(status))
        return sum(copied)

    async def _keep_rendition(self, file: File) -> bool:
        with _naming(file):
            return await self._keep(file)

    async def _keep(self, file: File) -> bool:
        """Copy *file* unless the archive has it; return whether it was copied."""
        async with self._budget.reserve(file):
            if await self._has(file):
                return False
            async with self.archive.upload() as upload:
                async with aclosing(file.read()) as chunks:
                    async for chunk in chunks:
                        await upload.write(chunk)
                written = await upload.written()
                if (written.size, written.sha256) != (file.bytes, file.sha256):
                    raise ArchiveCorruptError(
                        f"{file.kind} {PurePosixPath(file.key).name} has {written.size} bytes "
                        f"with SHA-256 {written.sha256}; the status document says {file.bytes} "
                        f"bytes with {file.sha256}"
                    )
                await upload.commit(file.key)
            if not await self._has(file):
                await self.archive.delete(file.key)
                raise BlobUnavailableError("the archive returns other bytes than were written")
        self.metrics.archived_files.labels(file.kind).inc()
        self.metrics.archived_bytes.labels(file.kind).inc(file.bytes)
        return True

    async def _has(self, file: File) -> bool:
        digest = hashlib.sha256()
        size = 0
        try:
            async with aclosing(self.archive.fetch(file.key)) as chunks:
                async for chunk, _ in chunks:
                    digest.update(chunk)
                    size += len(chunk)
        except MissingBlobError:
            return False
        return (size, digest.hexdigest()) == (file.bytes, file.sha256)


@contextmanager
def _naming(file: File) -> Iterator[None]:
    """Add the key of *file* to the message of a storage error."""
    try:
        yield
    except BlobUnavailableError as error:
        raise type(error)(f"archiving {file.key}: {error}") from error


def _reason_to_skip(event: OutcomeEvent, photo: Photo) -> str | None:
    if photo.status is PhotoStatus.DELETED:
        return "deleted"
    if event.type is EventType.PHOTO_REPORTED:
        return "reported"
    if event.type in OUTBOX_EVENTS and event.photo.status is not PhotoStatus.DONE:
        return "not done"  # the outcome of the run has an event of its own
    for state in (event.photo, photo):  # at the time of the event, and now
        is_held = state.moderation is not None and not state.moderation.released
        # A done photo that moderation holds is archived on the event that releases it.
        if is_held and state.status is PhotoStatus.DONE:
            return "held"
    in_event = {(r.name, r.sha256) for r in event.photo.renditions}
    stored = {(r.name, r.sha256) for r in photo.renditions}
    is_outdated = event.photo.sha256 != photo.sha256 or not in_event.issubset(stored)
    if photo.revision > event.revision and is_outdated:
        return "reprocessed"  # the later outcome has an event of its own
    return None


def _folder(event: OutcomeEvent, photo: Photo) -> str:
    return f"{archived_folder(photo)}/outcome-{event.revision:0{_REVISION_DIGITS}}"


def _status_key(event: OutcomeEvent, photo: Photo) -> str:
    return f"{_folder(event, photo)}/status.json"


def _files(event: OutcomeEvent, photo: Photo, blobs: Blobs) -> Iterator[File]:
    """Yield the files of the outcome, the status document last.

    Checksums come from the event, blob keys from the stored *photo*.
    """
    yield File(
        kind="original",
        key=archived_original_key(photo),
        bytes=event.photo.bytes,
        sha256=event.photo.sha256,
        read=partial(blobs.stream, photo.original),
    )
    stored_renditions = {(r.name, r.sha256): r for r in photo.renditions}
    # The event leaves out withheld renditions, but the archive is private and keeps them.
    withheld = (r for r in photo.renditions if photo.withholds(r.name, r.stage))
    sha256_by_name = {r.name: r.sha256 for r in withheld}
    sha256_by_name |= {r.name: r.sha256 for r in event.photo.renditions}
    for name, sha256 in sha256_by_name.items():
        rendition = stored_renditions.get((name, sha256))
        if rendition is None:
            raise ArchiveCorruptError(
                f"rendition {name} with SHA-256 {sha256} is in the event but not in the database"
            )
        for key, (size, file_sha256) in rendition.files.items():
            yield File(
                kind="rendition",
                key=f"{_folder(event, photo)}/renditions/{name}{PurePosixPath(key).suffix}",
                bytes=size,
                sha256=file_sha256,
                read=partial(blobs.stream, key),
            )
    # Drop the URL signatures: they may differ when an event is repeated, but this file must not.
    status = _without_reasons_of_reports(unsigned(event.photo))
    document = f"{status.model_dump_json(indent=2)}\n".encode()
    yield File(
        kind="status",
        key=_status_key(event, photo),
        bytes=len(document),
        sha256=hashlib.sha256(document).hexdigest(),
        read=partial(_single_chunk, document),
    )


def _without_reasons_of_reports(document: StatusDocument) -> StatusDocument:
    """Drop the words of reporters, because erasing a reporter does not reach this photo's copy."""
    timeline = [
        replace(entry, reason=None) if entry.type is EventType.PHOTO_REPORTED else entry
        for entry in document.timeline
    ]
    reports = document.reports
    if reports:
        reports = [replace(report, reason=None) for report in reports]
    return replace(document, timeline=timeline, reports=reports)


async def _single_chunk(data: bytes) -> Bytes:
    yield data


SUBSCRIBER: Final = Subscriber(
    open=open_subscriber,
    events=ALL_EVENTS - EDIT_EVENTS,  # they change no file
    reads_files=True,
    missing_setting=missing_setting,
)
