"""Find the newest snapshot that has the recorded bytes of each lost original.

Only the bytes prove that: a snapshot may have a damaged file of the right name and size.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import aclosing
from pathlib import Path

from photo_pipeline.backup.lost_originals import digest_of, has_bytes
from photo_pipeline.backup.repository import BackupSnapshot, Repository
from photo_pipeline.backup.snapshot_files import SnapshotFile, download, keys_in
from photo_pipeline.storage.mongo.installation.original_checks import CheckRecord, RecordedOriginal

type LastCopies = dict[RecordedOriginal, BackupSnapshot]


async def find_last_copies(
    files: Collection[RecordedOriginal],
    repository: Repository,
    snapshots: Sequence[BackupSnapshot],
    earlier: CheckRecord,
    folder: Path,
) -> LastCopies:
    """Search the *snapshots*, which are sorted newest first; *folder* takes the downloads.

    An *earlier* result spares the snapshots that it has searched, unless its snapshot is gone.
    """
    valid_ids = {None, *(each.id for each in snapshots)}
    results = {name: id_ for name, id_ in earlier.last_copies.items() if id_ in valid_ids}
    pending = {digest_of(file): file for file in files}
    found: LastCopies = {}
    for snapshot in snapshots:
        to_search = {}
        for name, file in pending.items():
            if name not in results or snapshot.id not in earlier.searched:
                to_search[file.key] = file
            elif results[name] == snapshot.id:
                found[file] = snapshot
        if to_search:
            intact = await _intact_in(snapshot, to_search, repository, folder)
            found |= dict.fromkeys(intact, snapshot)
        pending = {name: file for name, file in pending.items() if file not in found}
    return found


async def _intact_in(
    snapshot: BackupSnapshot,
    files: Mapping[str, RecordedOriginal],
    repository: Repository,
    folder: Path,
) -> list[RecordedOriginal]:
    """Return those of the *files*, which are given by key, that *snapshot* has intact."""
    of_right_size = (
        SnapshotFile(key, size)
        async for key, size in repository.files(snapshot)
        if key in files and files[key].bytes == size
    )
    intact = []
    async with aclosing(download(repository, snapshot, of_right_size, folder)) as batches:
        async for staging in batches:
            downloaded = (files[key] for key in keys_in(staging))
            intact += [file for file in downloaded if await has_bytes(staging, file)]
    return intact
