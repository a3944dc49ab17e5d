"""The steps of ``deploy/restore-site``, which restores a site in Kubernetes."""

import asyncio
import tarfile
import time
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import BinaryIO, Final

from photo_pipeline.errors import BackupError, StoreUnavailableError
from photo_pipeline.roles.storages import accept_storage
from photo_pipeline.settings import Settings
from photo_pipeline.storage.backends import local_folder
from photo_pipeline.storage.identity.purpose import ARCHIVE
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.backups import has_documents
from photo_pipeline.tools.backup.repository import LATEST, BackupSnapshot, Repository
from photo_pipeline.tools.backup.restore import choose_snapshot, restore
from photo_pipeline.tools.backup.site_files import extract_site_files
from photo_pipeline.tools.recovery.run import recover
from photo_pipeline.tools.site.clone import note
from photo_pipeline.tools.site.env_file import EnvFile
from photo_pipeline.tools.site.lost_data import is_storage_lost, refuse_two_servers

MONGODB_START_TIMEOUT_S: Final = 600.0
RETRY_INTERVAL_S: Final = 2.0


def pack_site(backup: EnvFile, output: BinaryIO) -> None:
    """Write the site's files from the repository of *backup* to *output*, as a tar archive."""
    with TemporaryDirectory() as folder:
        asyncio.run(extract_site_files(backup.values, Path(folder)))
        with tarfile.open(fileobj=output, mode="w|") as tar:
            for path in Path(folder).iterdir():
                tar.add(path, arcname=path.name)


async def restore_cluster(settings: Settings, snapshot_id: str | None, *, yes: bool) -> int:
    """Restore the snapshot, by default the latest, and return the exit status of ``recover``."""
    snapshots = await Repository.from_environment().snapshots()
    if snapshot_id is None:
        refuse_two_servers(snapshots)
    snapshot = choose_snapshot(snapshots, snapshot_id or LATEST)
    storage_url = settings.store.storage_url
    _refuse_volume_for_bucket(snapshot, storage_url)
    if await is_storage_lost(storage_url, [snapshot]):
        note(f"{storage_url} lacks the site's files, so the photos come from the snapshot")
    await _wait_for_mongodb(settings.store.mongo_url)
    recovery = partial(_recover_without_lost_archive, settings)
    return await restore(settings, snapshot.id, recovery, preset=None, yes=yes)


def _refuse_volume_for_bucket(snapshot: BackupSnapshot, storage_url: str) -> None:
    """Raise BackupError if the overlay lacks the bucket, which has the later changes."""
    if snapshot.is_of_bucket and local_folder(storage_url):
        raise BackupError(
            f"the site of snapshot {snapshot} had its photos in a bucket, but your overlay names "
            f"the volume {storage_url}. No data was restored. Give the overlay the component s3 "
            "and the bucket's PHOTO_STORAGE_URL; if that bucket is lost, name an empty one"
        )


async def _wait_for_mongodb(mongo_url: str) -> None:
    """Wait for a server that has just been deployed; raise StoreUnavailableError if it is late."""
    deadline = time.monotonic() + MONGODB_START_TIMEOUT_S
    while True:
        try:
            async with open_database(mongo_url) as database:
                await has_documents(database)
        except StoreUnavailableError as error:
            if time.monotonic() >= deadline:
                raise
            note(f"waiting for {error.message}")
            await asyncio.sleep(RETRY_INTERVAL_S)
        else:
            return


async def _recover_without_lost_archive(settings: Settings) -> int:
    """Run ``recover``. If the archive is lost, first accept an empty one in its place."""
    url = settings.archive.archive_url
    if url and await accept_storage(url, ARCHIVE, settings.store):
        note(
            f"warning: the archive {url} lacks the photos, so it starts empty. When the site runs, "
            "refill it with: deploy/run-job -n NAMESPACE archive --missing"
        )
    return await recover(settings, preset=None, from_backup=True)
