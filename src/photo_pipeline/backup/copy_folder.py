"""Choose the folder for the bucket's copy, and remove the copies in former folders."""

import os
import shutil
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from photo_pipeline.backup.folder import only_command, working_folder
from photo_pipeline.backup.programs import show
from photo_pipeline.backup.repository import Repository
from photo_pipeline.backup.site_files import site_folder_of
from photo_pipeline.errors import BackupError, SettingsError
from photo_pipeline.runtime.cache_folder import cache_folder
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.runtime.settings.restic import BACKUP_PHOTOS, ELSEWHERE
from photo_pipeline.runtime.site_folder import BUCKET_COPY_VOLUME, PHOTOS_VOLUME
from photo_pipeline.runtime.text.user_input import clean
from photo_pipeline.storage.backends import local_folder
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.installation.backups import (
    BucketCopies,
    bucket_copies,
    record_bucket_copies,
)


@dataclass(frozen=True, slots=True)
class CopySetting:
    """Where the backup copies the bucket. A site without a bucket, or ``elsewhere``, has no folder.

    *problem* says why the default folder cannot be used. The backup then saves the database alone.
    """

    folder: Path | None = None
    problem: str | None = None

    @classmethod
    def read(cls, settings: Settings, repository: Repository) -> Self:
        """Raise SettingsError if BACKUP_PHOTOS is invalid. A site without a bucket ignores it."""
        value = clean(repository.environment.get(BACKUP_PHOTOS, ""))
        if value.lower() == ELSEWHERE or local_folder(settings.store.storage_url):
            return cls()
        if not value:
            return cls._default(settings, repository)
        if not Path(value).is_absolute() or not Path(value).is_dir():
            raise SettingsError(
                f"{BACKUP_PHOTOS}: {value} is not the absolute path of an existing folder; "
                f"name one, write {ELSEWHERE}, or remove the variable"
            )
        folder = Path(value).resolve()
        if problem := _why_unsuitable(folder, settings, repository):
            raise SettingsError(
                f"{BACKUP_PHOTOS}: {problem}; name a folder that is only for the copy, and belongs "
                "to the user of the backup"
            )
        return cls(folder)

    @classmethod
    def _default(cls, settings: Settings, repository: Repository) -> Self:
        folder = _default_folder()
        if folder is None:
            return cls(problem="this user has no cache folder for the bucket's copy")
        try:
            folder.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            return cls(problem=f"cannot create {folder} for the bucket's copy ({error.strerror})")
        if problem := _why_unsuitable(folder, settings, repository):
            return cls(problem=f"the folder for the bucket's copy is unusable: {problem}")
        return cls(folder)

    def copy_of(self, storage_id: str) -> Path | None:
        """Return the folder of this installation's copy, if the backup keeps one."""
        return self.folder / storage_id if self.folder else None


def _default_folder() -> Path | None:
    if BUCKET_COPY_VOLUME.is_dir():
        return BUCKET_COPY_VOLUME
    cache = cache_folder()
    return cache and (cache / BUCKET_COPY_VOLUME.name).resolve()


def _why_unsuitable(folder: Path, settings: Settings, repository: Repository) -> str | None:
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
            return f"{folder} overlaps {name}, {other}"
    return None if os.access(folder, os.W_OK | os.X_OK) else f"{folder} is not writable"


def _overlap(first: Path, second: Path) -> bool:
    return first.is_relative_to(second) or second.is_relative_to(first)


async def note_copies(current: Path | None, storage_id: str, database: Database) -> list[Path]:
    """Record which copies of the bucket exist, and return those that no backup updates."""
    earlier = await bucket_copies(database)
    known = {Path(each) for each in (earlier.current, *earlier.outdated) if each}
    if default := _default_folder():
        known.add(default / storage_id)  # a restored database may not know it
    # os.path.isdir also returns False for the folder of another user.
    existing = filter(os.path.isdir, known)
    outdated = sorted(each for each in existing if not _contains(each, current))
    copies = BucketCopies(
        current=str(current) if current else None, outdated=[str(each) for each in outdated]
    )
    if copies != earlier:
        await record_bucket_copies(database, copies)
    return outdated


def _contains(folder: Path, path: Path | None) -> bool:
    """Return whether *folder* is *path* or one of its parents, also under another name."""
    if path is None:
        return False
    return any(each.exists() and each.samefile(folder) for each in (path, *path.parents))


def remove_copy(folder: Path) -> None:
    """Remove a copy that no backup updates, because no erasure would reach it."""
    show(f"removing the bucket's former copy in {folder}")
    try:
        with only_command(folder):
            shutil.rmtree(folder)
    except OSError as error:
        raise BackupError(
            f"cannot remove {folder} ({error.strerror}); delete it, because no erasure reaches it"
        ) from None
