"""The steps of a move. Each may be killed, and repeated.

1. ``copy`` runs beside the site.
2. ``finish`` runs after the roles have stopped.
3. ``retire`` runs once PHOTO_STORAGE_URL names the bucket. Until then, repeat from ``copy``.
4. ``clear`` runs beside the site again. It needs a backup from between ``finish`` and ``retire``.
   It precedes the next backup, whose copy of the bucket may need the space of the old files.

``rclone sync`` deletes whatever its source lacks, so the first two steps check both sides.
"""

import os
import shutil
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from copy import replace
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Self

from photo_pipeline.backup.folder import DUMP, LOCK, NOT_BACKED_UP, only_command
from photo_pipeline.backup.programs import show
from photo_pipeline.backup.repository import Repository
from photo_pipeline.backup.verify.run import NOTHING_TO_CHECK, verify
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import BackupError, BlobUnavailableError, MoveError
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.runtime.settings import Settings, read_settings
from photo_pipeline.runtime.settings.environment import with_storage_key
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.runtime.site_folder import MOVED
from photo_pipeline.site.check.storages import remedy_for
from photo_pipeline.site.move_photos import rclone
from photo_pipeline.site.move_photos.progress import PROGRESS_FILE, MoveProgress
from photo_pipeline.storage.backends import local_folder, open_blobs
from photo_pipeline.storage.blobs import IDENTITIES, UPLOAD_PARTS
from photo_pipeline.storage.identity.id_files import read_id_files
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.local.durable import TEMPORARY, sync_folder
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.backups import latest_backup
from photo_pipeline.storage.s3.connection import S3Folder

_NOT_RETIRED: Final = (MOVED, PROGRESS_FILE, LOCK, "lost+found")
# The id files change while the site runs, so ``finish`` copies them itself.
_NOT_SYNCHRONIZED: Final = (*NOT_BACKED_UP, DUMP, PROGRESS_FILE, IDENTITIES)
_EXCLUSIONS: Final = [f"- /{name}{below}" for name in _NOT_SYNCHRONIZED for below in ("", "/**")]


@dataclass(frozen=True, slots=True, kw_only=True)
class Move:
    """A move from ``volume`` to ``bucket``; ``future`` are the site's settings after it."""

    volume: Path
    bucket: S3Folder
    settings: Settings
    future: Settings

    @classmethod
    def from_environment(cls, volume: Path, url: str) -> Self:
        settings = read_settings()
        future = read_settings({**os.environ, "PHOTO_STORAGE_URL": url})
        if local_folder(future.store.storage_url):
            raise MoveError("name a bucket, such as s3://photos?endpoint=https://s3.example.net")
        if not settings.store.s3_access_key_id:
            raise MoveError(
                "add the bucket's key to site/settings.env, as PHOTO_S3_ACCESS_KEY_ID and "
                "PHOTO_S3_SECRET_ACCESS_KEY"
            )
        bucket_url = S3Url.parse(future.store.storage_url)
        bucket = S3Folder.find(bucket_url, with_storage_key(os.environ))
        return cls(volume=volume, bucket=bucket, settings=settings, future=future)

    @property
    def url(self) -> str:
        return self.future.store.storage_url

    @property
    def destination(self) -> str:
        """The bucket and its folder, however the URL spells them."""
        return f"{self.bucket.bucket_url}/{self.bucket.folder}"


async def copy(move: Move) -> None:
    """Copy the photos while the site runs."""
    await _require_site_storage(move)
    with _without_backups(move.volume):
        await _claim_bucket(move)
        show("copying the photos while the site runs")
        await rclone.synchronize(move.volume, move.bucket, _EXCLUSIONS, is_in_use=True)


async def finish(move: Move) -> None:
    """Copy what has changed, and compare the bucket with the database."""
    await _require_site_storage(move)
    with _without_backups(move.volume):
        progress = await _claim_bucket(move)
        show("copying the rest")
        filters = [f"+ /{UPLOAD_PARTS}*", *_EXCLUSIONS]  # so that uploads can resume
        await rclone.synchronize(move.volume, move.bucket, filters, is_in_use=False)

        id_files = await read_id_files(FileBlobs(move.volume))
        texts = _texts(id_files)
        progress = replace(progress, copied_markers=progress.copied_markers | texts)
        progress.write(move.volume)  # first, so that no id file in the bucket is unknown
        await open_blobs(move.url).write_all(id_files)

        if not await _is_bucket_complete(move):
            raise MoveError(
                "the bucket does not match the database, so the site keeps its volume; repair "
                "what photo-pipeline verify --quick finds there, and repeat the command"
            )
        verified = {"verified_markers": texts, "verified_at": utc_now()}
        progress.model_copy(update=verified).write(move.volume)


async def retire(move: Move) -> None:
    """Move the volume's files aside, so that no role takes the volume for the site's storage."""
    if move.settings.store.storage_url != move.url:
        raise MoveError(f"the site does not use the bucket; set PHOTO_STORAGE_URL to {move.url}")
    progress = MoveProgress.read(move.volume, move.destination)
    if progress is None:
        return
    moved = move.volume / MOVED
    with _without_backups(move.volume):
        if not moved.exists():
            texts = _texts(await read_id_files(FileBlobs(move.volume)))
            if texts != progress.verified_markers:
                raise MoveError(
                    "the bucket may lack photos of the volume; remove PHOTO_STORAGE_URL from "
                    "site/settings.env, and repeat the command"
                )
            is_backed_up = await _was_backed_up(move, progress)
            replace(progress, is_backed_up=is_backed_up).write(move.volume)
            moved.mkdir()
        for path in sorted(move.volume.iterdir()):
            if path.name not in _NOT_RETIRED and not (moved / path.name).exists():
                path.rename(moved / path.name)
        sync_folder(moved)
        sync_folder(move.volume)
    show(f"the photos are in {move.url}")


async def clear(move: Move) -> None:
    """Delete the old files, which no erasure reaches, if a snapshot and the bucket have them."""
    progress = MoveProgress.read(move.volume, move.destination)
    moved = move.volume / MOVED
    if progress is None or not moved.exists():
        return
    if not await _has_snapshot(progress):
        show(f"warning: no backup has the old files, so they stay in the volume's folder {MOVED}")
    elif await _is_bucket_complete(move):  # again, because a repeated command may come much later
        show("deleting the volume's old files")
        _empty(moved)
    else:
        raise MoveError(
            f"the bucket does not match the database, so the old files stay in the volume's "
            f"folder {MOVED}; repair what photo-pipeline verify --quick finds"
        )
    (move.volume / PROGRESS_FILE).unlink()


STEPS: Final = {"copy": copy, "finish": finish, "retire": retire, "clear": clear}


async def _is_bucket_complete(move: Move) -> bool:
    show("checking the bucket")
    status = await verify(move.future, photo_id=None, jobs=1, as_json=False, quick=True)
    return status in (0, NOTHING_TO_CHECK)


async def _was_backed_up(move: Move, progress: MoveProgress) -> bool:
    """Return whether a whole backup was made after the bucket was verified.

    Ask the database, because a backup that fails can leave an incomplete snapshot.
    """
    async with open_database(move.settings.store.mongo_url) as database:
        latest = await latest_backup(database)
    if latest is None or progress.verified_at is None:
        return False
    return latest.at > progress.verified_at and latest.has_photos and not latest.problem


async def _has_snapshot(progress: MoveProgress) -> bool:
    """Return whether the repository still has the backup of the old files."""
    if not progress.is_backed_up or progress.verified_at is None:
        return False
    snapshots = await Repository.from_environment().snapshots()
    return any(each.has_photos and each.time > progress.verified_at for each in snapshots)


def _empty(folder: Path) -> None:
    for path in folder.iterdir():
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink()
    sync_folder(folder)


async def _require_site_storage(move: Move) -> None:
    store = move.settings.store
    if local_folder(store.storage_url) != move.volume:
        raise MoveError(
            f"PHOTO_STORAGE_URL is not the volume {move.volume}, so nothing was moved; "
            "copy any other storage yourself, while the roles are stopped"
        )
    if (move.volume / MOVED).exists():
        raise MoveError(
            "the photos of this volume were already moved; set PHOTO_STORAGE_URL to their bucket"
        )
    if not await read_id_files(FileBlobs(move.volume)):
        raise MoveError(
            f"the volume lacks {IDENTITIES}, so it is not the site's storage; start a new site "
            "once, or set PHOTO_STORAGE_URL to the storage that has the photos"
        )
    async with open_database(store.mongo_url) as database:
        identity = storage_identity(store.storage_url, PHOTOS, database)
        if mismatch := await identity.find_mismatch(may_claim=False):
            raise MoveError(str(mismatch))


@contextmanager
def _without_backups(volume: Path) -> Iterator[None]:
    """Keep out other moves, and a backup, whose snapshot could have a half-retired volume."""
    with ExitStack() as stack:
        try:
            stack.enter_context(only_command(volume))
        except BackupError:
            raise MoveError(
                "a backup or another move is running; repeat the command when it has ended"
            ) from None
        yield


async def _claim_bucket(move: Move) -> MoveProgress:
    """Record an unverified move, if the bucket is empty or has only this volume's earlier copy.

    The storage id cannot show that, because a bucket in use has it too, and may have newer photos
    than a restored volume.
    """
    try:
        texts_in_bucket = _texts(await read_id_files(open_blobs(move.url)))
    except BlobUnavailableError as error:
        remedy = remedy_for("the URL", move.url, error)
        raise MoveError(f"cannot list the bucket ({error.message}); {remedy}") from None
    earlier = MoveProgress.read(move.volume, move.destination)
    copied_texts = earlier.copied_markers if earlier else frozenset()
    if not texts_in_bucket <= copied_texts:
        raise MoveError(
            f"the bucket {move.bucket.bucket} is not empty, and a site may have used it, so "
            "nothing was moved; create a bucket only for these photos"
        )
    if earlier is None:
        names = set(await rclone.list_top(move.bucket))
        if names - {f"{TEMPORARY}/"}:  # ``check`` writes there
            raise MoveError(
                f"the bucket {move.bucket.bucket} is not empty, so nothing was moved; "
                "create a bucket only for the photos"
            )
    progress = MoveProgress(destination=move.destination, copied_markers=copied_texts)
    progress.write(move.volume)
    return progress


def _texts(id_files: Mapping[str, bytes]) -> frozenset[str]:
    return frozenset(f"{key}\n{data.decode(errors='replace')}" for key, data in id_files.items())
