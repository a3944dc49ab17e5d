"""Record the latest backup, and prepare the database for a restore."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

import pymongo

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo.client import Database, find_one, mongo_errors, upsert

OVERDUE: Final = timedelta(hours=48)  # a daily backup may fail once
DROP_TIMEOUT_S: Final = 600.0  # for a collection with millions of photos

_ID: Final = "backup"


@dataclass(frozen=True, slots=True)
class LatestBackup:
    """When the latest successful backup began, and the hashes of all repositories so far."""

    at: datetime
    repositories: Sequence[str]

    @property
    def is_overdue(self) -> bool:
        return utc_now() - self.at > OVERDUE

    def __str__(self) -> str:
        return f"the latest backup is from {self.at:%F %H:%M} UTC"


async def latest_backup(database: Database) -> LatestBackup | None:
    found = await find_one(database["installation"], {"_id": _ID})
    return LatestBackup(found["at"], found["repositories"]) if found else None


async def record_backup(database: Database, at: datetime, repository_hash: str) -> None:
    update = {"$set": {"at": at}, "$addToSet": {"repositories": repository_hash}}
    await upsert(database["installation"], _ID, update)


async def data_bytes(database: Database) -> int:
    """Return the size of all documents, which is about the size of a dump."""
    with mongo_errors():
        statistics = await database.command("dbStats")
    return int(statistics["dataSize"])


async def drop_collections(database: Database) -> None:
    """Drop the collections one by one, because the roles' user may not drop the database."""
    with mongo_errors(), pymongo.timeout(DROP_TIMEOUT_S):
        for name in await database.list_collection_names():
            if not name.startswith("system."):
                await database.drop_collection(name)
