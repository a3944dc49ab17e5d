"""Find the uploads after the backup that only the archive has.

``recover`` only names them. Their takedowns were lost with the storage, so a recreated photo could
publish what was hidden or deleted.
"""

from datetime import datetime, timedelta
from typing import Final

from photo_pipeline.backup.recovery.missing_records import MissingRecords
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.removal.recovery_records import (
    REMOVALS,
    RecoveryRecordKind,
    latest,
)
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.storage.blobs import Blobs, archived_day
from photo_pipeline.storage.inventory import has_original, is_photo_id
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.installation.backups import latest_backup
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Selection

DAY: Final = timedelta(days=1)


async def complete_until(database: Database) -> datetime | None:
    """Return a time before which the restored *database* lacks no upload, or None if it is empty.

    Call this before the later uploads in the storage get their documents.
    """
    newest = await MongoPhotos(database).page(Selection(statuses=tuple(PhotoStatus)), 1)
    times = [photo.created_at for photo in newest]
    if backup := await latest_backup(database):
        times.append(backup.at)
    return min(times, default=None)


async def only_in_archive(
    archive: Blobs, missing: MissingRecords, *, since: datetime
) -> dict[str, str]:
    """Return the archive's folder of each lost upload *since* that time, by photo id."""
    folders = {}
    day = since - DAY  # a day more at both ends, for uploads in progress and for a wrong clock
    while day <= utc_now() + DAY:
        folder = archived_day(day)
        photo_ids = await _photo_ids(archive, folder)
        in_database = await missing.stores.photos.runs(photo_ids)
        for photo_id in photo_ids:
            if photo_id not in in_database and await _is_lost(photo_id, missing):
                folders[photo_id] = f"{folder}/{photo_id}"
        day += DAY
    return folders


async def _photo_ids(archive: Blobs, folder: str) -> list[str]:
    keys = await archive.keys_under(folder)
    names = {key.removeprefix(f"{folder}/").partition("/")[0] for key in keys}
    return sorted(filter(is_photo_id, names))


async def _is_lost(photo_id: str, missing: MissingRecords) -> bool:
    """Return whether the storage lacks the photo, although no record says that it was deleted."""
    if await has_original(photo_id, missing.blobs):
        return False
    history = await missing.history(photo_id)
    last = latest(history, *REMOVALS, RecoveryRecordKind.RESTORED)
    return last is None or last.kind is RecoveryRecordKind.RESTORED
