"""Compare a storage with the record in the database.

The right storage has an id file that is named after the id in that record.
"""

import asyncio
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, field
from datetime import datetime, timedelta
from typing import Final, Never, override
from uuid import uuid4

import structlog

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.errors import (
    BlobUnavailableError,
    RecoveryNeededError,
    RetryableError,
    SiteMovedError,
    StorageDownError,
    WrongStorageError,
)
from photo_pipeline.runtime.periodic import repeat
from photo_pipeline.storage.backends import local_folder
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.identity.generation import Generations
from photo_pipeline.storage.identity.heartbeat import Heartbeat
from photo_pipeline.storage.identity.id_files import id_file_content, key_of, lacks_database_name
from photo_pipeline.storage.identity.purpose import Purpose
from photo_pipeline.storage.identity.recovery_record_count import RecoveryRecordCount
from photo_pipeline.storage.identity.restore_marker import RestoreMarker, UnfinishedRestore
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords, StorageRecord
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Selection

log = structlog.get_logger()

CHECK_INTERVAL_S: Final = 5.0  # a check is cheap: a few queries and file lookups

FIRST_COMPARISON_TIMEOUT_S: Final = 2.0  # far more than a comparison normally takes

STALE_S: Final = 2 * CHECK_INTERVAL_S
"""An older result may be from before a pause of the process, and from before a restore."""

RENEW: Final = timedelta(seconds=10)  # how often one of the roles renews the record

UNUSED: Final = timedelta(seconds=30)
"""If the record was not renewed for this long, no running role uses the storage."""

PHOTOS_TO_CHECK: Final = 20  # more than one, because some may have been deleted by hand


@dataclass(frozen=True, slots=True)
class Mismatch:
    """Why this is not the right storage, and how to correct it."""

    reason: str
    remedy: str
    error: type[WrongStorageError] = WrongStorageError

    @override
    def __str__(self) -> str:
        return f"{self.reason}. To correct it, {self.remedy}."


RESTORED: Final = Mismatch(
    "the database was restored from a backup, and lacks changes that the photo storage records",
    "run photo-pipeline recover --dry-run, and then photo-pipeline recover",
    RecoveryNeededError,
)
UNFINISHED_RESTORE: Final = Mismatch(
    "the restore of a backup is running, or was interrupted",
    "wait for photo-pipeline recover --from-backup, or repeat that command",
    RecoveryNeededError,
)
UNKNOWN_RESTORE: Final = Mismatch(
    "a restore of a backup has begun in the photo storage, but this database has no record of it",
    "stop photo-pipeline recover --from-backup on the other server, and delete restoring.txt from "
    "the storage; but if the restore was meant for this database, repeat that command",
    RecoveryNeededError,
)
MOVED: Final = Mismatch(
    "the site has moved: another server has restored its backup, and has taken over the photo "
    "storage",
    "shut down this server; or, to bring the site back here, run photo-pipeline recover "
    "--take-over",
    SiteMovedError,
)


@dataclass(eq=False, repr=False)
class StorageIdentity:
    """Compares the storage at *url*, which is ``blobs``, with the record in the database.

    *host* and *database* name this process and the database in messages.
    """

    blobs: Blobs
    records: MongoStorageRecords
    photos: MongoPhotos
    _: KW_ONLY
    purpose: Purpose
    url: str
    host: str
    database: str = ""
    # Only the photo storage has these four, because a restore leaves the archive alone.
    generations: Generations | None = None
    record_count: RecoveryRecordCount | None = None
    restore_marker: RestoreMarker | None = None
    heartbeat: Heartbeat | None = None
    _new_id: str = field(default_factory=lambda: uuid4().hex)
    _claimed_id: str | None = None  # its file is written, but the record may not name it
    _lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    _compared_at: float = float("-inf")
    _looked_at: float = float("-inf")  # when the last look for a restore began
    _last_error: RetryableError | None = None  # why the last comparison has no result
    _other_used_at: datetime | None = None  # of the first record with another kind of storage
    _has_result: bool = False  # whether any comparison has succeeded
    _problem: Mismatch | None = None  # the result of the last successful comparison

    @property
    def is_wrong(self) -> bool:
        return self._problem is not None

    @property
    def has_moved(self) -> bool:
        return self._problem is MOVED

    async def raise_if_wrong(self) -> None:
        """Raise WrongStorageError if this is the wrong storage; reuse the last result, if any."""
        if not self._has_result:
            await self.refresh()
        elif self._problem is not None:
            raise self._problem.error(self._problem.error.meaning())

    async def needs_recovery(self) -> bool:
        """Return whether the database is known to need recovery; wait for a first comparison."""
        storage_has_failed = isinstance(self._last_error, BlobUnavailableError)
        if not self._has_result and not storage_has_failed:
            with suppress(RetryableError):
                await self.refresh()
        elif self.is_stale and not storage_has_failed:
            with suppress(RetryableError, TimeoutError):
                async with asyncio.timeout(FIRST_COMPARISON_TIMEOUT_S):
                    await self.raise_if_taken_over()
        return self._problem in (RESTORED, UNFINISHED_RESTORE, UNKNOWN_RESTORE, MOVED)

    @property
    def is_stale(self) -> bool:
        return time.monotonic() - self._looked_at > STALE_S

    async def raise_if_taken_over(self) -> None:
        """Like ``raise_if_wrong``, but also notice a restore since the last comparison.

        This reads two small files, and needs MongoDB only if one of them has changed.
        """
        await self.raise_if_wrong()
        if self.generations is None or self.restore_marker is None:
            return
        began_at = time.monotonic()
        try:
            # In this order, because a restore writes its generation before it removes its marker.
            if await self.restore_marker.exists() or await self.generations.has_changed():
                await self.refresh()
        finally:
            self._looked_at = began_at

    async def raise_if_unusable(self) -> None:
        """Like ``raise_if_unconfirmed``, but also raise the last comparison's StorageDownError.

        Consumers then pause, instead of taking each photo only to postpone it. The first comparison
        has a time limit, because consumers call this while they connect to RabbitMQ.
        """
        if not self._has_result and self._last_error is None:
            with suppress(TimeoutError):
                async with asyncio.timeout(FIRST_COMPARISON_TIMEOUT_S):
                    await self.refresh()
        if isinstance(self._last_error, StorageDownError):
            raise self._last_error
        await self.raise_if_unconfirmed()

    async def raise_if_unconfirmed(self) -> None:
        """Raise the last comparison's error, with details for operators.

        This never compares, because a readiness probe has no time for that.
        """
        if not self._has_result:
            raise self._last_error or BlobUnavailableError("not compared with the database yet")
        if self._problem is not None:
            raise self._problem.error(str(self._problem))

    async def refresh(self) -> None:
        """Compare now; raise WrongStorageError if this is another storage.

        Raises BlobUnavailableError or StoreUnavailableError if that cannot be found out.
        """
        clock = asyncio.get_running_loop().time
        asked_at = clock()
        async with self._lock:
            if self._compared_at < asked_at:  # skip if another caller has just compared
                started_at = clock()
                await self._compare()
                self._compared_at = started_at
        if self._last_error is not None:
            raise self._last_error
        await self.raise_if_wrong()

    async def _compare(self) -> None:
        """Compare once, and store the result or the error."""
        began_at = time.monotonic()
        try:
            problem = await self.find_mismatch()
        except RetryableError as error:
            self._last_error = error
            return
        self._log_change(problem)
        self._problem = problem
        self._looked_at = began_at
        self._has_result = True
        self._last_error = None

    async def watch(self) -> Never:
        """Compare periodically, to notice when the right volume appears or disappears."""
        await repeat("storage", self._confirm, CHECK_INTERVAL_S)

    async def _confirm(self) -> None:
        with suppress(WrongStorageError):  # the comparison has logged it
            await self.refresh()
        await self._send_heartbeat()

    async def _send_heartbeat(self) -> None:
        """Send a heartbeat if the storage is right, or only waits for a recovery.

        That includes the restore of another database, which must notice these roles. A wrong
        storage, a superseded database and the restore of this database get no heartbeat.
        """
        if self.heartbeat and self._problem in (None, RESTORED, UNKNOWN_RESTORE):
            id_file_was_seen = self._problem is not UNKNOWN_RESTORE
            await self.heartbeat.send_if_due(id_file_was_seen=id_file_was_seen)

    async def find_mismatch(self, *, may_claim: bool = True) -> Mismatch | None:
        """Return why the roles must not use this storage with the database, or None."""
        # This comes first, so that no role claims the storage for a half-restored database.
        if unfinished := await self.find_unfinished_restore():
            return unfinished
        if other_kind := await self._find_other_kind():
            return other_kind
        if problem := await self.find_wrong_storage(may_claim=may_claim):
            return problem
        return await self.find_move(may_join=may_claim) or await self.find_restore()

    async def _find_other_kind(self) -> Mismatch | None:
        """Refuse a folder while other roles use a bucket, and the other way round.

        Both have the id file after a move, but only one gets the new photos. Once this role has
        seen the others at work, it never takes over: their silence may be an outage or a restart.
        """
        record = await self.records.find()
        if record is None or _is_folder(record.url) == _is_folder(self.url):
            self._other_used_at = None
            return None
        self._other_used_at = self._other_used_at or record.used_at
        was_renewed = record.used_at != self._other_used_at
        if was_renewed or utc_now() - record.used_at < UNUSED:
            return self._describe_other(record)
        return None

    async def find_wrong_storage(self, *, may_claim: bool = True) -> Mismatch | None:
        """Return why this is not the right storage, or None if it is.

        Unlike ``find_mismatch``, this notices neither a restore nor a superseded database.

        With *may_claim*, record this storage if the database has no record yet, or if the recorded
        storage has no photos and no running role uses it.
        """
        while True:  # start again if another role changes the record before the claim below
            record = await self.records.find()
            if record is not None:
                await self._close_claim(record)
            id_file_size = None if record is None else await self.blobs.size(key_of(record.id))
            if record is not None and id_file_size is not None:  # this is the right storage
                if may_claim:
                    await self._renew_if_due(record, id_file_size)
                return None
            photos = await self.photos.page(Selection(statuses=NOT_DELETED), PHOTOS_TO_CHECK)
            if mismatch := await self._judge_without_id_file(record, photos):
                return mismatch
            if not may_claim or await self._claim(record, has_photos=bool(photos)):
                return None

    async def _judge_without_id_file(
        self, record: StorageRecord | None, latest_photos: Sequence[Photo]
    ) -> Mismatch | None:
        """Return why this storage without an id file must not be claimed, or None if it may."""
        if not latest_photos:
            # Without photos to judge by, the recorded storage wins while a role still uses it.
            if record is not None and utc_now() - record.used_at < UNUSED:
                return self._describe_other(record)
            return None
        # An archive gets its own record for each URL, and is empty at a URL without a record.
        starts_empty = record is None and self.purpose.one_per_url
        if starts_empty or await self._holds_any(latest_photos):
            return None
        return self._describe_lost(record)

    async def _renew_if_due(self, record: StorageRecord, id_file_size: int) -> None:
        """Record that this storage is still in use, and update an id file that lacks the name."""
        if utc_now() - record.used_at <= RENEW:
            return
        await self.records.put(self._record(record.id), instead_of=record)
        if lacks_database_name(id_file_size):
            with suppress(BlobUnavailableError):  # the old file works too
                await self._write_id_file(record.id)

    async def find_unfinished_restore(self) -> Mismatch | None:
        restore = await self.restore_marker.find() if self.restore_marker else None
        if restore is None:
            return None
        return UNFINISHED_RESTORE if restore is UnfinishedRestore.OWN else UNKNOWN_RESTORE

    async def find_move(self, *, may_join: bool = False) -> Mismatch | None:
        """Return MOVED if a restore into this storage has superseded the database."""
        if self.generations and await self.generations.is_superseded(may_join=may_join):
            return MOVED
        return None

    async def find_restore(self) -> Mismatch | None:
        """Return RESTORED if this storage has recovery records that are newer than the database."""
        return RESTORED if self.record_count and await self.record_count.is_behind() else None

    async def accept(self) -> None:
        """Make this the right storage, even if it has none of the photos."""
        while not await self._claim(await self.records.find(), has_photos=False):
            pass  # another role has changed the record, so try again

    async def _claim(self, record: StorageRecord | None, *, has_photos: bool) -> bool:
        """Make this the right storage; return False if another role was faster.

        A storage that *has_photos* is a backup without its id file, so it keeps the recorded id.
        Any other storage gets a new id.
        """
        storage_id = record.id if record is not None and has_photos else self._new_id
        await self._write_id_file(storage_id)
        self._claimed_id = storage_id
        stored = await self.records.put(self._record(storage_id), instead_of=record)
        if stored is None or stored.id != storage_id:
            return False
        self._claimed_id = None
        log.info("storage.recorded", url=self.url)
        return True

    async def _close_claim(self, record: StorageRecord) -> None:
        """Remove the file of a lost or interrupted claim, which looks like another database's."""
        if self._claimed_id is not None and self._claimed_id != record.id:
            await self.blobs.delete(key_of(self._claimed_id))
        self._claimed_id = None

    async def _write_id_file(self, storage_id: str) -> None:
        await self.blobs.write(key_of(storage_id), id_file_content(self.database, self.host))

    async def _holds_any(self, photos: Sequence[Photo]) -> bool:
        keys = map(self.purpose.original, photos)
        sizes = await asyncio.gather(*map(self.blobs.size, keys))
        return any(size == photo.bytes for size, photo in zip(sizes, photos, strict=True))

    def _record(self, storage_id: str) -> StorageRecord:
        return StorageRecord(id=storage_id, url=self.url, host=self.host, used_at=utc_now())

    def _describe_lost(self, record: StorageRecord | None) -> Mismatch:
        reason = f"{self.url} on {self.host} has none of the latest photos"
        if record and record.url == self.url and not _is_folder(self.url):
            return Mismatch(reason, self.purpose.if_emptied or self.purpose.remedy)
        if record:
            reason += f"; they are in {_describe(record)}"
        return Mismatch(reason, self.purpose.remedy + self.purpose.if_lost)

    def _describe_other(self, record: StorageRecord) -> Mismatch:
        return Mismatch(
            f"{self.url} on {self.host} is not the storage that other roles use: "
            f"{_describe(record)}",
            self.purpose.remedy,
        )

    def _log_change(self, problem: Mismatch | None) -> None:
        has_just_moved = problem is MOVED and self._problem is not MOVED
        if problem is not None and (self._problem is None or has_just_moved):
            log.error("storage.wrong", reason=problem.reason, remedy=problem.remedy)
        elif problem is None and self._problem is not None:
            log.info("storage.right", url=self.url)


def _is_folder(url: str) -> bool:
    return local_folder(url) is not None


def _describe(record: StorageRecord) -> str:
    return f"{record.url}, last used by {record.host} at {record.used_at:%F %T} UTC"
