"""Restore a snapshot, and repair the result: ``photo-pipeline recover --from-backup``.

Every step can be repeated. A marker file keeps the roles waiting until the last step has ended.
"""

import asyncio
import os
import shutil
from collections.abc import Awaitable, Callable, Sequence
from contextlib import aclosing
from pathlib import Path
from typing import Final, Never

from photo_pipeline.backup.bucket import fill_bucket
from photo_pipeline.backup.database_dump import find_mongo_tool, load_database
from photo_pipeline.backup.folder import (
    DUMP,
    NOT_RESTORED,
    STAGING,
    move_into,
    only_command,
    require_space,
    working_folder,
)
from photo_pipeline.backup.programs import PROGRESS_INTERVAL_S, format_size, show
from photo_pipeline.backup.repository import (
    LATEST,
    BackupSnapshot,
    Repository,
    latest_snapshot,
    rival_snapshot,
)
from photo_pipeline.backup.running_site import require_no_running_site
from photo_pipeline.backup.snapshot_files import download, lacking_files
from photo_pipeline.backup.verify.run import NOTHING_TO_CHECK, verify
from photo_pipeline.domain.values.names import DEFAULT_PRESET
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import BackupError
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.storage.backends import local_folder, open_blobs
from photo_pipeline.storage.blobs import ORIGINALS, Blobs
from photo_pipeline.storage.identity.generation import Generation, Generations
from photo_pipeline.storage.identity.id_files import key_of
from photo_pipeline.storage.identity.restore_marker import RestoreMarker, UnfinishedRestore
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.installation.backups import (
    drop_collections,
    record_backup,
)
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Selection

_IF_STORAGE_WAS_LOST: Final = (
    "if the photo storage was lost too, photos that were rejected, hidden, covered or deleted "
    "after the snapshot are back as they were: repeat those takedowns and covers before visitors "
    "return"
)

_PARTS: Final = (
    ("--exclude=/*/[0-9a-f][0-9a-f]",),
    *((f"--include=/*/{digit}[0-9a-f]",) for digit in "0123456789abcdef"),
)
"""Filters that divide a snapshot: what is in no shard, and then 16 shards at a time."""
_ROOM_FOR_A_PART: Final = 1 / 8  # of the snapshot's size; twice the usual size of a part


async def list_snapshots() -> int:
    snapshots = await Repository.from_environment().snapshots()
    lines = [_describe(each) for each in snapshots] or ["the repository has no snapshot"]
    if two_servers := describe_two_servers(snapshots):
        lines.append(two_servers)
    print("\n".join([*lines, "nothing was changed"]))  # noqa: T201  # the result
    return 0


def _describe(snapshot: BackupSnapshot) -> str:
    note = "" if snapshot.has_photos else ", without photos"
    return f"snapshot {snapshot}{note}"


def describe_two_servers(snapshots: Sequence[BackupSnapshot]) -> str | None:
    """Name each server's newest snapshot, if ``latest`` may be that of a mere rehearsal."""
    rival = rival_snapshot(snapshots)
    if rival is None:
        return None
    return (
        f"two servers have kept backing up this site. The earlier one has made snapshot {rival}. "
        f"The later one, which has superseded it, has made snapshot {latest_snapshot(snapshots)}, "
        f"which counts as {LATEST}"
    )


async def restore(
    settings: Settings,
    snapshot_id: str,
    recover: Callable[[], Awaitable[int]],
    *,
    preset: str | None,
    yes: bool,
    database_only: bool = False,
) -> int:
    """Restore the snapshot, call *recover*, verify the result, and return the exit status."""
    read_plans(settings).presets.named(preset or DEFAULT_PRESET)  # fail before anything changes
    repository = Repository.from_environment()
    mongorestore = await find_mongo_tool("mongorestore")
    snapshots = await repository.snapshots()
    snapshot = choose_snapshot(snapshots, snapshot_id)
    two_servers = describe_two_servers(snapshots)
    if two_servers and snapshot_id.strip().lower() == LATEST:
        show(f"warning: {two_servers}. If the earlier one was the live site, restore its snapshot")
    has_problems = await restore_snapshot(
        settings,
        repository,
        snapshot,
        mongorestore,
        recover,
        yes=yes,
        database_only=database_only,
        superseded=[each.generation for each in snapshots],
    )
    show(_IF_STORAGE_WAS_LOST)  # always, because a repeated restore finds the files of the first
    ending = "with the problems above" if has_problems else "completely"
    print(f"restored snapshot {snapshot} {ending}")  # noqa: T201
    return 1 if has_problems else 0


async def restore_snapshot(
    settings: Settings,
    repository: Repository,
    snapshot: BackupSnapshot,
    mongorestore: Path,
    recover: Callable[[], Awaitable[int]],
    *,
    yes: bool = False,
    database_only: bool = False,
    superseded: Sequence[Generation | None] = (),
) -> bool:
    """Do the steps of ``restore``, and return whether they have printed problems.

    The restored database gets a generation after that of its storage, and after the *superseded*.
    """
    store = settings.store
    folder = working_folder(store.storage_url)
    blobs = open_blobs(store.storage_url)
    bucket = None if local_folder(store.storage_url) else blobs
    restores_photos = snapshot.has_photos and not database_only
    if not restores_photos:
        await _require_own_storage(snapshot, blobs, store.storage_url)
    async with open_database(store.mongo_url) as database:
        marker = RestoreMarker(blobs, database)
        unfinished = await marker.find()
        is_repetition = unfinished is UnfinishedRestore.OWN  # all roles have waited since
        if not is_repetition:
            await _require_consent(database, yes=yes)
            await require_no_running_site(database, blobs, store.storage_url)
        folder.mkdir(parents=True, exist_ok=True)  # this and the lock are the first writes
        with only_command(folder):
            if not is_repetition:
                await marker.create()
            try:
                shutil.rmtree(folder / STAGING, ignore_errors=True)  # of a killed restore
                if not restores_photos:
                    await restore_dump(repository, snapshot, folder)
                elif bucket and await _is_own_storage(snapshot, bucket):
                    await _restore_lacking_files(repository, snapshot, folder, bucket)
                else:
                    await _restore_files(repository, snapshot, folder, bucket)
                _require_dump(snapshot, folder)
            except BaseException:
                if unfinished is None:  # the database is as it was, so the roles may use it
                    await marker.remove()
                raise

            show("loading the database")
            replaced = await MongoStorageRecords(database).find()
            if replaced and replaced.id != snapshot.storage_id:
                await blobs.delete(key_of(replaced.id))  # or the storage would count as shared
            await drop_collections(database)
            await load_database(mongorestore, store.mongo_url, database.name, folder / DUMP)
            generations = Generations(blobs, database)
            await generations.begin(await generations.next(superseded))
            await record_backup(
                database, snapshot.time, repository.location_hash, has_photos=snapshot.has_photos
            )

            show("repeating the changes since the dump")
            has_problems = await recover() != 0
            show("verifying the photos")
            status = await verify(settings, photo_id=None, jobs=1, as_json=False, quick=True)
            has_problems |= status not in (0, NOTHING_TO_CHECK)
            await marker.remove()
    return has_problems


def choose_snapshot(snapshots: Sequence[BackupSnapshot], snapshot_id: str) -> BackupSnapshot:
    wanted = snapshot_id.strip().lower()
    if wanted == LATEST:
        matches = [latest_snapshot(snapshots)] if snapshots else []
    else:
        matches = [each for each in snapshots if each.id.startswith(wanted)]
    if len(matches) != 1:
        raise BackupError(
            f"the repository has {len(matches) or 'no'} snapshots that match {snapshot_id!r}; "
            "add --dry-run to list the snapshots"
        )
    return matches[0]


def _id_file_of(snapshot: BackupSnapshot) -> str:
    return key_of(snapshot.storage_id or "unknown")


async def _is_own_storage(snapshot: BackupSnapshot, blobs: Blobs) -> bool:
    return await blobs.size(_id_file_of(snapshot)) is not None


async def _require_own_storage(snapshot: BackupSnapshot, blobs: Blobs, url: str) -> None:
    """Raise BackupError unless *blobs* is the storage that belongs to the snapshot's database."""
    if await _is_own_storage(snapshot, blobs):
        return
    if snapshot.has_photos:
        cause = "--database-only restores no photos"
        remedy = "leave out that option"
    else:
        cause = f"snapshot {snapshot} has no photos"
        remedy = "first restore your copy of the bucket, or name a snapshot that has photos"
    raise BackupError(
        f"{cause}, and {url} is not the snapshot's storage: it lacks {_id_file_of(snapshot)}. "
        f"Correct PHOTO_STORAGE_URL, or {remedy}; nothing was changed"
    )


async def _require_consent(database: Database, *, yes: bool) -> None:
    """Raise BackupError if the database has photos that nobody has given up."""
    any_photo = await MongoPhotos(database).page(Selection(statuses=tuple(PhotoStatus)), 1)
    if any_photo and not yes:
        raise BackupError(
            f"the database {database.name} has photos; to replace it with the backup, add --yes"
        )


async def restore_dump(repository: Repository, snapshot: BackupSnapshot, folder: Path) -> None:
    dump_bytes = await repository.file_bytes(snapshot, DUMP)
    require_space(folder, dump_bytes, "the restore")
    show(f"restoring {format_size(dump_bytes)} of snapshot {snapshot}: only the database")
    async with run_in_background(_show_progress(folder)):
        await repository.restore(snapshot, folder, [f"--include=/{DUMP}"])


async def _restore_files(
    repository: Repository, snapshot: BackupSnapshot, folder: Path, bucket: Blobs | None = None
) -> None:
    """Add the files of *snapshot* to *folder*, and delete none. A *bucket* gets all but the dump.

    restic writes into a separate folder, because an interruption or a full disk would otherwise
    damage the files that the storage still has. If the disk has no room for a second copy of these,
    the files are restored in parts.
    """
    staging = folder / STAGING
    total_bytes = await repository.restored_bytes(snapshot)
    parts: Sequence[Sequence[str]] = [()]
    needed_bytes = total_bytes
    is_second_copy = bucket is not None or (folder / ORIGINALS).exists()
    if is_second_copy and shutil.disk_usage(folder).free < 2 * total_bytes:
        parts = _PARTS
        needed_bytes = round(total_bytes * _ROOM_FOR_A_PART)
    require_space(folder, needed_bytes, "the restore")
    show(f"restoring {format_size(total_bytes)} of snapshot {snapshot}")
    try:
        for number, filters in enumerate(parts, start=1):
            staging.mkdir(mode=0o700)
            if len(parts) > 1:
                show(f"  part {number} of {len(parts)}")
            async with run_in_background(_show_progress(folder)):
                await repository.restore(snapshot, staging, filters)
            await _put_in_place(staging, folder, bucket)
            shutil.rmtree(staging)
    finally:
        shutil.rmtree(staging, ignore_errors=True)
    await asyncio.to_thread(os.sync)


async def _restore_lacking_files(
    repository: Repository, snapshot: BackupSnapshot, folder: Path, bucket: Blobs
) -> None:
    """Do what ``_restore_files`` does, but download no file that *bucket* has."""
    await restore_dump(repository, snapshot, folder)
    show("looking for files that the bucket lacks")
    files = lacking_files(repository, snapshot, bucket)
    async with aclosing(download(repository, snapshot, files, folder)) as batches:
        async for staging in batches:
            await fill_bucket(staging, bucket)


async def _put_in_place(staging: Path, folder: Path, bucket: Blobs | None) -> None:
    shutil.rmtree(staging / NOT_RESTORED, ignore_errors=True)  # a snapshot may contain it
    if bucket is None:
        await asyncio.to_thread(os.sync)  # restic does not, and good files are replaced next
        await asyncio.to_thread(move_into, staging, folder)
        return
    show("  copying the files that the bucket lacks")
    await fill_bucket(staging, bucket)
    if (staging / DUMP).exists():
        (staging / DUMP).replace(folder / DUMP)


def _require_dump(snapshot: BackupSnapshot, folder: Path) -> None:
    if not (folder / DUMP).exists():
        raise BackupError(f"snapshot {snapshot} has no dump of the database; choose another")


async def _show_progress(folder: Path) -> Never:
    """Show how much the disk has filled, because restic reports no progress before 0.16."""
    used_before = shutil.disk_usage(folder).used
    while True:
        await asyncio.sleep(PROGRESS_INTERVAL_S)
        written_bytes = shutil.disk_usage(folder).used - used_before
        show(f"  about {format_size(max(written_bytes, 0))} written")
