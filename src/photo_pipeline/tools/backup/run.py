"""Back up the database and then the photos, while the roles run: ``photo-pipeline backup``."""

import os
from pathlib import Path
from typing import Final, TextIO

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import BackupError, MissingRepositoryError, SettingsError
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.settings import Settings
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.backups import (
    data_bytes,
    latest_backup,
    record_backup,
)
from photo_pipeline.tools.backup.database_dump import dump_database, find_mongo_tool
from photo_pipeline.tools.backup.folder import (
    DUMP,
    NOT_BACKED_UP,
    create_takedowns_folder,
    only_command,
    require_space,
    storage_folder,
)
from photo_pipeline.tools.backup.programs import format_size, show
from photo_pipeline.tools.backup.repository import Repository

MIN_KEEP_S: Final = 3600  # restic counts in hours


async def back_up(settings: Settings, *, keep_s: float) -> int:
    """Make a snapshot, remove those that are *keep_s* older, and return the exit status."""
    if keep_s < MIN_KEEP_S:  # "30" and "6m" may mean days and months, but would remove the history
        raise SettingsError("--keep must be at least 1h; write days with their unit, such as 14d")
    store = settings.store
    folder = storage_folder(store.storage_url)
    repository = Repository.from_environment()
    if repository.location.startswith("/") and folder in _lineage(repository.location):
        raise SettingsError("RESTIC_REPOSITORY is in the photo storage; choose another place")
    mongodump = await find_mongo_tool("mongodump")
    async with open_database(store.mongo_url) as database:
        storage_id = await _verified_storage_id(store.storage_url, database)
        with only_command(folder) as lock:
            show("opening the repository")
            await _open_repository(repository, database, storage_id)
            await _unlock_repository(repository, lock)
            began_at = utc_now()

            show("dumping the database")
            require_space(folder, await data_bytes(database), "the dump of the database")
            (folder / DUMP).touch(mode=0o600)
            await dump_database(mongodump, store.mongo_url, folder / DUMP)

            show("copying the dump and the photos")
            create_takedowns_folder(folder)
            summary = await repository.back_up(
                folder, excluded=NOT_BACKED_UP, database=database.name, storage_id=storage_id
            )
            (folder / DUMP).unlink()

            show("removing old snapshots")
            await repository.forget(keep_s)
            await record_backup(database, began_at, repository.location_hash)
    print(  # noqa: T201  # the result
        f"snapshot {summary.snapshot_id}: {summary.files:,} files, "
        f"{format_size(summary.total_bytes)}, of which {format_size(summary.added_bytes)} are new"
    )
    return 0


def _lineage(location: str) -> tuple[Path, ...]:
    """Return the folder at *location*, and all folders that contain it."""
    path = Path(location).resolve()
    return (path, *path.parents)


async def _verified_storage_id(url: str, database: Database) -> str:
    """Return the storage's id; raise an error unless database and storage make a whole site."""
    identity = storage_identity(url, PHOTOS, database)
    if problem := await identity.find_mismatch(may_claim=False):
        raise problem.error(str(problem))
    record = await identity.records.find()
    if record is None:
        raise BackupError(
            f"there is nothing to back up, because no role has used the database {database.name}; "
            "check PHOTO_MONGO_URL"
        )
    return record.id


async def _open_repository(repository: Repository, database: Database, storage_id: str) -> None:
    """Create the repository if it is new; refuse one that is lost, or belongs to another site."""
    try:
        snapshots = await repository.snapshots()
    except MissingRepositoryError as error:
        latest = await latest_backup(database)
        if latest and repository.location_hash in latest.repositories:
            raise BackupError(
                f"{error.message}\nIt has had backups. Mount its disk, or correct its access key. "
                "If it is lost, name another in RESTIC_REPOSITORY, or run restic init"
            ) from None
        show("creating the repository")
        await repository.create()
        return
    # The snapshot of a new, empty machine would become "latest", and make the real ones expire.
    if snapshots and snapshots[-1].storage_id != storage_id:
        raise BackupError(
            f"the repository belongs to another installation, whose latest snapshot is "
            f"{snapshots[-1]}. Restore it with photo-pipeline recover --from-backup latest, or "
            "name another repository in RESTIC_REPOSITORY"
        )


async def _unlock_repository(repository: Repository, lock: TextIO) -> None:
    """Remove what a killed backup has left; the *lock* file names the host of the latest backup."""
    lock.seek(0)
    await repository.unlock(ended_host=lock.read())
    lock.truncate(0)
    lock.write(os.uname().nodename)
    lock.flush()
