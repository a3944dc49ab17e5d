"""Prove the newest backup.

It restores into an empty database and an empty folder, which the caller removes afterwards. It only
reads the repository, and runs no role, so nothing reaches the site, its CDN or its webhooks.
"""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Final

from photo_pipeline.backup.database_dump import find_mongo_tool, load_database
from photo_pipeline.backup.folder import DUMP, require_space
from photo_pipeline.backup.lost_originals import sha256_of
from photo_pipeline.backup.programs import format_size, show
from photo_pipeline.backup.recovery.run import recover
from photo_pipeline.backup.repository import BackupSnapshot, Repository, latest_snapshot
from photo_pipeline.backup.restore import restore_dump, restore_snapshot
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import BackupError, SettingsError
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.storage.backends import local_folder
from photo_pipeline.storage.inventory import all_photos, only_original, recorded_files, with_files
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.backups import OVERDUE, count_photos, has_documents
from photo_pipeline.storage.mongo.photos import MongoPhotos

DATABASE_PER_DUMP: Final = 2  # MongoDB needs room for the documents, their indexes and its journal


@dataclass(slots=True)
class RestoredContent:
    """Counts the status documents that load and those that do not, and the photos' files."""

    statuses: Counter[PhotoStatus] = field(default_factory=Counter)
    unreadable: int = 0
    whole_files: int = 0
    damaged_files: int = 0


async def rehearse(settings: Settings) -> int:
    """Restore and check the newest snapshot, print the result, and return the exit status."""
    folder = _empty_storage(settings)
    read_plans(settings)  # a real restore would refuse broken presets too
    repository = Repository.from_environment()
    async with open_database(settings.store.mongo_url) as database:
        if await has_documents(database):
            raise SettingsError(
                f"a rehearsal needs an empty database, but {database.name} has documents; "
                "check PHOTO_MONGO_URL"
            )
        snapshots = await repository.snapshots()
        if not snapshots:
            raise BackupError(f"{repository.name} has no snapshot; run photo-pipeline backup")
        snapshot = latest_snapshot(snapshots)
        folder.mkdir(parents=True, exist_ok=True)
        async with noticing_pruning(repository):
            await _require_room(repository, snapshot, folder, settings.http.storage_reserve_bytes)
            has_problems = await _restore(settings, repository, snapshot, folder, database)
        content = await _check_content(database, folder if snapshot.has_photos else None)
    is_whole = not (has_problems or content.unreadable or content.damaged_files)
    print("\n".join(_report(snapshot, content, is_whole=is_whole)))  # noqa: T201  # the result
    return 0 if is_whole else 1


def _empty_storage(settings: Settings) -> Path:
    """Return the storage's folder; raise SettingsError if the settings may lead to a real site."""
    if settings.archive.archive_url:
        raise SettingsError("a rehearsal must not change the archive; empty PHOTO_ARCHIVE_URL")
    folder = local_folder(settings.store.storage_url)
    if folder is None or any(path.is_file() for path in folder.rglob("*")):
        raise SettingsError("a rehearsal needs an empty folder as PHOTO_STORAGE_URL")
    return folder.resolve()


@asynccontextmanager
async def noticing_pruning(repository: Repository) -> AsyncIterator[None]:
    """Explain a BackupError of the block if a backup has changed the repository meanwhile.

    A rehearsal takes no lock, so a backup may move the data that it is about to read.
    """
    index_ids = await repository.index_ids()
    try:
        yield
    except BackupError as error:
        if await repository.index_ids() == index_ids:
            raise
        raise BackupError(
            f"{error.message}\nA backup has changed the repository during the rehearsal, so this "
            "failure does not show damage. Repeat the rehearsal when that backup has ended"
        ) from None


async def _require_room(
    repository: Repository, snapshot: BackupSnapshot, folder: Path, reserve_bytes: int
) -> None:
    """Raise BackupError if a site on the same disk would have to refuse uploads."""
    file_bytes = await repository.restored_bytes(snapshot)
    database_bytes = DATABASE_PER_DUMP * await repository.file_bytes(snapshot, DUMP)
    reserve = format_size(reserve_bytes)
    purpose = f"the rehearsal, with {reserve} kept for uploads (PHOTO_STORAGE_RESERVE_BYTES),"
    require_space(folder, file_bytes + database_bytes + reserve_bytes, purpose)


async def _restore(
    settings: Settings,
    repository: Repository,
    snapshot: BackupSnapshot,
    folder: Path,
    database: Database,
) -> bool:
    """Restore what *snapshot* has, and return whether problems were printed."""
    mongorestore = await find_mongo_tool("mongorestore")
    if snapshot.has_photos:
        repair = partial(recover, settings, preset=None, from_backup=True)
        return await restore_snapshot(settings, repository, snapshot, mongorestore, repair)
    await restore_dump(repository, snapshot, folder)
    show("loading the database")
    await load_database(mongorestore, settings.store.mongo_url, database.name, folder / DUMP)
    return False


async def _check_content(database: Database, storage: Path | None) -> RestoredContent:
    """Load every status document, and compare its files in *storage* with their hashes."""
    show("reading every photo's files" if storage else "reading every status document")
    content = RestoredContent()
    async for page in all_photos(MongoPhotos(database)):
        for photo in page:
            content.statuses[photo.status] += 1
            if storage:
                await asyncio.to_thread(_check_files, photo, storage, content)
    content.unreadable = await count_photos(database) - content.statuses.total()
    return content


def _check_files(photo: Photo, storage: Path, content: RestoredContent) -> None:
    expected = with_files(photo)
    if expected is None:
        return
    if expected.status is not PhotoStatus.DONE:  # the workers would make its renditions
        expected = only_original(expected)
    for key, recorded in recorded_files(expected).items():
        if sha256_of(storage / key) == recorded.sha256:
            content.whole_files += 1
        else:
            content.damaged_files += 1
            show(f"{photo.id}: {key} is missing or damaged")


def _report(snapshot: BackupSnapshot, content: RestoredContent, *, is_whole: bool) -> Iterator[str]:
    age = utc_now() - snapshot.time
    yield f"snapshot {snapshot}, {age.total_seconds() / 3600:,.1f} hours old"
    if age > OVERDUE:
        yield "warning: a newer backup is overdue; run photo-pipeline backup"
    statuses = [f"{count:,} {status}" for status, count in sorted(content.statuses.items())]
    yield f"status documents restored: {', '.join(statuses) or 'none'}"
    unfinished = content.statuses[PhotoStatus.QUEUED] + content.statuses[PhotoStatus.PROCESSING]
    if unfinished:
        yield f"photos whose renditions the workers would make after a restore: {unfinished:,}"
    if content.unreadable:
        yield f"status documents that do not load: {content.unreadable:,}"
    unchecked = "the archive, if there is one; everything that happened after the backup"
    if snapshot.has_photos:
        yield f"files restored with the right SHA-256: {content.whole_files:,}"
    else:
        unchecked = f"the photos, which are in a bucket and not in the backup; {unchecked}"
    if content.damaged_files:
        yield f"files that are missing or damaged: {content.damaged_files:,}"
    yield f"not checked: {unchecked}"
    if is_whole:
        yield "the rehearsal has passed"
    else:
        yield (
            "the rehearsal has failed; run photo-pipeline verify to see whether the site has the "
            "problems above too"
        )
