"""Read BACKUP_PHOTOS, and keep track of the folders that it has named."""

import os
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Self

from photo_pipeline.errors import SettingsError
from photo_pipeline.settings import Settings
from photo_pipeline.settings.restic import BACKUP_PHOTOS, ELSEWHERE
from photo_pipeline.storage.backends import local_folder
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.installation.backups import (
    BucketCopies,
    bucket_copies,
    record_bucket_copies,
)
from photo_pipeline.text.user_input import clean
from photo_pipeline.tools.backup.folder import working_folder
from photo_pipeline.tools.backup.repository import Repository
from photo_pipeline.tools.backup.site_files import site_folder_of
from photo_pipeline.tools.site_folder import BUCKET_COPY_VOLUME, PHOTOS_VOLUME, copy_folder_example

_STORAGE_ID: Final = "[0-9a-f]" * 32  # a glob pattern


@dataclass(frozen=True, slots=True)
class CopySetting:
    """The value of BACKUP_PHOTOS: a folder, ``elsewhere``, or neither."""

    folder: Path | None = None
    is_elsewhere: bool = False

    @classmethod
    def read(cls, settings: Settings, repository: Repository) -> Self:
        """Raise SettingsError if the value is invalid. A site without a bucket ignores it."""
        value = clean(repository.environment.get(BACKUP_PHOTOS, ""))
        if not value or local_folder(settings.store.storage_url):
            return cls()
        if value.lower() == ELSEWHERE:
            return cls(is_elsewhere=True)
        if not Path(value).is_absolute() or not Path(value).is_dir():
            raise SettingsError(
                f"{BACKUP_PHOTOS}: {value} is not the absolute path of an existing folder; "
                f"name one, such as {copy_folder_example()}, or write {ELSEWHERE}"
            )
        folder = Path(value).resolve()
        _refuse_overlap(folder, settings, repository)
        if not os.access(folder, os.W_OK | os.X_OK):
            raise SettingsError(
                f"{BACKUP_PHOTOS}: {folder} is not writable; mount a volume there, "
                "and give it to the user of the backup"
            )
        return cls(folder=folder)

    def copy_of(self, storage_id: str) -> Path | None:
        """Return the folder of this installation's copy, if the backup keeps one."""
        return self.folder / storage_id if self.folder else None


def _refuse_overlap(folder: Path, settings: Settings, repository: Repository) -> None:
    """The copy must not become a storage, nor part of a snapshot that keeps erased photos."""
    archive_url = settings.archive.archive_url
    others = {
        "the volume photos": PHOTOS_VOLUME,
        "the archive": local_folder(archive_url) if archive_url else None,
        "the site's folder": site_folder_of(settings),
        "the repository": repository.folder,
        "the backup's temporary folder": working_folder(settings.store.storage_url),
    }
    for name, other in others.items():
        if other and _overlap(folder, other.resolve()):
            raise SettingsError(
                f"{BACKUP_PHOTOS}: {folder} overlaps {name}, {other}; name a folder that is only "
                f"for the copy, such as {copy_folder_example()}"
            )


def _overlap(first: Path, second: Path) -> bool:
    return first.is_relative_to(second) or second.is_relative_to(first)


async def note_copies(setting: CopySetting, storage_id: str, database: Database) -> BucketCopies:
    """Record which copies of the bucket exist, so that ``check`` can name the outdated ones."""
    current = setting.copy_of(storage_id)
    earlier = await bucket_copies(database)
    known = {Path(each) for each in (earlier.current, *earlier.outdated) if each}
    known.update(BUCKET_COPY_VOLUME.glob(_STORAGE_ID))  # a restored database may not know these
    copies = BucketCopies(
        current=str(current) if current else None,
        outdated=sorted(str(each) for each in known if each != current and each.is_dir()),
        is_elsewhere=setting.is_elsewhere,
    )
    if copies != earlier:
        await record_bucket_copies(database, copies)
    return copies
