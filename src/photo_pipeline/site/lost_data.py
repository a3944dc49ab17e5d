"""Notice that a site has lost its database or its photo storage."""

from collections.abc import Mapping, Sequence

from photo_pipeline.backup.repository import BackupSnapshot, Repository, latest_snapshot
from photo_pipeline.backup.restore import describe_two_servers
from photo_pipeline.errors import BackupError, MissingRepositoryError, SettingsError
from photo_pipeline.runtime.settings import StoreSettings
from photo_pipeline.site.clone import BACKUP_SETTINGS, SITE, note
from photo_pipeline.site.compose_files import STORAGE_URL
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.identity.id_files import key_of
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords


async def is_database_unused(store: StoreSettings) -> bool:
    """Return whether no role has used the database. Any command may have created its volume."""
    async with open_database(store.mongo_url) as database:
        return await MongoStorageRecords(database).find() is None


async def is_storage_lost(storage_url: str, snapshots: Sequence[BackupSnapshot]) -> bool:
    """Return whether the storage lacks the id file that it had at the latest of *snapshots*."""
    storage_id = latest_snapshot(snapshots).storage_id if snapshots else None
    if storage_id is None:
        return False
    return await open_blobs(storage_url).size(key_of(storage_id)) is None


def refuse_two_servers(snapshots: Sequence[BackupSnapshot]) -> None:
    """Raise BackupError if only the operator can know which server was the live site."""
    if two_servers := describe_two_servers(snapshots):
        raise BackupError(
            f"{two_servers}\nNo data was restored. Repeat the command with --snapshot and the id "
            f"of the live site's snapshot. The files in {SITE} are those of the later server, so "
            f"for the earlier one, first correct the settings, above all {STORAGE_URL}"
        )


async def refuse_if_backed_up(environment: Mapping[str, str]) -> None:
    """Raise BackupError if the repository of *environment* is known to have snapshots."""
    try:
        snapshots = await Repository.from_backup_env(environment).snapshots()
    except SettingsError, MissingRepositoryError:  # the site has no backups
        return
    except BackupError as error:
        note(f"warning: the site starts empty, and its backups cannot be read: {error.message}")
        return
    if snapshots:
        latest = latest_snapshot(snapshots)
        raise BackupError(
            f"the database is empty, but the site has backups; the latest is {latest}. "
            "Restore it with: ./photo-pipeline recover --from-backup latest\n"
            f"To start an empty site instead, name another RESTIC_REPOSITORY in {BACKUP_SETTINGS}"
        )
