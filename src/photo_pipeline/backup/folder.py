"""The folder in which a backup and a restore work."""

import fcntl
import hashlib
import os
import shutil
import stat
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final, TextIO

from photo_pipeline.backup.programs import format_size
from photo_pipeline.errors import BackupError
from photo_pipeline.storage.backends import local_folder
from photo_pipeline.storage.blobs import RECOVERY_RECORDS
from photo_pipeline.storage.identity import generation
from photo_pipeline.storage.local.durable import TEMPORARY, sync_folder
from photo_pipeline.storage.upload_records import UPLOAD_RECORD

DUMP: Final = "database.archive"
LOCK: Final = "backup.lock"
STAGING: Final = "restored"  # a restore writes its files here first
NOT_BACKED_UP: Final = (TEMPORARY, LOCK, STAGING, "lost+found")
NOT_RESTORED: Final = generation.FOLDER  # an older copy would let a superseded server resume


def working_folder(storage_url: str) -> Path:
    """Return the folder for the lock and the dump: the storage's, or a private one for S3."""
    if storage := local_folder(storage_url):
        return storage.resolve()
    # The name is fixed, so that the next command finds the lock, and what a killed one has left.
    url_hash = hashlib.sha256(storage_url.encode()).hexdigest()[:16]
    user_id = os.geteuid()
    folder = Path(tempfile.gettempdir()).resolve() / f"photo-backup-{user_id}-{url_hash}"
    with suppress(FileExistsError):
        folder.mkdir(mode=0o700)
    found = folder.lstat()
    is_private = found.st_uid == user_id and not found.st_mode & (stat.S_IRWXG | stat.S_IRWXO)
    if not stat.S_ISDIR(found.st_mode) or not is_private:
        raise BackupError(f"{folder} is not a private folder; remove it, or set TMPDIR")
    return folder


@contextmanager
def only_command(folder: Path) -> Iterator[TextIO]:
    """Yield the locked file that keeps out other backups and restores; remove the dump afterwards.

    The kernel releases the lock when the process ends, so a killed command blocks no other.
    """
    with (folder / LOCK).open("a+", encoding="utf-8") as file:
        with suppress(PermissionError):  # so that one run as root does not block later ones
            os.fchown(file.fileno(), folder.stat().st_uid, -1)
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise BackupError("another backup or restore of this storage is running") from None
        (folder / DUMP).unlink(missing_ok=True)  # of a killed command
        try:
            yield file
        finally:
            (folder / DUMP).unlink(missing_ok=True)


def create_recovery_records_folder(folder: Path) -> None:
    """Create the folder of the recovery records, if the site has had no takedown yet.

    restic lists *folder* only at its start, so it would miss a folder that appears later.
    """
    records = folder / RECOVERY_RECORDS
    try:
        records.mkdir()
    except FileExistsError:
        return
    parent = folder.stat()
    with suppress(PermissionError):  # the roles must write there, also after a run as root
        shutil.copymode(folder, records)
        os.chown(records, parent.st_uid, parent.st_gid)
    sync_folder(folder)


def require_space(folder: Path, needed_bytes: int, purpose: str) -> None:
    """Raise BackupError instead of filling a disk that MongoDB and RabbitMQ may share."""
    free_bytes = shutil.disk_usage(folder).free
    if free_bytes < needed_bytes:
        raise BackupError(
            f"no space left: {purpose} needs {format_size(needed_bytes)} in {folder}, "
            f"which has {format_size(free_bytes)} free"
        )


def move_into(source: Path, target: Path) -> None:
    """Move the content of the folder *source* into *target*; each file is replaced at once.

    An upload record stays in place, because it may have a transfer that came after the backup.
    """
    for entry in list(os.scandir(source)):
        destination = target / entry.name
        if entry.is_dir(follow_symlinks=False) and destination.is_dir():
            move_into(Path(entry.path), destination)
        elif entry.name != UPLOAD_RECORD or not destination.exists():
            Path(entry.path).replace(destination)
