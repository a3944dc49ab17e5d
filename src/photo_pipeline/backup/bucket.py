"""Copy the files of a snapshot into a bucket that lacks them."""

import asyncio
from collections.abc import Sequence
from itertools import batched
from pathlib import Path
from typing import Final

from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordKind,
    latest,
    preservation_of,
)
from photo_pipeline.storage.blobs import (
    CHUNK_BYTES,
    IDENTITIES,
    ORIGINALS,
    RECOVERY_RECORDS,
    RENDITIONS,
    SHARDS,
    Blobs,
)
from photo_pipeline.storage.recovery_record_files import OWNERS, list_recovery_records, with_details

CONCURRENT_COPIES: Final = 8


async def fill_bucket(source: Path, bucket: Blobs) -> None:
    """Copy the storage in the folder *source*, except what *bucket* has, or has erased.

    ``recover`` would remove an erased photo again, but a bucket may keep or replicate every write.
    """
    await _copy_missing(
        source, [source / RECOVERY_RECORDS], bucket
    )  # first: they say what is erased
    of_erased_owners = await _photos_of_erased_owners(bucket)
    for shard in SHARDS:
        folders = _photo_folders(source, shard)
        if not folders:
            continue
        histories = await list_recovery_records(shard, bucket)
        kept = []
        for folder in folders:
            history = histories.get(folder.name, [])
            if not await _is_erased(history, bucket, with_owner=folder.name in of_erased_owners):
                kept.append(folder)
        await _copy_missing(source, kept, bucket)
    await _copy_missing(source, [source / IDENTITIES], bucket)


def _photo_folders(source: Path, shard: str) -> list[Path]:
    return [*source.glob(f"{ORIGINALS}/{shard}/*"), *source.glob(f"{RENDITIONS}/{shard}/*")]


async def _photos_of_erased_owners(bucket: Blobs) -> set[str]:
    photo_ids: set[str] = set()
    for records in (await list_recovery_records(OWNERS, bucket)).values():
        for record in records:
            erasure = await with_details(record, bucket)
            photo_ids.update(erasure.details.photo_ids)
    return photo_ids


async def _is_erased(history: Sequence[RecoveryRecord], bucket: Blobs, *, with_owner: bool) -> bool:
    """Return whether a photo with this *history* is erased, and no moderator preserves it."""
    if preservation := latest(history, RecoveryRecordKind.PRESERVED):
        preservation = await with_details(preservation, bucket)
        if preservation_of(preservation).is_active:
            return False
    if latest(history, RecoveryRecordKind.ERASED, RecoveryRecordKind.ERASED_BY_OWNER):
        return True
    return with_owner and not latest(history, RecoveryRecordKind.SPARED)


async def _copy_missing(source: Path, folders: Sequence[Path], bucket: Blobs) -> None:
    files = [path for folder in folders for path in folder.rglob("*") if path.is_file()]
    for batch in batched(files, CONCURRENT_COPIES):
        await asyncio.gather(*(_copy_if_missing(source, path, bucket) for path in batch))


async def _copy_if_missing(source: Path, path: Path, bucket: Blobs) -> None:
    key = path.relative_to(source).as_posix()
    if await bucket.size(key) is not None:
        return
    async with bucket.upload() as upload:
        with path.open("rb") as file:
            while chunk := await asyncio.to_thread(file.read, CHUNK_BYTES):
                await upload.write(chunk)
        await upload.commit(key)
