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
from typing import TYPE_CHECKING, Final, NamedTuple

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.errors import BackupError
from photo_pipeline.running.lifecycle import only_first_error
from photo_pipeline.storage.blobs import (
    IDENTITIES,
    ORIGINALS,
    RENDITIONS,
    SHARDS,
    TAKEDOWNS,
    FileStamp,
    is_size,
)
from photo_pipeline.storage.identity import takedown_count
from photo_pipeline.storage.identity.id_files import key_of
from photo_pipeline.storage.inventory import all_photos, with_files
from photo_pipeline.storage.local.durable import TEMPORARY
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.photos import Photos
from photo_pipeline.storage.takedown_files import BANS, OWNERS
from photo_pipeline.text.plurals import counted
from photo_pipeline.tools.backup.folder import require_space
from photo_pipeline.tools.backup.needed_files import has_lost_original, needed_among
from photo_pipeline.tools.backup.programs import PROGRESS_INTERVAL_S, format_size, show
from photo_pipeline.tools.backup.repository import MAX_PASSES
from photo_pipeline.tools.recovery.files import copy_blob

if TYPE_CHECKING:  # it needs the extra s3
    from photo_pipeline.storage.s3.blobs import S3Blobs

PARTS: Final = (
    *(f"{ORIGINALS}/{shard}" for shard in SHARDS),
    *(f"{RENDITIONS}/{shard}" for shard in SHARDS),
    IDENTITIES,
    takedown_count.FOLDER,
    *(f"{TAKEDOWNS}/{shard}" for shard in (*SHARDS, OWNERS, BANS)),
)
"""The recovery records come last, so that they explain every file that has vanished meanwhile."""
CONCURRENT_FETCHES: Final = 16


class LostOriginal(NamedTuple):
    """An original that the database needs, and that the bucket lacks."""

    photo_id: str
    key: str
    has_copy: bool


@dataclass(slots=True)
class CopyResult:
    """What an update has fetched, and what the bucket has lost."""

    fetched_files: int = 0
    fetched_bytes: int = 0
    lost_originals: list[LostOriginal] = field(default_factory=list)
    other_lost_files: int = 0


@dataclass(kw_only=True)
class BucketCopy:
    """One update of *folder*. It leaves *reserve_bytes* of the disk free."""

    bucket: "S3Blobs"
    folder: Path
    photos: Photos
    storage_id: str
    reserve_bytes: int
    _result: CopyResult = field(default_factory=CopyResult)
    _kept_originals: set[str] = field(default_factory=set)  # which the bucket's listing has lacked
    _lack_of_space: BackupError | None = None
    _shown_at: float = field(default_factory=time.monotonic)

    async def update(self) -> CopyResult:
        """Fetch what is new, and remove what was deleted.

        Raises BackupError or BlobUnavailableError; the next update resumes the work.
        """
        shutil.rmtree(self.folder / TEMPORARY, ignore_errors=True)  # of a killed backup
        for part in PARTS:
            await self._update_part(part)
        if self._lack_of_space:  # only now, so that all erased photos have left the folder
            raise self._lack_of_space
        async for page in all_photos(self.photos):
            await asyncio.gather(*map(self._check_original, page))
        self._result.lost_originals.sort()
        return self._result

    async def _update_part(self, part: str) -> None:
        vanished: set[str] = set()
        for _ in range(MAX_PASSES):
            listed = await self._list_bucket(part, without=vanished)
            copied = dict(_stamps_under(self.folder, part))
            await self._remove_unneeded(part, copied.keys() - listed.keys())
            changed = {key: stamp for key, stamp in listed.items() if copied.get(key) != stamp}
            missed = await self._fetch_all(changed) if self._has_room_for(changed) else set()
            if not missed:
                return
            vanished |= missed  # list again, because a replacement may have arrived
        raise BackupError("the backup is incomplete, because files kept changing; repeat it")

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
        elif part == takedown_count.FOLDER:
            kept = set()
        elif part.startswith(TAKEDOWNS):
            kept = unlisted  # the service never deletes a recovery record
        else:
            kept = set(await needed_among(unlisted, self.photos))
            if part.startswith(ORIGINALS):
                self._kept_originals |= kept
            else:
                self._result.other_lost_files += len(kept)
        copy = FileBlobs(self.folder)
        for key in unlisted - kept:
            await copy.delete(key)

    def _has_room_for(self, files: Mapping[str, FileStamp]) -> bool:
        if files and not self._lack_of_space:
            needed_bytes = sum(stamp.size for stamp in files.values()) + self.reserve_bytes
            reserve = format_size(self.reserve_bytes)
            purpose = (
                f"the next part of the bucket's copy, with {reserve} kept free "
                "(PHOTO_STORAGE_RESERVE_BYTES),"
            )
            try:
                require_space(self.folder, needed_bytes, purpose)
            except BackupError as error:
                self._lack_of_space = BackupError(
                    f"{error.message}\nGive that folder a disk as large as the bucket, or see "
                    "docs/operations/backup.md#photos-in-s3"
                )
        return not self._lack_of_space

    async def _fetch_all(self, files: Mapping[str, FileStamp]) -> set[str]:
        """Return the keys that have vanished since their listing."""
        pending = iter(files.items())
        missed = set()
        copy = FileBlobs(self.folder)

        async def fetch_pending() -> None:
            for key, stamp in pending:
                if await copy_blob(self.bucket, key, copy, key, sha256=None):
                    os.utime(self.folder / key, (stamp.modified_s, stamp.modified_s))
                    self._count(stamp)
                else:
                    missed.add(key)

        with only_first_error():
            async with asyncio.TaskGroup() as tasks:
                for _ in range(min(len(files), CONCURRENT_FETCHES)):
                    tasks.create_task(fetch_pending())
        return missed

    def _count(self, fetched: FileStamp) -> None:
        result = self._result
        result.fetched_files += 1
        result.fetched_bytes += fetched.size
        if time.monotonic() - self._shown_at >= PROGRESS_INTERVAL_S:
            show(f"  {counted(result.fetched_files, 'file')}, {format_size(result.fetched_bytes)}")
            self._shown_at = time.monotonic()

    async def _check_original(self, photo: Photo) -> None:
        """Note a lost original. Only one that the listings have not shown costs a request."""
        expected = with_files(photo)
        if expected is None:
            return
        key = expected.original
        has_copy = _size_of(self.folder / key) == expected.bytes
        if has_copy and key not in self._kept_originals:
            return
        if not has_copy and photo.status is PhotoStatus.DELETED:
            return  # the operator has given it up
        if await has_lost_original(photo, self.photos, self.bucket):
            self._result.lost_originals.append(LostOriginal(photo.id, key, has_copy))


def _stamps_under(folder: Path, part: str) -> Iterator[tuple[str, FileStamp]]:
    for parent, _, names in os.walk(folder / part):
        prefix = Path(parent).relative_to(folder)
        for name in names:
            found = Path(parent, name).stat()
            yield f"{prefix}/{name}", FileStamp(found.st_size, int(found.st_mtime))


def _size_of(path: Path) -> int | None:
    try:
        return path.stat().st_size
    except FileNotFoundError:
        return None
