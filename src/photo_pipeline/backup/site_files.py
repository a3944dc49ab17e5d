"""Back up and extract the folder that ``init`` has written: settings, presets, logos and keys."""

import os
import tarfile
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from photo_pipeline.backup.folder import working_folder
from photo_pipeline.backup.repository import SITE_HOST, Repository
from photo_pipeline.errors import BackupError, MissingRepositoryError
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.runtime.settings.restic import BACKUP_FILE, REPOSITORY
from photo_pipeline.runtime.site_folder import SETTINGS_FILE
from photo_pipeline.runtime.text.plurals import counted
from photo_pipeline.storage.backends import local_folder


@dataclass(frozen=True, slots=True)
class SiteBackup:
    """The result. An ``error`` is not raised, because the photos still need their backup."""

    description: str
    error: str | None = None


async def back_up_site(settings: Settings, repository: Repository) -> SiteBackup:
    """Make a snapshot of the site's folder, if there is one."""
    site = site_folder_of(settings)
    if site is None:
        return SiteBackup(
            "your settings, presets and keys are not in the backup; "
            "see docs/operations/backup.md#the-sites-files"
        )
    data_folders = [working_folder(settings.store.storage_url), repository.folder]
    if archive_url := settings.archive.archive_url:
        data_folders.append(local_folder(archive_url))
    resolved = [folder.resolve() for folder in data_folders if folder]
    inside = [folder for folder in resolved if site in folder.parents]
    try:
        summary = await repository.back_up_site(site, excluded=[site / BACKUP_FILE, *inside])
    except BackupError as error:
        return SiteBackup(f"the backup of {site} has failed", error.message)
    return SiteBackup(f"{counted(summary.files, 'file')} of {site}, without {BACKUP_FILE}")


async def extract_site_files(backup_env: Mapping[str, str], target: Path) -> None:
    """Write the newest snapshot of the site's files into the empty folder *target*.

    The files keep their modes, but get this user and the group of *target*. The repository does not
    change. Raises BackupError, or SettingsError if *backup_env* lacks a variable.
    """
    repository = Repository.from_backup_env(backup_env)
    try:
        snapshots = await repository.snapshots(SITE_HOST)
    except MissingRepositoryError:
        raise MissingRepositoryError(
            f"there is no repository at {repository.name}; correct {REPOSITORY} in {BACKUP_FILE}"
        ) from None
    if not snapshots:
        raise BackupError(
            f"{repository.name} has no snapshot of the site's files; check {REPOSITORY} in "
            f"{BACKUP_FILE}, or see docs/operations/backup.md#the-sites-files"
        )
    # "restic restore" would try to give the files to their former owner and group.
    with tempfile.TemporaryFile(dir=target) as archive:
        await repository.write_tar(snapshots[-1], archive)
        archive.seek(0)
        _unpack(archive, target)


def _unpack(archive: IO[bytes], target: Path) -> None:
    group_id = target.stat().st_gid

    def as_own_file(member: tarfile.TarInfo, folder: str) -> tarfile.TarInfo:
        inside = tarfile.tar_filter(member, folder)  # refuses paths outside, but changes modes
        return inside.replace(mode=member.mode, uid=os.geteuid(), gid=group_id, uname="", gname="")

    with tarfile.open(fileobj=archive) as tar:
        tar.extractall(target, filter=as_own_file)  # noqa: S202  # the filter checks the paths


def site_folder_of(settings: Settings) -> Path | None:
    # Compose passes the settings as variables, so only the presets file leads to the folder.
    presets_file = settings.process.presets_file
    if presets_file is None:
        return None
    folder = presets_file.parent.resolve()
    is_site = (folder / SETTINGS_FILE).exists() and (folder / BACKUP_FILE).exists()
    return folder if is_site else None
