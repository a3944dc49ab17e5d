"""Keep a folder equal to the bucket, because restic reads only folders.

This is not rclone's job, because the folder must keep what the bucket has lost, and only the
database can distinguish a loss from a deletion. One shard is in memory at a time.
"""

import asyncio
import os
import shutil
import time
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Final

from photo_pipeline.backup.lost_originals import raise_in_outage, stamp_of
from photo_pipeline.backup.needed_files import hashes_of_originals, needed_among
from photo_pipeline.backup.programs import PROGRESS_INTERVAL_S, format_size, show
from photo_pipeline.backup.recovery.files import copy_blob
from photo_pipeline.backup.repository import MAX_PASSES
from photo_pipeline.errors import BackupError, BlobUnavailableError, StorageFullError
from photo_pipeline.runtime.lifecycle import only_first_error
from photo_pipeline.runtime.text.plurals import counted
from photo_pipeline.storage.blobs import (
    IDENTITIES,
    ORIGINALS,
    RECOVERY_RECORDS,
    RENDITIONS,
    SHARDS,
    FileStamp,
    is_size,
)
from photo_pipeline.storage.identity import recovery_record_count
from photo_pipeline.storage.identity.id_files import key_of
from photo_pipeline.storage.local.durable import TEMPORARY
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.recovery_record_files import BANS, OWNERS

if TYPE_CHECKING:  # it needs the extra s3
    from photo_pipeline.storage.s3.blobs import S3Blobs

PHOTO_PARTS: Final = tuple(
    f"{kind}/{shard}" for kind in (ORIGINALS, RENDITIONS) for shard in SHARDS
)
RECORD_PARTS: Final = (
    IDENTITIES,
    recovery_record_count.FOLDER,
    *(f"{RECOVERY_RECORDS}/{shard}" for shard in (*SHARDS, OWNERS, BANS)),
)
"""The recovery records come last, so that they explain every file that has vanished meanwhile."""
CONCURRENT_FETCHES: Final = 16


@dataclass(slots=True)
class CopyResult:
    """What an update has fetched, and the keys of what the bucket has not returned."""

    fetched_files: int = 0
    fetched_bytes: int = 0
    unreadable: set[str] = field(default_factory=set)
    lost_renditions: set[str] = field(default_factory=set)


@dataclass(kw_only=True)
class BucketCopy:
    """One update of *folder*. It leaves *reserve_bytes* of the disk free."""

    bucket: S3Blobs
    folder: Path
    photos: MongoPhotos
    storage_id: str
    reserve_bytes: int
    _result: CopyResult = field(default_factory=CopyResult)
    _shown_at: float = field(default_factory=time.monotonic)

    async def update(self, dump: Path) -> CopyResult:
        """Remove what was deleted, and fetch what is new, if there is also room for the *dump*.

        Raises StorageFullError without that room, and BackupError or BlobUnavailableError. The next
        update resumes the work.
        """
        shutil.rmtree(self.folder / TEMPORARY, ignore_errors=True)  # of a killed backup
        # Compare all photos first. Then erased ones leave the folder in any case, and a copy that
        # cannot become complete takes no room from MongoDB and RabbitMQ.
        lacking_bytes = {}
        for part in PHOTO_PARTS:
            if changed := await self._compare(part, without=()):
                lacking_bytes[part] = _bytes_of(changed)
        self._require_room(sum(lacking_bytes.values()) + stamp_of(dump).size)
        for part in (*lacking_bytes, *RECORD_PARTS):
            await self._update_part(part)
        return self._result

    async def _update_part(self, part: str) -> None:
        skipped: set[str] = set()
        for _ in range(MAX_PASSES):
            changed = await self._compare(part, without=skipped)
            missed = await self._fetch_all(part, changed) if changed else set()
            if not missed:
                return
            skipped |= missed  # list again, because a replacement may have arrived
        raise BackupError("the backup is incomplete, because files kept changing; repeat it")

    async def _compare(self, part: str, without: Collection[str]) -> dict[str, FileStamp]:
        """Remove the deleted files of *part*, and return those that are new or have changed."""
        listed = await self._list_bucket(part, without)
        copied = dict(_stamps_under(self.folder, part))
        await self._remove_unneeded(part, copied.keys() - listed.keys())
        return {key: stamp for key, stamp in listed.items() if copied.get(key) != stamp}

    async def _list_bucket(self, part: str, without: Collection[str]) -> dict[str, FileStamp]:
        stamps = await self.bucket.stamps_under(part)
        return {
            key: stamp
            for key, stamp in stamps.items()
            # No stored file is empty, but some tools make an empty object for each folder.
            if stamp.size and not is_size(key) and key not in without
        }

    async def _remove_unneeded(self, part: str, unlisted: set[str]) -> None:
        """Remove the copies of the *unlisted* keys, unless the bucket should still have them."""
        if part == IDENTITIES:
            kept = {key_of(self.storage_id)}
        elif part == recovery_record_count.FOLDER:
            kept = set()
        elif part.startswith(RECOVERY_RECORDS):
            kept = unlisted  # the service never deletes a recovery record
        else:
            kept = set(await needed_among(unlisted, self.photos))
            if part.startswith(RENDITIONS):
                self._result.lost_renditions |= kept
        copy = FileBlobs(self.folder)
        for key in unlisted - kept:
            await copy.delete(key)

    def _require_room(self, new_bytes: int) -> None:
        free_bytes = shutil.disk_usage(self.folder).free
        needed_bytes = new_bytes + self.reserve_bytes
        if free_bytes < needed_bytes:
            raise StorageFullError(
                f"no space left: the bucket's copy needs {format_size(needed_bytes)} "
                f"({needed_bytes:,} bytes) in {self.folder}, which has {format_size(free_bytes)} "
                f"free. That includes {format_size(self.reserve_bytes)} that stay free for uploads "
                "(PHOTO_STORAGE_RESERVE_BYTES)"
            )

    async def _fetch_all(self, part: str, files: Mapping[str, FileStamp]) -> set[str]:
        """Return the keys that have vanished since their listing, or are damaged or unreadable."""
        self._require_room(_bytes_of(files))  # again, because others write to the disk too
        hashes = await hashes_of_originals(files, self.photos) if part.startswith(ORIGINALS) else {}
        pending = iter(files.items())
        missed = set()

        async def fetch_pending() -> None:
            for key, stamp in pending:
                if await self._fetch(key, hashes.get(key)):
                    os.utime(self.folder / key, (stamp.modified_s, stamp.modified_s))
                    self._count(stamp)
                else:
                    missed.add(key)

        with only_first_error():
            async with asyncio.TaskGroup() as tasks:
                for _ in range(min(len(files), CONCURRENT_FETCHES)):
                    tasks.create_task(fetch_pending())
        return missed

    async def _fetch(self, key: str, sha256: str | None) -> bool:
        """Return whether the file was copied. A damaged original replaces no copy."""
        try:
            return await copy_blob(self.bucket, key, FileBlobs(self.folder), key, sha256)
        except StorageFullError:
            raise
        except BlobUnavailableError as error:
            await raise_in_outage(self.bucket)
            show(f"  {error.message}")
            self._result.unreadable.add(key)
            return False

    def _count(self, fetched: FileStamp) -> None:
        result = self._result
        result.fetched_files += 1
        result.fetched_bytes += fetched.size
        if time.monotonic() - self._shown_at >= PROGRESS_INTERVAL_S:
            show(f"  {counted(result.fetched_files, 'file')}, {format_size(result.fetched_bytes)}")
            self._shown_at = time.monotonic()


def _bytes_of(files: Mapping[str, FileStamp]) -> int:
    return sum(stamp.size for stamp in files.values())


def _stamps_under(folder: Path, part: str) -> Iterator[tuple[str, FileStamp]]:
    for parent, _, names in os.walk(folder / part):
        prefix = Path(parent).relative_to(folder)
        for name in names:
            yield f"{prefix}/{name}", stamp_of(Path(parent, name))
