"""Find the originals that a folder or a bucket has lost: missing, damaged or unreadable ones.

An original is read once, and again whenever the storage lists another version of the file.
"""

import asyncio
import hashlib
import os
import time
from collections.abc import Collection, Mapping, Sequence
from contextlib import aclosing
from dataclasses import dataclass, field
from enum import StrEnum
from itertools import batched
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple, cast, override

from photo_pipeline.backup.programs import PROGRESS_INTERVAL_S, show
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import BlobUnavailableError, MissingBlobError
from photo_pipeline.runtime.lifecycle import finish_all
from photo_pipeline.runtime.text.plurals import counted
from photo_pipeline.storage.backends import local_folder, open_blobs
from photo_pipeline.storage.blobs import IDENTITIES, ORIGINALS, Blobs, FileStamp
from photo_pipeline.storage.inventory import PAGE, with_files
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.installation.original_checks import (
    RecordedOriginal,
    recorded_originals,
)
from photo_pipeline.storage.mongo.photos import MongoPhotos

if TYPE_CHECKING:  # it needs the extra s3
    from photo_pipeline.storage.s3.blobs import S3Blobs

CONCURRENT_READS: Final = 8
DIGEST_BYTES: Final = 8  # among ten million digests, a changed file matches one in 10^12 cases


class OriginalFault(StrEnum):
    """Why an original is lost."""

    MISSING = "missing"
    DAMAGED = "damaged"
    UNREADABLE = "unreadable"


class LostOriginal(NamedTuple):
    """An original that a photo needs, and whose recorded bytes the storage does not return."""

    file: RecordedOriginal
    fault: OriginalFault
    is_deleted: bool  # its photo is in the trash, or preserved

    @override
    def __str__(self) -> str:
        return f"{self.file.photo_id}: {self.file.key} is {self.fault}"


@dataclass(kw_only=True)
class OriginalsCheck:
    """One check of the storage at *url*, which collects the versions of its ``intact`` files.

    It does not read the *trusted* versions, which an earlier check has found intact. *unread* are
    the keys that the backup could not read. The *copy* of a bucket saves downloads.
    """

    url: str
    database: Database
    trusted: Collection[str]
    unread: Collection[str] = ()
    copy: Path | None = None
    intact: set[str] = field(default_factory=set)
    _listed: Mapping[str, FileStamp] = field(default_factory=dict)  # of a bucket
    _read_files: int = 0
    _shown_at: float = field(default_factory=time.monotonic)

    async def run(self) -> list[LostOriginal]:
        """Return the lost originals; raise BlobUnavailableError in an outage of the storage."""
        blobs = open_blobs(self.url)
        folder = local_folder(self.url)
        if folder is None:
            self._listed = await cast("S3Blobs", blobs).stamps_under(ORIGINALS)
        faults: dict[RecordedOriginal, OriginalFault] = {}
        async for page in recorded_originals(self.database):
            to_read = []
            for file in page:
                version = self._version(file, folder)
                if file.key in self.unread:
                    faults[file] = OriginalFault.UNREADABLE
                elif version and version in self.trusted and not file.was_refused:
                    self.intact.add(version)
                else:
                    to_read.append((file, version))
            for batch in batched(to_read, CONCURRENT_READS):
                faults |= await self._read_all(batch, blobs)
        return await self._still_needed(faults)

    def _version(self, file: RecordedOriginal, folder: Path | None) -> str | None:
        """Return a digest that changes with every write to the file; None if it is not listed."""
        if folder is None:
            stamp = self._listed.get(file.key)
            return stamp and digest_of(file, *stamp)
        try:
            found = os.stat(f"{folder}/{file.key}")  # noqa: PTH116  # a Path takes five times as long
        except OSError:
            return None
        # restic decides by the same values whether it reads a file again.
        return digest_of(file, found.st_size, found.st_mtime_ns, found.st_ctime_ns, found.st_ino)

    async def _read_all(
        self, files: Sequence[tuple[RecordedOriginal, str | None]], blobs: Blobs
    ) -> dict[RecordedOriginal, OriginalFault]:
        """Read the *files*, which come with their versions, and return their faults."""
        faults = {}
        results = await finish_all(self._read(file, blobs) for file, _ in files)
        for (file, version), fault in zip(files, results, strict=True):
            if fault:
                faults[file] = fault
            elif version:
                self.intact.add(version)
        self._read_files += len(files)
        if time.monotonic() - self._shown_at >= PROGRESS_INTERVAL_S:
            show(f"  read {counted(self._read_files, 'original')}")
            self._shown_at = time.monotonic()
        return faults

    async def _read(self, file: RecordedOriginal, blobs: Blobs) -> OriginalFault | None:
        if not file.was_refused and await self._has_current_copy(file):
            return None
        sha256 = hashlib.sha256()
        try:
            async with aclosing(blobs.stream(file.key)) as chunks:
                async for chunk in chunks:
                    sha256.update(chunk)
        except MissingBlobError:
            return OriginalFault.MISSING
        except BlobUnavailableError:
            await raise_in_outage(blobs)
            return OriginalFault.UNREADABLE
        return None if sha256.hexdigest() == file.sha256 else OriginalFault.DAMAGED

    async def _has_current_copy(self, file: RecordedOriginal) -> bool:
        """Return whether the copy has the listed version of *file*, with the recorded bytes."""
        if self.copy is None or not await has_bytes(self.copy, file):
            return False
        return stamp_of(self.copy / file.key) == self._listed.get(file.key)

    async def _still_needed(
        self, faults: Mapping[RecordedOriginal, OriginalFault]
    ) -> list[LostOriginal]:
        """Read the documents again, because a deletion or a replacement removes a file too."""
        photos = MongoPhotos(self.database)
        files = {file.photo_id: file for file in faults}
        photo_ids = list(files)
        lost = []
        for batch in batched(photo_ids, PAGE):
            for photo in await photos.get_all(batch):
                file = files[photo.id]
                if photo.original == file.key and with_files(photo):
                    is_deleted = photo.status is PhotoStatus.DELETED
                    lost.append(LostOriginal(file, faults[file], is_deleted))
        return sorted(lost)


async def raise_in_outage(blobs: Blobs) -> None:
    """Raise BlobUnavailableError if a failed read was not the fault of its file.

    The error of the read does not say that: S3 responds with 403 to a wrong access key, and also
    for one object whose encryption key is gone.
    """
    await blobs.names(IDENTITIES)


def digest_of(file: RecordedOriginal, *version: int) -> str:
    """Return a short name for the recorded bytes under their key, or for one *version* of them."""
    text = f"{file.key} {file.sha256} {version}"
    return hashlib.blake2b(text.encode(), digest_size=DIGEST_BYTES).hexdigest()


async def has_bytes(folder: Path, file: RecordedOriginal) -> bool:
    """Return whether *folder* has *file* with its recorded SHA-256."""
    return await asyncio.to_thread(sha256_of, folder / file.key) == file.sha256


def sha256_of(path: Path) -> str | None:
    """Return the hash of a file, or None if it is missing or unreadable."""
    try:
        with path.open("rb") as file:
            return hashlib.file_digest(file, "sha256").hexdigest()
    except OSError:
        return None


def stamp_of(path: Path) -> FileStamp:
    found = path.stat()
    return FileStamp(found.st_size, int(found.st_mtime))
