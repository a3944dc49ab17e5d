"""Back up the folder that ``init`` has written, with the settings, presets, logos and keys."""

from dataclasses import dataclass
from pathlib import Path

from photo_pipeline.errors import BackupError
from photo_pipeline.settings import Settings
from photo_pipeline.settings.restic import BACKUP_FILE
from photo_pipeline.storage.backends import local_folder
from photo_pipeline.tools.backup.folder import working_folder
from photo_pipeline.tools.backup.repository import Repository
from photo_pipeline.tools.init import SETTINGS_FILE


@dataclass(frozen=True, slots=True)
class SiteBackup:
    """The result. An ``error`` is not raised, because the photos still need their backup."""

    description: str
    error: str | None = None


async def back_up_site(settings: Settings, repository: Repository) -> SiteBackup:
    """Make a snapshot of the site's folder, if there is one."""
    site = _site_folder(settings)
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
    return SiteBackup(f"{summary.files:,} files of {site}, without {BACKUP_FILE}")


def _site_folder(settings: Settings) -> Path | None:
    # Compose passes the settings as variables, so only the presets file leads to the folder.
    presets_file = settings.process.presets_file
    if presets_file is None:
        return None
    folder = presets_file.parent.resolve()
    is_site = (folder / SETTINGS_FILE).exists() and (folder / BACKUP_FILE).exists()
    return folder if is_site else None
