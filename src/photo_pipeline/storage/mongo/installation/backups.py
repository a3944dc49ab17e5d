"""Record the latest backup, and prepare the database for a restore."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import datetime, timedelta
from typing import Final, override

import pymongo

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo.client import Database, find_one, mongo_errors, update_one, upsert

OVERDUE: Final = timedelta(hours=48)  # a daily backup may fail once
COLLECTION_TIMEOUT_S: Final = 600.0  # to drop or count a collection with millions of photos

WITHOUT_PHOTOS: Final = "the photos are in S3, and not in this snapshot"

RESTORE_COLLECTION: Final = "unfinished_restore"
"""The only collection that a restore neither drops nor loads."""

_ID: Final = "backup"
_COPIES_ID: Final = "bucket copies"
_RESTORE_ID: Final = "restore"


@dataclass(frozen=True, slots=True)
class LatestBackup:
    """When the latest backup with a snapshot began, and the hashes of all repositories so far."""

    at: datetime
    repositories: Sequence[str]
    has_photos: bool = True
    problem: str | None = None  # why it may not restore the whole site
    rival_snapshot: str | None = None  # of a superseded server that still runs

    @property
    def is_overdue(self) -> bool:
        return utc_now() - self.at > OVERDUE

    @property
    def needs_attention(self) -> bool:
        return self.is_overdue or self.problem is not None

    @override
    def __str__(self) -> str:
        text = f"the latest backup is from {self.at:%F %H:%M} UTC"
        if self.problem:
            text += f", but {self.problem}"
        elif not self.has_photos:
            text += f"; {WITHOUT_PHOTOS}"
        return text


@dataclass(frozen=True, slots=True, kw_only=True)
class BucketCopies:
    """The copies of the bucket that the latest backup has found. No role can see their folders."""

    current: str | None = None
    outdated: Sequence[str] = ()  # the next backup that succeeds removes these folders


async def latest_backup(database: Database) -> LatestBackup | None:
    found = await find_one(database["installation"], {"_id": _ID})
    if found is None:
        return None
    return LatestBackup(
        at=found["at"],
        repositories=found["repositories"],
        has_photos=found.get("has_photos", True),
        problem=found.get("problem"),
        rival_snapshot=found.get("rival_snapshot"),
    )


async def record_backup(
    database: Database,
    at: datetime,
    repository_hash: str,
    *,
    has_photos: bool = True,
    problem: str | None = None,
    rival_snapshot: str | None = None,
) -> None:
    fields = {
        "at": at,
        "has_photos": has_photos,
        "problem": problem,
        "rival_snapshot": rival_snapshot,
    }
    update = {"$set": fields, "$addToSet": {"repositories": repository_hash}}
    await upsert(database["installation"], _ID, update)


async def record_problem(database: Database, problem: str) -> None:
    """Note a *problem* of the latest backup, if there is one, until the next backup succeeds."""
    await update_one(database["installation"], {"_id": _ID}, {"$set": {"problem": problem}})


async def bucket_copies(database: Database) -> BucketCopies:
    found = await find_one(database["installation"], {"_id": _COPIES_ID})
    if found is None:
        return BucketCopies()
    return BucketCopies(current=found["current"], outdated=found["outdated"])


async def record_bucket_copies(database: Database, copies: BucketCopies) -> None:
    await upsert(database["installation"], _COPIES_ID, {"$set": asdict(copies)})


async def data_bytes(database: Database) -> int:
    """Return the size of all documents, which is about the size of a dump."""
    with mongo_errors():
        statistics = await database.command("dbStats")
    return int(statistics["dataSize"])


async def has_documents(database: Database) -> bool:
    with mongo_errors():
        names = await database.list_collection_names()
    own_names = [name for name in names if not name.startswith("system.")]
    for name in own_names:
        if await find_one(database[name], {}):
            return True
    return False


async def count_photos(database: Database) -> int:
    """Return the number of status documents, including those that cannot be read."""
    with mongo_errors(), pymongo.timeout(COLLECTION_TIMEOUT_S):
        return await database["photos"].count_documents({})


async def unfinished_restore_id(database: Database) -> str | None:
    found = await find_one(database[RESTORE_COLLECTION], {"_id": _RESTORE_ID})
    return None if found is None else found["id"]


async def record_restore(database: Database, restore_id: str) -> None:
    await upsert(database[RESTORE_COLLECTION], _RESTORE_ID, {"$set": {"id": restore_id}})


async def forget_restore(database: Database) -> None:
    with mongo_errors():
        await database.drop_collection(RESTORE_COLLECTION)


async def drop_collections(database: Database) -> None:
    """Drop the collections one by one, because the roles' user may not drop the database."""
    with mongo_errors(), pymongo.timeout(COLLECTION_TIMEOUT_S):
        for name in await database.list_collection_names():
            if name != RESTORE_COLLECTION and not name.startswith("system."):
                await database.drop_collection(name)
