"""Download only those files of a snapshot that a storage lacks."""

import shutil
from collections.abc import AsyncGenerator, AsyncIterable, AsyncIterator
from pathlib import Path
from typing import Final, NamedTuple

from photo_pipeline.backup.folder import STAGING, require_space
from photo_pipeline.backup.programs import format_size, show
from photo_pipeline.backup.repository import BackupSnapshot, Repository
from photo_pipeline.runtime.text.plurals import counted
from photo_pipeline.storage.blobs import (
    ORIGINALS,
    RECOVERY_RECORDS,
    RENDITIONS,
    SHARED_FOLDERS,
    Blobs,
)

MAX_BATCH_FILES: Final = 2000  # each is an argument of restic, which compares it with every name


class SnapshotFile(NamedTuple):
    """A file of a snapshot, by its key in the storage."""

    key: str
    size: int


async def lacking_files(
    repository: Repository, snapshot: BackupSnapshot, blobs: Blobs
) -> AsyncIterator[SnapshotFile]:
    """Yield the photos' files and the recovery records of *snapshot* that *blobs* lacks."""
    listed_shard = None
    stored: set[str] = set()
    async for key, size in repository.files(snapshot):
        parts = key.split("/")
        if (
            parts[0] not in (ORIGINALS, RENDITIONS, RECOVERY_RECORDS)
            or len(parts) <= SHARED_FOLDERS
        ):
            continue
        shard = "/".join(parts[:SHARED_FOLDERS])
        if shard != listed_shard:
            stored = set(await blobs.keys_under(shard))
            listed_shard = shard
        if key not in stored:
            yield SnapshotFile(key, size)


async def download(
    repository: Repository,
    snapshot: BackupSnapshot,
    files: AsyncIterable[SnapshotFile],
    folder: Path,
) -> AsyncGenerator[Path]:
    """Yield a temporary folder below *folder* with each batch of *files* that *snapshot* has."""
    staging = folder / STAGING
    shutil.rmtree(staging, ignore_errors=True)  # of a killed command
    async for batch in _batches(files, max_bytes=shutil.disk_usage(folder).free // 2):
        batch_bytes = sum(file.size for file in batch)
        require_space(folder, batch_bytes, "the restore")
        amount = f"{counted(len(batch), 'file')}, {format_size(batch_bytes)}"
        show(f"  fetching {amount}, of snapshot {snapshot}")
        staging.mkdir(mode=0o700)
        try:
            await repository.restore_files(snapshot, staging, [file.key for file in batch])
            yield staging
        finally:
            shutil.rmtree(staging, ignore_errors=True)


def keys_in(staging: Path) -> list[str]:
    """Return the keys of the files in a folder of ``download``."""
    paths = filter(Path.is_file, staging.rglob("*"))
    return sorted(path.relative_to(staging).as_posix() for path in paths)


async def _batches(
    files: AsyncIterable[SnapshotFile], max_bytes: int
) -> AsyncIterator[list[SnapshotFile]]:
    batch: list[SnapshotFile] = []
    batch_bytes = 0
    async for file in files:
        is_full = len(batch) == MAX_BATCH_FILES or batch_bytes + file.size > max_bytes
        if batch and is_full:
            yield batch
            batch = []
            batch_bytes = 0
        batch.append(file)
        batch_bytes += file.size
    if batch:
        yield batch
