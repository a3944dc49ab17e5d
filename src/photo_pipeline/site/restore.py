"""Restore a site in Docker or Kubernetes. The scripts only stop and start its containers."""

import asyncio
import tarfile
import time
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import BinaryIO, Final

from photo_pipeline.backup.recovery.run import recover
from photo_pipeline.backup.recovery.skipping import Period
from photo_pipeline.backup.repository import LATEST, BackupSnapshot, Repository
from photo_pipeline.backup.restore import choose_snapshot, restore
from photo_pipeline.backup.site_files import extract_site_files
from photo_pipeline.errors import BackupError, StoreUnavailableError
from photo_pipeline.roles.storages import accept_storage
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.site.clone import KEYS, note
from photo_pipeline.site.env_file import EnvFile
from photo_pipeline.site.keys import write_cluster_key
from photo_pipeline.site.lost_data import is_storage_lost, refuse_two_servers
from photo_pipeline.site.next_steps import Platform, describe_next_steps
from photo_pipeline.storage.backends import local_folder
from photo_pipeline.storage.identity.purpose import ARCHIVE
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.backups import has_documents

MONGODB_START_TIMEOUT_S: Final = 600.0
RETRY_INTERVAL_S: Final = 2.0


def pack_site(backup: EnvFile, output: BinaryIO) -> None:
    """Write the site's files from the repository of *backup* to *output*, as a tar archive.

    The lost cluster's key for ``deploy/run-job`` is replaced.
    """
    with TemporaryDirectory() as name:
        folder = Path(name)
        asyncio.run(extract_site_files(backup.values, folder))
        if (folder / KEYS.name).exists():  # otherwise deploy/site-secrets asks for that file
            write_cluster_key(folder)
        with tarfile.open(fileobj=output, mode="w|") as tar:
            for path in folder.iterdir():
                tar.add(path, arcname=path.name)


async def restore_site(
    settings: Settings,
    platform: Platform,
    snapshot_id: str | None,
    *,
    yes: bool,
    database_only: bool = False,
    preset: str | None = None,
    skip_deletions: Period | None = None,
    skip_jobs: Sequence[int] = (),
) -> int:
    """Restore the snapshot, by default the latest, and print what the operator must do next.

    The options and the exit status are those of ``recover --from-backup``.
    """
    snapshots = await Repository.from_environment().snapshots()
    if snapshot_id is None:
        refuse_two_servers(snapshots)
        snapshot_id = LATEST
    snapshot = choose_snapshot(snapshots, snapshot_id)
    storage_url = settings.store.storage_url
    if platform.has_overlay:
        _refuse_volume_for_bucket(snapshot, storage_url)
    lost_storage = await is_storage_lost(storage_url, [snapshot])
    await _wait_for_mongodb(settings.store.mongo_url)
    lost_archive = False

    async def repair() -> int:
        nonlocal lost_archive
        lost_archive = await _replace_lost_archive(settings)  # only the restored database knows it
        return await recover(
            settings,
            preset=preset,
            skip_deletions=skip_deletions,
            skip_jobs=skip_jobs,
            from_backup=True,
        )

    status = await restore(
        settings, snapshot_id, repair, preset=preset, yes=yes, database_only=database_only
    )
    steps = describe_next_steps(platform, lost_storage=lost_storage, lost_archive=lost_archive)
    print(steps)  # noqa: T201  # the result
    return status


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


async def _replace_lost_archive(settings: Settings) -> bool:
    """Accept an empty archive in the place of a lost one; return whether it was lost.

    Outside containers, ``recover`` refuses an empty archive, because its disk may only be
    unmounted, and erasures would then miss it. A container does not start without its volumes.
    """
    url = settings.archive.archive_url
    if not url or not await accept_storage(url, ARCHIVE, settings.store):
        return False
    note(f"warning: the archive {url} lacks the photos, so it starts empty")
    return True
