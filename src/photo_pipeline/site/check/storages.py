"""Check the photo storage and the archive."""

import asyncio
import re
from contextlib import suppress
from datetime import timedelta
from typing import Final

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import (
    BlobUnavailableError,
    StorageFullError,
    StorageReserveError,
    StoreUnavailableError,
)
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.runtime.finding import Finding, Severity, failed, ok, warning
from photo_pipeline.runtime.settings import Settings, StoreSettings
from photo_pipeline.runtime.site_folder import MOVED, PHOTOS_VOLUME
from photo_pipeline.storage.backends import open_blobs, open_picture_links
from photo_pipeline.storage.blobs import UNLIMITED, Blobs, archived_original_key
from photo_pipeline.storage.identity.comparison import Mismatch
from photo_pipeline.storage.identity.confirmed_blobs import require_room
from photo_pipeline.storage.identity.id_files import other_databases
from photo_pipeline.storage.identity.purpose import ARCHIVE, PHOTOS, Purpose
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Selection

_FREE_SPACE: Final = "free up space, for example with photo-pipeline empty-trash"
_S3_REMEDIES: Final = {
    "no credentials": (
        "correct the IAM role or the AWS profile; see docs/operations/storage.md#credentials"
    ),
    "Connection refused|cannot connect|unknown host name|no response in time": (
        "start the server, or correct the endpoint in {variable}"
    ),
    "no TLS on this port": "turn on TLS in the server, or correct the endpoint in {variable}",
    "unknown authority": "set SSL_CERT_FILE to the CA certificate",
    "certificate": "correct the endpoint in {variable}, or the server's certificate",
    "NoSuchBucket": "create the bucket, or correct its name in {variable}",
    "NoSuchKey": "remove the bucket's name from the endpoint in {variable}",  # on a listing
    "wrong region|AuthorizationHeaderMalformed|PermanentRedirect": (
        "correct the region in {variable}"
    ),
    "RequestTimeTooSkewed": "synchronize the clock of this machine with NTP",
    r"SlowDown|InternalError|ServiceUnavailable|5\d\d ": (
        "the server is overloaded or has a fault; try again, or read its log"
    ),
}
"""Remedies by patterns for the reason. Other errors of S3 mostly concern the credentials."""
GB: Final = 10**9
SAMPLE_SIZE: Final = 20  # how many of the oldest photos to look up in the archive
SETTLED: Final = timedelta(minutes=10)  # a photo of this age is normally archived


async def check_storage(settings: Settings) -> Finding:
    url = settings.store.storage_url
    reserve_bytes = settings.http.storage_reserve_bytes
    finding, free_bytes = await _examine(
        url, PHOTOS, "PHOTO_STORAGE_URL", settings.store, erases=True
    )
    if finding.verdict is not Severity.FAILED and (lost := await _lost_databases(settings.store)):
        return warning(
            f"the database has no photos, but {url} belongs to another database: {'; '.join(lost)}",
            "correct PHOTO_MONGO_URL; or, if that database is lost, stop the roles and run "
            "photo-pipeline recover --from-backup latest",
        )
    if finding.verdict is Severity.OK and free_bytes < reserve_bytes:
        refusal = StorageReserveError(free_bytes, reserve_bytes)
        return warning(f"{url}: {refusal.reason}", refusal.remedy)
    return finding


async def _lost_databases(store: StoreSettings) -> list[str]:
    """Return the other databases of the storage, unless this database has photos."""
    async with open_database(store.mongo_url) as database:
        if await MongoPhotos(database).page(Selection(statuses=tuple(PhotoStatus)), 1):
            return []
        record = await MongoStorageRecords(database).find()
    return await other_databases(open_blobs(store.storage_url), record)


def has_old_files() -> bool:
    """Return whether a move to a bucket has left files in the volume of a site."""
    return any((PHOTOS_VOLUME / MOVED).glob("*"))


async def report_old_files() -> Finding:
    return warning(
        f"{PHOTOS_VOLUME / MOVED} has the files from before the move to the bucket, "
        "where no deletion or erasure reaches them",
        "empty that folder: docs/operations/growing.md#move-the-photos-to-a-bucket",
    )


async def check_redirects(settings: StoreSettings) -> Finding:
    await asyncio.to_thread(open_picture_links, settings.storage_url)
    return ok("clients are redirected to the storage")


async def check_archive(settings: Settings) -> Finding:
    url = settings.archive.archive_url or ""
    erases = settings.archive.archive_erase
    finding, _ = await _examine(url, ARCHIVE, "PHOTO_ARCHIVE_URL", settings.store, erases=erases)
    if finding.verdict is Severity.OK and await _lacks_old_photos(open_blobs(url), settings.store):
        return warning(
            f"{finding.text}; it lacks photos uploaded before it was enabled",
            "copy them with photo-pipeline archive --missing",
        )
    return finding


async def _lacks_old_photos(archive: Blobs, store: StoreSettings) -> bool:
    oldest_first = Selection(statuses=(PhotoStatus.DONE,), oldest_first=True)
    async with open_database(store.mongo_url) as database:
        oldest = await MongoPhotos(database).page(oldest_first, SAMPLE_SIZE)
    before = utc_now() - SETTLED
    for photo in oldest:
        is_due = not photo.held and photo.finished_at and photo.finished_at < before
        if is_due and await archive.size(archived_original_key(photo)) is None:
            return True
    return False


async def _examine(
    url: str, purpose: Purpose, variable: str, store: StoreSettings, *, erases: bool
) -> tuple[Finding, int]:
    """Examine the storage at *url*, which *variable* names; also return its free bytes.

    Set *erases* if the service deletes photos from this storage.
    """
    was_compared = False
    blobs = await asyncio.to_thread(open_blobs, url)  # the first search for credentials blocks
    try:
        with suppress(StoreUnavailableError):
            if mismatch := await _find_mismatch(url, purpose, store):
                return failed(mismatch.reason, mismatch.remedy), 0
            was_compared = True
        free_bytes = await _try_to_write(blobs)
        why_versions_remain = await blobs.why_deleted_remain() if erases else None
    except BlobUnavailableError as error:
        is_full = isinstance(error, StorageFullError)
        remedy = _FREE_SPACE if is_full else remedy_for(variable, url, error)
        return failed(f"{url}: {error.message}", remedy), 0
    space_text = "" if free_bytes > UNLIMITED else f", {free_bytes / GB:,.0f} GB free"
    text = f"{url}: writable{space_text}"
    if not was_compared:  # no role uses a storage before it is known to belong to the database
        return failed(f"{text}; not compared with the database", "fix MongoDB first"), free_bytes
    if why_versions_remain:
        finding = warning(
            f"{text}; it keeps versions of deleted photos ({why_versions_remain})",
            "grant the permissions or add the lifecycle rule from docs/operations/storage.md",
        )
        return finding, free_bytes
    return ok(text), free_bytes


async def _find_mismatch(url: str, purpose: Purpose, store: StoreSettings) -> Mismatch | None:
    """Return why the storage at *url* does not match the database, without changing either."""
    async with open_database(store.mongo_url) as database:
        identity = storage_identity(url, purpose, database)
        return await identity.find_mismatch(may_claim=False)


async def _try_to_write(blobs: Blobs) -> int:
    """Write a few bytes and discard them; return the free space in bytes."""
    await blobs.check()
    async with blobs.upload() as upload:
        await upload.write(b"photo-pipeline check")
        await upload.written()
    return await require_room(blobs)


def remedy_for(variable: str, url: str, error: BlobUnavailableError) -> str:
    if not url.startswith("s3:"):
        return f"correct {variable}, or give this process write access"
    for pattern, remedy in _S3_REMEDIES.items():
        if re.search(pattern, error.message):
            return remedy.format(variable=variable)
    return (
        f"correct {variable} or the credentials in AWS_ACCESS_KEY_ID and "
        "AWS_SECRET_ACCESS_KEY (or in PHOTO_S3_ACCESS_KEY_ID, which overrides them), "
        "or give the key or IAM role the permissions in docs/operations/storage.md"
    )
