"""Write files that are complete or absent, even after a power failure."""

import ctypes
import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import ExitStack, suppress
from functools import cache
from io import FileIO
from itertools import takewhile
from pathlib import Path
from typing import Final, NamedTuple
from uuid import uuid4

from photo_pipeline.storage.blobs import checked_key

TEMPORARY: Final = "tmp"  # on the same file system as the blobs, so that a rename is atomic

_SYNC_FILE_RANGE: Final = getattr(ctypes.CDLL(None), "sync_file_range", None)  # only Linux has it
_SYNC_FILE_RANGE_WRITE: Final = 2


class _PlannedFile(NamedTuple):
    target: Path
    temporary: Path
    data: bytes


def write(descriptor: int, chunks: Sequence[bytes]) -> None:
    """Write all *chunks* with one system call, because each call has to reacquire the GIL."""
    total_bytes = sum(map(len, chunks))
    written_bytes = os.writev(descriptor, chunks) if total_bytes else 0
    bytes_left = total_bytes - written_bytes
    if bytes_left:  # a partial write, because of a full disk or a signal
        data = memoryview(b"".join(chunks))
        while bytes_left:
            bytes_left -= os.write(descriptor, data[-bytes_left:])


def write_durably(root: Path, blobs: Mapping[str, bytes]) -> None:
    """Write all *blobs* or raise.

    Write all files before syncing the first, and sync each folder once: then the disk works on all
    of them at once, and the first sync commits most of the file system's journal for the others.
    """
    temporary_folder = root / TEMPORARY
    temporary_folder.mkdir(parents=True, exist_ok=True)
    writes = [
        _PlannedFile(root / checked_key(key), temporary_folder / uuid4().hex, data)
        for key, data in blobs.items()
    ]
    folders_to_sync = _make_folders(planned.target.parent for planned in writes)
    try:
        with ExitStack() as stack:
            files = {
                stack.enter_context(_create(planned.target, planned.temporary)): planned
                for planned in writes
            }
            for file, planned in files.items():
                write(file.fileno(), [planned.data])
                _start_writeback(file)
            for file in files:
                os.fsync(file.fileno())
            for file, planned in files.items():
                _name(file, planned.target, planned.temporary)
    except BaseException:
        for planned in writes:
            planned.temporary.unlink(missing_ok=True)
        raise
    finally:  # also after an error, because a retry would assume that these folders are synced
        for folder in folders_to_sync:
            sync_folder(folder)


def _start_writeback(file: FileIO) -> None:
    """Send the data of *file* to the disk without waiting; the later fsync reports any error."""
    if _SYNC_FILE_RANGE is not None:
        offset = length = ctypes.c_int64(0)  # a length of 0 means the whole file
        _SYNC_FILE_RANGE(file.fileno(), offset, length, _SYNC_FILE_RANGE_WRITE)


def _create(target: Path, temporary: Path) -> FileIO:
    """Create an unnamed file for *target*, or the file *temporary* if that is not supported.

    The unnamed file is created in the target's folder, where ext4 allocates it at once. In a shared
    temporary folder, the allocation takes as long as the write.
    """
    if _can_name_later(temporary.parent):
        return _unnamed(target.parent)
    return temporary.open("xb", buffering=0)


def _name(file: FileIO, target: Path, temporary: Path) -> None:
    """Give *file* the name *target*, replacing any existing file."""
    is_unnamed = isinstance(file.name, int)  # its ``name`` is then its descriptor
    if is_unnamed:
        with suppress(FileExistsError):
            _link(file, target)
            return
        _link(file, temporary)  # a link cannot replace a file, but the rename below can
    temporary.replace(target)


@cache
def _can_name_later(folder: Path) -> bool:
    """Return whether files in *folder* can be created without a name; NFS lacks this."""
    name = folder / uuid4().hex
    try:
        with _unnamed(folder) as file:
            _link(file, name)
        name.unlink()
    except OSError:
        return False
    return True


def _unnamed(folder: Path) -> FileIO:
    return FileIO(os.open(folder, os.O_TMPFILE | os.O_WRONLY, 0o666), "wb")


def _link(file: FileIO, target: Path) -> None:
    fd = file.fileno()
    # Python calls linkat(), which can follow the symlink in /proc, only if src_dir_fd is given.
    os.link(f"/proc/self/fd/{fd}", target, src_dir_fd=fd, follow_symlinks=True)


def _make_folders(folders: Iterable[Path]) -> set[Path]:
    """Create *folders*; return the folders to sync after the files are written.

    A name is durable once the folder that contains it is synced. This includes new folders.
    """
    folders_to_sync = set()
    for folder in set(folders):
        new_folders = takewhile(lambda path: not path.exists(), (folder, *folder.parents))
        folders_to_sync |= {folder, *(path.parent for path in new_folders)}
        folder.mkdir(parents=True, exist_ok=True)
    return folders_to_sync


def rename_durably(source: Path, target: Path) -> None:
    """Move a synced file from its temporary path to its final one."""
    folders_to_sync = _make_folders([target.parent])
    source.replace(target)
    for folder in folders_to_sync:
        sync_folder(folder)


def sync_folder(folder: Path) -> None:
    """Make the names in *folder* durable."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
