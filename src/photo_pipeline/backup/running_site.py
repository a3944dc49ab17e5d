"""Notice that roles use the database or the storage that a restore would change.

The roles of another database show only in the storage, so this module watches its id files. It
trusts no time in the storage: on a server whose clock is ahead, a running site would look lost.
Nothing here writes.
"""

import asyncio
import time
from typing import Final

from photo_pipeline.backup.programs import show
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import BackupError
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.identity import comparison
from photo_pipeline.storage.identity.id_files import database_in, has_heartbeat, read_id_files
from photo_pipeline.storage.identity.restore_marker import RESTORING
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.installation.state import (
    MongoHeartbeats,
    MongoStorageRecords,
    StorageRecord,
)
from photo_pipeline.storage.mongo.server_time import synchronize_clock

WATCH_S: Final = 90.0  # ``heartbeat.INTERVAL``, and time for a role that is late
POLL_INTERVAL_S: Final = 1.0

_REHEARSAL: Final = (
    "Nothing was changed. To test the backup, set PHOTO_STORAGE_URL to an empty storage, or to a "
    "copy if the snapshot has no photos: see docs/operations/restore.md#rehearse-a-restore. "
    "To replace that site, stop all its roles"
)


async def require_no_running_site(database: Database, blobs: Blobs, url: str) -> None:
    """Raise BackupError if roles use *database*, or the storage at *url*, which is *blobs*."""
    await synchronize_clock(database)
    records = MongoStorageRecords(database)
    record = await records.find()
    id_files = await read_id_files(blobs)
    own_heartbeat = await MongoHeartbeats(database).latest()
    # The storage's id proves nothing, because a database from a backup has it too.
    has_other_users = any(not has_heartbeat(each, own_heartbeat) for each in id_files.values())
    # Roles do not renew their record while they wait for a restore.
    if has_other_users or await blobs.size(RESTORING) is not None:
        await _watch_storage(blobs, url, id_files, records, record)
    await _wait_until_unused(records, record)


async def _watch_storage(
    blobs: Blobs,
    url: str,
    id_files: dict[str, bytes],
    records: MongoStorageRecords,
    record: StorageRecord | None,
) -> None:
    """Raise BackupError if the storage, which had these *id_files*, changes within WATCH_S."""
    show(f"waiting {WATCH_S:.0f} s, to see whether a running site still uses {url}")
    deadline = time.monotonic() + WATCH_S
    while True:
        is_last_look = time.monotonic() >= deadline
        await _require_same_record(records, record)
        for key, content in (await read_id_files(blobs)).items():
            if content != id_files.get(key):
                user = database_in(key, content)
                raise BackupError(f"a running site uses {url} (database {user}).\n{_REHEARSAL}")
        if is_last_look:
            break
        await asyncio.sleep(POLL_INTERVAL_S)


async def _wait_until_unused(records: MongoStorageRecords, record: StorageRecord | None) -> None:
    """Raise BackupError if a role renews the database's *record* before that is too old."""
    if record is None or utc_now() - record.used_at >= comparison.UNUSED:
        return
    show(f"waiting up to {comparison.UNUSED.seconds} s, to see whether roles are running")
    while utc_now() - record.used_at < comparison.UNUSED:
        await asyncio.sleep(POLL_INTERVAL_S)
        await _require_same_record(records, record)


async def _require_same_record(records: MongoStorageRecords, record: StorageRecord | None) -> None:
    latest = await records.find()
    if latest and latest != record:
        raise BackupError(f"a role is running on {latest.host}; stop all roles first")
