"""Notice that the database is from a backup, and older than some recovery records.

Each recovery record increments a number in the database. The storage then gets a file with that
number in its name, which stays if the database is replaced. So the storage has a higher number only
if the database has gone back in time. Comparing the records themselves would take minutes at each
start.
"""

import re
from typing import Final

from photo_pipeline.storage.blobs import RECOVERY_RECORDS, Blobs
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords

FOLDER: Final = f"{RECOVERY_RECORDS}/count"
KEPT_FILES: Final = 100
"""Each new file deletes the file whose number is this much lower. The distance exceeds the number
of concurrent writes, so that a file is not deleted before it has been written."""

_ID: Final = "takedown count"  # in the collection ``installation``, which every backup has
_TEXT: Final = b"photo-pipeline compares this file's number with its database.\n"


class RecoveryRecordCount:
    """The number in *database* and in *blobs*. Every method may raise a RetryableError."""

    def __init__(self, blobs: Blobs, database: client.Database) -> None:
        self._blobs = blobs
        self._installation = database["installation"]
        self._records = MongoStorageRecords(database)
        # The database's number at the last comparison; None unless the database was up to date.
        self._confirmed: int | None = None

    async def increment(self) -> None:
        """Count a recovery record whose change the database has."""
        if (record := await self._records.find()) is None:
            return
        document = await client.upsert(self._installation, _ID, {"$inc": {"count": 1}})
        count = document["count"]
        await self._blobs.write(f"{FOLDER}/{record.id}.{count}", _TEXT)
        if count > KEPT_FILES:
            await self._blobs.delete(f"{FOLDER}/{record.id}.{count - KEPT_FILES}")

    async def is_behind(self) -> bool:
        """Return whether the database lacks recorded changes.

        After the first comparison, the storage is listed only if the database's number has fallen.
        """
        if self._confirmed is not None:
            database_count = await self._in_database()
            if database_count >= self._confirmed:
                self._confirmed = database_count
                return False
        # Read the storage first. A record is counted in the database before the storage, so in
        # the other order a concurrent record would make the database look outdated.
        storage_count = await self._in_storage()
        database_count = await self._in_database()
        self._confirmed = database_count if database_count >= storage_count else None
        return database_count < storage_count

    async def catch_up(self) -> None:
        """Record that the database has all recorded changes again."""
        if storage_count := await self._in_storage():
            await client.upsert(self._installation, _ID, {"$max": {"count": storage_count}})

    async def _in_database(self) -> int:
        found = await client.find_one(self._installation, {"_id": _ID})
        return int(found["count"]) if found else 0

    async def _in_storage(self) -> int:
        names = await self._blobs.names(FOLDER)
        if not names:
            return 0
        record = await self._records.find()
        if record is None:
            return 0
        # Installations may share a storage, so each name begins with the id of its database.
        own_name = re.compile(rf"{re.escape(record.id)}\.(?P<count>\d+)")
        matches = filter(None, map(own_name.fullmatch, names))
        return max((int(match["count"]) for match in matches), default=0)
