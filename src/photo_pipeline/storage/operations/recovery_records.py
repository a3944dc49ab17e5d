"""Write recovery records, so that an older backup of the database cannot undo a takedown."""

import asyncio
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager
from itertools import batched
from typing import Final

import structlog

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordDetails,
    RecoveryRecordKind,
    recovery_records_of,
)
from photo_pipeline.domain.rules.runs.job import StoredJob
from photo_pipeline.domain.values.owners import owner_hash
from photo_pipeline.errors import RetryableError
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.recovery_record_files import write_recovery_record
from photo_pipeline.storage.stores import Stores
from photo_pipeline.storage.upload_records import update_upload_record

log = structlog.get_logger()

MAX_WAIT_S: Final = 5.0  # how long a request waits for the storage to write its record
CONCURRENT_WRITES: Final = 16


@asynccontextmanager
async def unless_unavailable(event: str = "takedown.not_recorded") -> AsyncIterator[None]:
    """Abandon the block, with a warning, if the storage is down or full.

    The change itself must still succeed. ``reconcile`` writes a recovery record later.
    """
    try:
        async with asyncio.timeout(MAX_WAIT_S):
            yield
    except (RetryableError, TimeoutError) as error:
        log.warning(event, error=str(error) or "no response from the storage")


async def write_recovery_records(records: Iterable[RecoveryRecord], blobs: Blobs) -> int:
    """Store the *records* that the storage lacks; return how many. May raise a RetryableError."""
    pending = list(records)
    written = 0
    for batch in batched(pending, CONCURRENT_WRITES):
        were_missing = await asyncio.gather(*(write_recovery_record(each, blobs) for each in batch))
        written += sum(were_missing)
    return written


async def try_to_record(records: Iterable[RecoveryRecord], blobs: Blobs) -> None:
    async with unless_unavailable():
        await write_recovery_records(records, blobs)


async def write_recovery_records_of(photo: Photo, blobs: Blobs) -> None:
    """Write the recovery records of *photo*, as the callback of ``MongoPhotos.on_takedown``."""
    await try_to_record(recovery_records_of(photo), blobs)


async def record_text_names(photo_id: str, stores: Stores, blobs: Blobs) -> None:
    """Try to record which texts of its file a photo overrides. ``reconcile`` never does this."""
    async with unless_unavailable("texts.not_recorded"):
        await update_upload_record(photo_id, stores.photos, blobs)


async def record_ban(owner: str, stores: Stores, blobs: Blobs, *, lifted: bool) -> None:
    """Try to record a ban of *owner*, or its end. ``reconcile`` never writes this record."""
    kind = RecoveryRecordKind.UNBANNED if lifted else RecoveryRecordKind.BANNED
    at = utc_now()
    async with unless_unavailable("ban.not_recorded"):
        details = RecoveryRecordDetails(storage_id=await stores.erasures.storage_id())
        record = RecoveryRecord(subject=owner_hash(owner), kind=kind, at=at, details=details)
        await write_recovery_record(record, blobs)


async def record_owner_erasure(job: StoredJob, stores: Stores, blobs: Blobs) -> int:
    """Record the erasure of an owner, with the photos that *job* erases.

    Return how many records were missing. May raise a RetryableError.
    """
    subject = job.owner_hash or ""
    at = job.created_at
    # Update the database first: ``recover`` repeats any recorded erasure that the database lacks.
    await stores.erasures.remember_owner(subject, at)
    details = RecoveryRecordDetails(
        photo_ids=tuple(await stores.jobs.photo_ids(job)),
        storage_id=await stores.erasures.storage_id(),
    )
    record = RecoveryRecord(
        subject=subject, kind=RecoveryRecordKind.OWNER_ERASED, at=at, details=details
    )
    return await write_recovery_records([record], blobs)
