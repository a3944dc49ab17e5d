"""Repair what a restore left incomplete, and report the rest."""

import sys

from photo_pipeline.errors import WrongStorageError
from photo_pipeline.imaging.decode.pixel_limit import limit_pixels
from photo_pipeline.reconcile.takedowns import BOOKMARK
from photo_pipeline.roles.resources import mongo_stores
from photo_pipeline.roles.storages import open_verified
from photo_pipeline.settings import Settings
from photo_pipeline.storage.identity.notes import other_databases
from photo_pipeline.storage.identity.purpose import ARCHIVE, PHOTOS
from photo_pipeline.storage.inventory import unknown_photos
from photo_pipeline.storage.missing_takedowns import MissingTakedowns
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords, MongoSubscriberUses
from photo_pipeline.storage.mongo.owners.usage import OwnerUsage
from photo_pipeline.storage.mongo.takedowns import MongoTakedownSources
from photo_pipeline.tools.recovery.documents import create_documents, wait_for_new_files
from photo_pipeline.tools.recovery.files import replace_files, replace_vectors
from photo_pipeline.tools.recovery.takedowns import TakedownRecovery, remove_deleted_files


async def recover(settings: Settings, *, preset: str | None, yes: bool = False) -> int:
    """Repeat takedowns, replace missing files and documents, and return the exit status.

    Missing documents are created with *preset*, or only counted if it is None. Raises
    WrongStorageError if the photos may belong to another database, unless *yes* is set.
    """
    limit_pixels(settings.work.max_pixels)
    async with open_database(settings.store.mongo_url) as database:
        stores, archive_url = mongo_stores(database), settings.archive.archive_url
        photos = stores.photos
        blobs = await open_verified(settings.store.storage_url, PHOTOS, database)
        others: list[str] = []  # other databases that use this storage
        if not yes:
            others = await other_databases(blobs, await MongoStorageRecords(database).find())
        archive = await open_verified(archive_url, ARCHIVE, database) if archive_url else None
        # Even if no archive is configured now, the subscriber "archive" may have run earlier.
        archive_or_last_use = archive or await MongoSubscriberUses(database).last("archive")
        takedowns = TakedownRecovery(
            missing=MissingTakedowns(stores, blobs, shared=bool(others)),
            sources=MongoTakedownSources(database),
            stores=stores,
            blobs=blobs,
            had_archive=archive_or_last_use is not None,
            max_pixels=settings.work.max_pixels,
        )
        # Repeat takedowns first, so that later steps recreate nothing that was taken down.
        owners_erased = await takedowns.repeat_owner_erasures()
        repeated = await takedowns.repeat_all()
        removed = await remove_deleted_files(photos, blobs)
        # A storage from an older backup lacks takedown records. Make reconcile write them again.
        await MongoBookmark(database, BOOKMARK).reset()
        if preset is not None and others:
            raise WrongStorageError(
                f"the photo storage belongs to another database too ({'; '.join(others)}), and "
                f"PHOTO_MONGO_URL names {database.name}. Correct it; or, if the other database is "
                "lost and its photos belong here, run again with --yes"
            )
        replaced = await replace_files(photos, blobs, archive)
        without_vector = await replace_vectors(photos)
        # Recount usage: a dump reads collections one by one, so its counts may be inconsistent.
        await OwnerUsage(database).invalidate()
        created = failed = unknown = 0
        await wait_for_new_files(photos, blobs)
        if preset is not None:
            created, failed = await create_documents(takedowns, settings, preset=preset)
        else:
            unknown = len([photo async for photo in unknown_photos(photos, blobs)])
    for photo in replaced.lost:
        where = "here and in the archive" if archive else "and PHOTO_ARCHIVE_URL is not set"
        print(f"{photo.id}: {photo.original} is missing {where}", file=sys.stderr)  # noqa: T201
    results = {
        "owner erasures reapplied": owners_erased,
        "takedowns reapplied": repeated,
        "deleted photos whose files were removed again": removed,
        "originals copied from the archive": replaced.originals,
        "photos to reprocess because renditions were missing": replaced.runs,
        "photos to reprocess because their vector was missing": without_vector,
        "photos whose original is lost": len(replaced.lost),
        "status documents created": created,
        "stored photos that cannot be read": failed,
        "stored photos without a status document; create them with --preset NAME": unknown,
    }
    found = [f"{what}: {count}" for what, count in results.items() if count]
    print("\n".join(found or ["nothing to recover"]))  # noqa: T201  # the result
    return 1 if replaced.lost or failed or unknown else 0
