"""Repair what a backup lacks, and report the rest."""

import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cache, partial

from photo_pipeline.backup.recovery.archived_uploads import complete_until, only_in_archive
from photo_pipeline.backup.recovery.bans import repeat_bans
from photo_pipeline.backup.recovery.documents import DocumentRecovery, RecreatedDocuments
from photo_pipeline.backup.recovery.dry_run import describe_recovery
from photo_pipeline.backup.recovery.files import (
    remove_deleted_files,
    remove_lost_upload_parts,
    replace_files,
    replace_vectors,
)
from photo_pipeline.backup.recovery.jobs import halt_jobs
from photo_pipeline.backup.recovery.missing_records import MissingRecords
from photo_pipeline.backup.recovery.owners import repeat_transfers
from photo_pipeline.backup.recovery.records import RecordRecovery
from photo_pipeline.backup.recovery.skipping import (
    Period,
    SkippedDeletions,
    brought_back,
    undoing_records,
)
from photo_pipeline.domain.photo import Removal
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.errors import WrongStorageError
from photo_pipeline.imaging.decode.pixel_limit import limit_pixels
from photo_pipeline.reconcile.recovery_records import BOOKMARK
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.roles.resources import mongo_stores
from photo_pipeline.roles.storages import open_verified, storage_identity
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.storage.identity.id_files import other_databases
from photo_pipeline.storage.identity.purpose import ARCHIVE, PHOTOS
from photo_pipeline.storage.identity.recovery_record_count import RecoveryRecordCount
from photo_pipeline.storage.inventory import unknown_photos
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords, MongoSubscriberUses
from photo_pipeline.storage.mongo.owners.usage import OwnerUsage
from photo_pipeline.storage.mongo.recovery_records import MongoRecoverySources
from photo_pipeline.storage.mongo.server_time import synchronize_clock
from photo_pipeline.storage.operations.recovery_records import write_recovery_records


async def recover(
    settings: Settings,
    *,
    preset: str | None,
    yes: bool = False,
    dry_run: bool = False,
    skip_deletions: Period | None = None,
    skip_jobs: Sequence[int] = (),
    from_backup: bool = False,
) -> int:
    """Apply recovery records, replace missing files and documents, and return the exit status.

    ``DocumentRecovery`` describes *preset* and *from_backup*. Raises WrongStorageError if *preset*
    is for photos that may belong to another database, unless *yes* is set.
    """
    limit_pixels(settings.work.max_pixels)
    plans = cache(partial(read_plans, settings))
    if preset is not None:
        plans().presets.named(preset)  # fail before anything changes
    async with open_database(settings.store.mongo_url) as database:
        await synchronize_clock(database)
        identity = storage_identity(settings.store.storage_url, PHOTOS, database)
        if not from_backup:
            problem = await identity.find_unfinished_restore() or await identity.find_move()
            if problem:
                raise problem.error(str(problem))
        blobs = await open_verified(settings.store.storage_url, PHOTOS, database)
        other_dbs: list[str] = []  # other databases that use this storage
        if not yes:
            other_dbs = await other_databases(blobs, await MongoStorageRecords(database).find())
        missing = MissingRecords(mongo_stores(database), blobs, shared=bool(other_dbs))
        skipped = SkippedDeletions(skip_deletions, skip_jobs)
        # To skip a deletion, add a later recovery record that restores the photo.
        undoing = await undoing_records(missing, skipped)
        if dry_run:
            assumed = {record.subject: record for record in undoing}
            lines = await repeat_bans(missing, MongoRecoverySources(database), dry_run=True)
            lines += await describe_recovery(replace(missing, assumed=assumed), skipped)
            print("\n".join(lines))  # noqa: T201
            return 0
        halted_jobs = await halt_jobs(missing.stores.jobs, skipped)
        # Store the records, so that no later recovery repeats the skipped deletions.
        await write_recovery_records(undoing, blobs)
        photo_ids = brought_back(undoing)
        for photo_id in photo_ids:  # now, because a second recovery would not find them
            print(f"{photo_id}: brought back")  # noqa: T201
        recovery = await _record_recovery(settings, database, missing, plans)
        documents = DocumentRecovery(
            recovery=recovery, usage=OwnerUsage(database), preset=preset, from_backup=from_backup
        )
        return await _repair(
            database, documents, other_dbs, skipped=len(photo_ids), halted_jobs=halted_jobs
        )


async def _record_recovery(
    settings: Settings, database: Database, missing: MissingRecords, plans: Callable[[], Plans]
) -> RecordRecovery:
    archive_url = settings.archive.archive_url
    archive = await open_verified(archive_url, ARCHIVE, database) if archive_url else None
    # Even if no archive is configured now, the subscriber "archive" may have run earlier.
    archive_or_last_use = archive or await MongoSubscriberUses(database).last("archive")
    return RecordRecovery(
        missing=missing,
        sources=MongoRecoverySources(database),
        stores=missing.stores,
        blobs=missing.blobs,
        archive=archive,
        had_archive=archive_or_last_use is not None,
        plans=plans,
        max_pixels=settings.work.max_pixels,
    )


async def _repair(
    database: Database,
    documents: DocumentRecovery,
    other_dbs: Sequence[str],
    *,
    skipped: int,
    halted_jobs: Sequence[str],
) -> int:
    """Run the repairs, print their results, and return the exit status.

    *other_dbs* names other databases that use this storage. *skipped* counts skipped deletions.
    The lines *halted_jobs* are printed last, because the operator must act on them.
    """
    recovery = documents.recovery
    photos = recovery.stores.photos
    blobs = recovery.blobs
    archive = recovery.archive
    backed_up_at = await complete_until(database)

    # Note the recovery before any change, so that new events do not reuse the ids of lost events.
    await recovery.sources.note_recovery()
    # The backup may have shares that were closed since, and photos in their former folders.
    shares_closed = await recovery.stores.shares.count()
    await recovery.stores.shares.remove_all()
    transfers = 0 if other_dbs else await repeat_transfers(recovery, documents.usage)
    # Apply the records now, so that later steps recreate nothing that was taken down.
    owners_erased = await recovery.repeat_owner_erasures()
    records_repeated = await recovery.repeat_all()
    photos_removed = await remove_deleted_files(photos, blobs)
    # A storage from an older backup lacks recovery records. Make reconcile write them again.
    await MongoBookmark(database, BOOKMARK).reset()
    if documents.preset is not None and other_dbs:
        raise WrongStorageError(
            f"the photo storage belongs to another database too ({'; '.join(other_dbs)}), and "
            f"PHOTO_MONGO_URL names {database.name}. Correct it; or, if the other database is "
            "lost and its photos belong here, run again with --yes"
        )

    if not other_dbs:  # in a shared storage, unknown parts may belong to another database
        await remove_lost_upload_parts(recovery.sources, blobs)
    replaced = await replace_files(photos, blobs, archive)
    without_vector = await replace_vectors(photos)
    await recovery.stores.search_progress.begin_generation()  # resynchronizes the search index

    if other_dbs:
        unknown_ids = [photo_id async for photo_id, _ in unknown_photos(photos, blobs)]
        recreated = RecreatedDocuments(left=len(unknown_ids))
    else:
        recreated = await documents.create_all()
    archived: dict[str, str] = {}
    if archive and backed_up_at and not other_dbs:
        archived = await only_in_archive(archive, recovery.missing, since=backed_up_at)
    # Repeat the bans only now, because the database knows some owners only from later uploads.
    bans = await repeat_bans(recovery.missing, recovery.sources)
    # Recount usage: a dump reads collections one by one, so its counts may be inconsistent.
    await documents.usage.invalidate()
    # Note that the database has all recorded changes. Do this last: the roles then resume work.
    await RecoveryRecordCount(blobs, database).catch_up()

    for photo in replaced.lost:
        where = "here and in the archive" if archive else "and PHOTO_ARCHIVE_URL is not set"
        note = "; the photo is in the trash" if photo.removal is Removal.RESTORABLE else ""
        print(f"{photo.id}: {photo.original} is missing {where}{note}", file=sys.stderr)  # noqa: T201
    for photo_id, name in recovery.unknown_presets.items():
        message = f"{photo_id}: held, because its preset {name!r} is unknown or has changed"
        print(message, file=sys.stderr)  # noqa: T201
    for photo_id, folder in archived.items():
        print(f"{photo_id}: only in the archive, in {folder}")  # noqa: T201
    results = {
        "deletions skipped": skipped,
        "shares closed; create again those that you still need": shares_closed,
        "transfers repeated": transfers,
        "owner erasures reapplied": owners_erased,
        "takedowns reapplied": records_repeated,
        "photos published": len(recovery.published),
        "photos made private": len(recovery.made_private),
        "photos held for review because their preset is unknown": len(recovery.unknown_presets),
        "deleted photos whose files were removed again": photos_removed,
        "originals copied from the archive": replaced.originals,
        "photos to reprocess because renditions were missing": replaced.runs,
        "photos to reprocess because their vector was missing": without_vector,
        "photos whose original is lost": len(replaced.lost),
        "later uploads that only the archive has, and that were not restored": len(archived),
        "status documents created": recreated.created,
        "stored photos that cannot be read": recreated.unreadable,
        "stored photos without a status document; create them with --preset NAME": recreated.left,
    }
    lines = [f"{what}: {count}" for what, count in results.items() if count]
    lines += bans
    lines += halted_jobs
    nothing = "no change since the dump" if documents.from_backup else "nothing to recover"
    print("\n".join(lines or [nothing]))  # noqa: T201  # the result
    has_problems = (
        replaced.lost or recreated.unreadable or recreated.left or recovery.unknown_presets
    )
    return 1 if has_problems else 0
