"""Open the photo storage and the archive, or switch to another photo storage."""

import asyncio
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from photo_pipeline.errors import WrongStorageError
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.settings import StoreSettings
from photo_pipeline.storage.backends import local_folder, open_blobs
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.identity.comparison import StorageIdentity
from photo_pipeline.storage.identity.confirmed_blobs import ConfirmedBlobs
from photo_pipeline.storage.identity.generation import Generations
from photo_pipeline.storage.identity.heartbeat import Heartbeat
from photo_pipeline.storage.identity.purpose import PHOTOS, Purpose
from photo_pipeline.storage.identity.recovery_record_count import RecoveryRecordCount
from photo_pipeline.storage.identity.restore_marker import RestoreMarker
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.state import (
    PHOTO_STORAGE,
    MongoHeartbeats,
    MongoStorageRecords,
)
from photo_pipeline.storage.mongo.photos import MongoPhotos


def storage_identity(url: str, purpose: Purpose, database: Database) -> StorageIdentity:
    blobs = open_blobs(url)
    records = MongoStorageRecords(database, url if purpose.one_per_url else PHOTO_STORAGE)
    host = socket.gethostname()
    identity = StorageIdentity(
        blobs,
        records,
        MongoPhotos(database),
        purpose=purpose,
        url=url,
        host=host,
        database=database.name,
    )
    if purpose is PHOTOS:
        identity.generations = Generations(blobs, database)
        identity.record_count = RecoveryRecordCount(blobs, database)
        identity.restore_marker = RestoreMarker(blobs, database)
        identity.heartbeat = Heartbeat(
            blobs=blobs,
            records=records,
            heartbeats=MongoHeartbeats(database),
            database=database.name,
            host=host,
        )
    return identity


@asynccontextmanager
async def open_storage(
    url: str, purpose: Purpose, database: Database
) -> AsyncIterator[ConfirmedBlobs]:
    """Yield the storage at *url*, and compare it periodically with the record in *database*."""
    if local_folder(url) is None:
        await asyncio.to_thread(open_blobs, url)  # the first search for credentials blocks
    identity = storage_identity(url, purpose, database)
    async with run_in_background(identity.watch()):
        yield ConfirmedBlobs(identity.blobs, identity)


async def open_verified(url: str, purpose: Purpose, database: Database) -> Blobs:
    """Return the storage at *url* for a command; raise WrongStorageError on a mismatch."""
    identity = storage_identity(url, purpose, database)
    if problem := await identity.find_wrong_storage(may_claim=False):
        raise WrongStorageError(str(problem))
    return identity.blobs


async def accept_storage(url: str, purpose: Purpose, settings: StoreSettings) -> bool:
    """Make the storage at *url* the right one; return whether it was wrong before."""
    async with open_database(settings.mongo_url) as database:
        identity = storage_identity(url, purpose, database)
        if await identity.find_wrong_storage(may_claim=False) is None:
            return False
        await identity.accept()
        return True


async def use_storage(settings: StoreSettings) -> None:
    """Record the configured storage in the database, even if it has none of the photos."""
    await accept_storage(settings.storage_url, PHOTOS, settings)
    print(f"{settings.storage_url} is the photo storage of this installation")  # noqa: T201
