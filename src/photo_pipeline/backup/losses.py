"""Say what a new snapshot lacks, and which older snapshots must therefore stay."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Final

from photo_pipeline.backup.folder import working_folder
from photo_pipeline.backup.last_copies import LastCopies, find_last_copies
from photo_pipeline.backup.lost_originals import (
    LostOriginal,
    OriginalsCheck,
    digest_of,
    has_bytes,
)
from photo_pipeline.backup.programs import show
from photo_pipeline.backup.repository import (
    LET_USER_READ,
    BackupSnapshot,
    Repository,
    with_photos,
)
from photo_pipeline.backup.snapshot import NewSnapshot, SnapshotSource
from photo_pipeline.runtime.settings.restic import BACKUP_FILE, BACKUP_PHOTOS, ELSEWHERE
from photo_pipeline.storage.blobs import ORIGINALS
from photo_pipeline.storage.mongo.installation.original_checks import (
    CheckRecord,
    read_check_record,
    write_check_record,
)

_ROOM_REMEDIES: Final = (
    f"Make room, or name another folder with {BACKUP_PHOTOS} in {BACKUP_FILE}. If you copy the "
    f"bucket yourself, write {BACKUP_PHOTOS}={ELSEWHERE}: docs/operations/backup.md#photos-in-s3"
)


@dataclass(frozen=True, slots=True)
class Losses:
    """Why the backup fails, each reason with its remedy, and the ids of the snapshots to keep."""

    problems: Sequence[str]
    kept_ids: set[str]


async def find_losses(
    source: SnapshotSource,
    new: NewSnapshot,
    repository: Repository,
    older: Sequence[BackupSnapshot],
    outdated_copies: Sequence[Path],
) -> Losses:
    """Check the originals after the *new* snapshot, and name the lost ones."""
    older = with_photos(older, source.storage_id)
    lost: Sequence[LostOriginal] = ()
    last_copies: LastCopies = {}
    # If the backup has no original at all, it can lose none, and need not download the bucket.
    if new.has_photos or older or any((each / ORIGINALS).exists() for each in outdated_copies):
        lost, last_copies = await _check_originals(source, new, repository)
    kept_ids = {snapshot.id for snapshot in last_copies.values()}
    if new.copy_problem and older:
        kept_ids.add(older[0].id)  # the latest backup of the photos
    return Losses(list(_problems(new, lost, last_copies)), kept_ids)


async def _check_originals(
    source: SnapshotSource, new: NewSnapshot, repository: Repository
) -> tuple[list[LostOriginal], LastCopies]:
    show("checking the originals")
    url = source.settings.store.storage_url
    earlier = await read_check_record(source.database, repository.location_hash)
    check = OriginalsCheck(
        url=url,
        database=source.database,
        trusted=earlier.intact,
        unread=new.unreadable,
        copy=new.copy,
    )
    lost = await check.run()
    record = CheckRecord(repository=repository.location_hash, intact=check.intact)
    last_copies: LastCopies = {}
    if lost:
        for each in lost:
            show(str(each))
        show("looking for their last copies")
        snapshots = with_photos(await repository.snapshots(), source.storage_id)
        last_copies = await _kept_by_copy(lost, new, snapshots)
        others = [each.file for each in lost if each.file not in last_copies]
        folder = working_folder(url)
        last_copies |= await find_last_copies(others, repository, snapshots, earlier, folder)
        record.searched = {each.id for each in snapshots}
        for each in lost:
            snapshot = last_copies.get(each.file)
            record.last_copies[digest_of(each.file)] = snapshot.id if snapshot else None
            show(f"{each.file.photo_id}: {_advice(each, snapshot)}")
    if record != earlier:
        await write_check_record(source.database, record)
    return lost, last_copies


async def _kept_by_copy(
    lost: Sequence[LostOriginal], new: NewSnapshot, snapshots: Sequence[BackupSnapshot]
) -> LastCopies:
    """Return the originals that the *new* snapshot has from the bucket's copy, without a search."""
    if new.copy is None or new.summary.unreadable:
        return {}
    made = next(each for each in snapshots if each.id.startswith(new.summary.snapshot_id))
    files = (each.file for each in lost)
    return {file: made for file in files if await has_bytes(new.copy, file)}


def _advice(lost: LostOriginal, last_copy: BackupSnapshot | None) -> str:
    if last_copy:
        return f"snapshot {last_copy} has its original, and is kept"
    if lost.is_deleted:
        return "no snapshot has its original, but the photo is deleted"
    return "no snapshot has its original; unless the archive has it, delete the photo"


def _problems(
    new: NewSnapshot, lost: Sequence[LostOriginal], last_copies: LastCopies
) -> Iterator[str]:
    if new.copy_problem:
        yield f"it has only the database: {new.copy_problem}. {_ROOM_REMEDIES}"
    # The operator gives up an original that no snapshot has by deleting its photo.
    wanted = [each for each in lost if each.file in last_copies or not each.is_deleted]
    if wanted:
        yield (
            f"the photo storage has lost originals ({len(wanted):,}); bring them back with "
            "photo-pipeline recover --missing-files, or delete their photos for good, and back up "
            "again"
        )
    named = {each.file.key for each in lost}
    named |= {str(folder) for key in named for folder in PurePosixPath(key).parents}
    if others := sorted(new.unreadable - named):
        remedy = "let the access key read every object" if new.copy else LET_USER_READ
        yield f"it lacks unreadable files ({len(others):,}), such as {others[0]}; {remedy}"
