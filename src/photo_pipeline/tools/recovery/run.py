"""Repair what a restore left incomplete, and report the rest."""

import sys

from photo_pipeline.errors import WrongStorageError
from photo_pipeline.roles.storages import open_verified_archive, open_verified_blobs
from photo_pipeline.settings import Settings
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.identity.notes import other_databases
from photo_pipeline.storage.inventory import unknown_photos
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation import MongoStorageRecords
from photo_pipeline.storage.mongo.owner_usage import OwnerUsage
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.tools.recovery.documents import create_documents
from photo_pipeline.tools.recovery.files import replace_files
from photo_pipeline.tools.recovery.vectors import replace_vectors


async def recover(settings: Settings, *, preset: str | None, yes: bool = False) -> int:
    """Replace missing files and documents, print the result and return the exit status.

    Documents are created with *preset*; without one they are only counted. Raises WrongStorageError
    if the photos may be those of another database, unless *yes* is set.
    """
    async with open_database(settings.store.mongo_url) as database:
        photos, blobs = MongoPhotos(database), await open_verified_blobs(settings.store, database)
        if preset is not None and not yes:
            await _require_only_owner(database, blobs)
        archive = await open_verified_archive(settings.archive, database)
        replaced = await replace_files(photos, blobs, archive)
        without_vector = await replace_vectors(photos)
        await OwnerUsage(database).invalidate()  # a dump reads one collection after another
        created = failed = unknown = 0
        if preset is not None:
            created, failed = await create_documents(photos, blobs, settings, preset=preset)
        else:
            unknown = len([photo async for photo in unknown_photos(photos, blobs)])
    for photo in replaced.lost:
        where = "here and in the archive" if archive else "and PHOTO_ARCHIVE_URL is not set"
        print(f"{photo.id}: {photo.original} is missing {where}", file=sys.stderr)  # noqa: T201
    results = {
        "originals copied from the archive": replaced.originals,
        "photos to process again, because renditions were missing": replaced.runs,
        "photos to process again, because their vector was missing": without_vector,
        "photos that have lost their original": len(replaced.lost),
        "status documents created": created,
        "stored photos that cannot be read": failed,
        "stored photos without a status document; create it with --preset NAME": unknown,
    }
    found = [f"{what}: {count}" for what, count in results.items() if count]
    print("\n".join(found or ["nothing to recover"]))  # noqa: T201  # the result
    return 1 if replaced.lost or failed or unknown else 0


async def _require_only_owner(database: Database, blobs: Blobs) -> None:
    others = await other_databases(blobs, await MongoStorageRecords(database).find())
    if others:
        raise WrongStorageError(
            f"the photo storage belongs to another database too ({'; '.join(others)}), and "
            f"PHOTO_MONGO_URL names {database.name}. Correct it; or, if the other database is lost "
            "and its photos belong here, repeat this with --yes"
        )
