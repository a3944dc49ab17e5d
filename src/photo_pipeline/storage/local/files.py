"""Store blobs as files of a local folder."""

import asyncio
import errno
import heapq
import os
import shutil
from collections import deque
from collections.abc import AsyncGenerator, Iterator, Mapping, Sequence
from contextlib import aclosing, contextmanager, suppress
from datetime import datetime
from functools import partial
from io import FileIO
from itertools import batched, product
from pathlib import Path
from typing import BinaryIO, Final
from uuid import uuid4

import aiofiles.os

from photo_pipeline.errors import BlobUnavailableError, MissingBlobError
from photo_pipeline.storage.blobs import (
    CHUNK_BYTES,
    ORIGINALS,
    RENDITIONS,
    SHARED_FOLDERS,
    Fetched,
    checked_key,
    without_sizes,
)
from photo_pipeline.storage.buffered_upload import BufferedUpload
from photo_pipeline.storage.local import durable
from photo_pipeline.storage.local.chunks import read_chunks, stream_chunks
from photo_pipeline.storage.local.os_errors import os_errors
from photo_pipeline.storage.local.thread_batches import ThreadBatches

_REMOVE_ATTEMPTS: Final = 3
_NAMES_PER_LISTING: Final = 2000  # about 200 kB
_PHOTOS_PER_CALL: Final = 100  # photos whose files are listed in one thread call


class FileBlobs:
    """The blob store in a folder of a POSIX file system."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._reads = ThreadBatches[tuple[FileIO, deque[bytes], int]]()

    def upload(self) -> BufferedUpload:
        create = partial(_create_temporary, self._root / durable.TEMPORARY)
        return BufferedUpload(create=create, commit=self._commit, discard=_discard)

    async def _commit(self, upload: BufferedUpload, key: str) -> None:
        await upload.use(partial(_store, key, self._path(key)))

    async def read(self, key: str) -> bytes:
        with _reading(key):
            # Use a single thread call, because each can cost more than the read itself.
            return await asyncio.to_thread(self._path(key).read_bytes)

    async def open(self, key: str) -> BinaryIO:
        with _reading(key):
            return await asyncio.to_thread(self._path(key).open, "rb", buffering=0)

    def stream(self, key: str, start: int = 0, stop: int | None = None) -> AsyncGenerator[bytes]:
        return without_sizes(self.fetch(key, start, stop))

    async def fetch(self, key: str, start: int = 0, stop: int | None = None) -> Fetched:
        with _reading(key):
            path = f"{self._root}/{checked_key(key)}"
            file, chunks, size = await self._reads.call(partial(_begin_read, path, start, stop))
            if file.closed:  # most pictures are one chunk
                yield chunks[0], size
                return
            with file:
                async with aclosing(stream_chunks(file, start, _end(size, stop), chunks)) as rest:
                    async for chunk in rest:
                        yield chunk, size

    async def write(self, key: str, data: bytes) -> None:
        await self.write_all({key: data})

    async def write_all(self, blobs: Mapping[str, bytes]) -> None:
        with os_errors(", ".join(blobs)):
            await asyncio.to_thread(durable.write_durably, self._root, blobs)

    async def rewrite(self, key: str, data: bytes) -> None:
        with os_errors(key):
            await asyncio.to_thread(_rewrite, self._path(key), data)

    async def delete(self, key: str) -> None:
        path = self._path(key)
        with os_errors(key), suppress(FileNotFoundError):
            await aiofiles.os.remove(path)
        # Remove the photo's own folders once they are empty. Keep the shared parent folders,
        # because a concurrent upload may just have created them.
        depth = len(path.relative_to(self._root).parts) - 1
        own_folders = path.parents[: max(0, depth - SHARED_FOLDERS)]
        with suppress(OSError):
            for folder in own_folders:
                await aiofiles.os.rmdir(folder)

    async def delete_under(self, prefix: str) -> None:
        folder = self._path(prefix)
        with os_errors(prefix):
            await asyncio.to_thread(_remove_tree, folder)

    async def size(self, key: str) -> int | None:
        with os_errors(key), suppress(FileNotFoundError):
            stat = await aiofiles.os.stat(self._path(key))
            return stat.st_size
        return None

    def _path(self, key: str) -> Path:
        return self._root / checked_key(key)

    async def why_deleted_remain(self) -> str | None:
        return None

    async def check(self) -> None:
        folder = self._root / durable.TEMPORARY
        with os_errors("the storage folder"):
            await aiofiles.os.makedirs(folder, exist_ok=True)
            if not await aiofiles.os.access(folder, os.W_OK):
                raise BlobUnavailableError("storage: the folder is not writable")

    async def names(self, folder: str) -> list[str]:
        with os_errors(folder), suppress(FileNotFoundError):
            return await aiofiles.os.listdir(self._path(folder))
        return []

    async def keys_under(self, prefix: str) -> list[str]:
        return list(await self.bytes_under(prefix))

    async def bytes_under(self, prefix: str) -> dict[str, int]:
        with os_errors(prefix):
            # The listing is lazy, so the thread both lists the files and sorts them, oldest first.
            listing = _list_files(self._root, self._path(prefix))
            files = await asyncio.to_thread(sorted, listing)
        return {key: size for _, key, size in files}

    async def aged(
        self, shard: str, before: datetime, after: str = ""
    ) -> AsyncGenerator[tuple[str, list[str]]]:
        """Yield each photo id beyond *after*, with the keys of its files older than *before*."""
        folders = [self._root / kind / shard for kind in (ORIGINALS, RENDITIONS)]
        with os_errors(f"shard {shard}"):
            while photo_ids := await asyncio.to_thread(_next_names, folders, after):
                for batch in batched(photo_ids, _PHOTOS_PER_CALL):
                    old_files = await asyncio.to_thread(
                        _old_keys_by_photo, self._root, folders, batch, before
                    )
                    for photo_id, keys in old_files:
                        yield photo_id, keys
                after = photo_ids[-1]

    async def drop_stale(self, before: datetime) -> int:
        with os_errors("the temporary folder"):
            return await asyncio.to_thread(_drop_stale, self._root / durable.TEMPORARY, before)

    async def free_bytes(self) -> int:
        with os_errors("the storage folder"):
            return await asyncio.to_thread(_free_bytes, self._root)


def _begin_read(path: str, start: int, stop: int | None) -> tuple[FileIO, deque[bytes], int]:
    """Return the file, its first chunks and its size, so that a small file needs one thread call.

    The file is closed already if the range has only one chunk, which may be empty.
    """
    file = FileIO(path)
    try:
        size = os.fstat(file.fileno()).st_size
        end = _end(size, stop)
        chunks = read_chunks(file, start, end)
    except OSError:
        file.close()
        raise
    if end - start <= CHUNK_BYTES:
        file.close()
    return file, chunks or deque([b""]), size


def _end(size: int, stop: int | None) -> int:
    return size if stop is None else min(size, stop)


def _create_temporary(folder: Path) -> FileIO:
    folder.mkdir(parents=True, exist_ok=True)
    return (folder / uuid4().hex).open("xb", buffering=0)


def _store(key: str, target: Path, file: FileIO) -> None:
    with os_errors(key):
        os.fsync(file.fileno())
        durable.rename_durably(Path(file.name), target)
        file.close()  # not after an error: the upload deletes only a file that is still open


def _rewrite(path: Path, data: bytes) -> None:
    """Write in place, which works on a full disk, and creates nothing in an unmounted folder."""
    with path.open("r+b") as file:
        file.write(data)
        file.truncate()


def _discard(file: FileIO) -> None:
    with file:
        Path(file.name).unlink(missing_ok=True)


@contextmanager
def _reading(key: str) -> Iterator[None]:
    """Translate the errors of a read; a missing file raises MissingBlobError.

    Do not use it for a write: there a missing folder is a fault of the storage.
    """
    with os_errors(key):
        try:
            yield
        except FileNotFoundError as error:
            raise MissingBlobError(f"{key} is missing") from error


def _remove_tree(folder: Path) -> None:
    """Remove *folder* durably, even while other processes remove it or write to it."""
    attempts_left = _REMOVE_ATTEMPTS
    while _exists(folder):
        try:
            shutil.rmtree(folder)
        except FileNotFoundError:
            continue  # another process is removing it too; this does not count as an attempt
        except OSError as error:
            # ENOTEMPTY: a late write added a file, which the next attempt removes.
            attempts_left -= 1
            if error.errno != errno.ENOTEMPTY or not attempts_left:
                raise
    if folder.parent.exists():
        durable.sync_folder(folder.parent)


def _exists(path: Path) -> bool:
    """Return whether *path* exists, or raise OSError. ``Path.exists`` hides errors."""
    try:
        path.stat()
    except FileNotFoundError, NotADirectoryError:
        return False
    return True


def _next_names(folders: Sequence[Path], after: str) -> list[str]:
    """Return the first names in *folders* that follow *after*, in order.

    Directory listings are unsorted and cannot be resumed, so each call reads all names.
    """
    names = (name for folder in folders for name in _names(folder) if name > after)
    return sorted(set(heapq.nsmallest(_NAMES_PER_LISTING, names)))


def _names(folder: Path) -> Iterator[str]:
    with suppress(FileNotFoundError), os.scandir(folder) as entries:
        yield from (entry.name for entry in entries)


def _old_keys_by_photo(
    root: Path, folders: Sequence[Path], photo_ids: Sequence[str], before: datetime
) -> list[tuple[str, list[str]]]:
    """Return the id of each photo that has files older than *before*, with their keys."""
    keys_by_photo: dict[str, list[str]] = {}
    for photo_id, shard_folder in product(photo_ids, folders):
        for written_at, key, _ in _list_files(root, shard_folder / photo_id):
            if written_at < before.timestamp():
                keys_by_photo.setdefault(photo_id, []).append(key)
    return list(keys_by_photo.items())


def _raise_unless_missing(error: OSError) -> None:
    if not isinstance(error, FileNotFoundError | NotADirectoryError):
        raise error


def _list_files(root: Path, top: Path) -> Iterator[tuple[float, str, int]]:
    """Yield the modification time, the key and the size of each file below *top*.

    An unreadable folder raises OSError. By default, ``os.walk`` would treat it as empty.
    """
    for folder, _, names in os.walk(top, onerror=_raise_unless_missing):
        for path in (Path(folder, name) for name in names):
            with suppress(FileNotFoundError):  # deleted since it was listed
                stat = path.stat()
                yield stat.st_mtime, path.relative_to(root).as_posix(), stat.st_size


def _drop_stale(folder: Path, before: datetime) -> int:
    if not folder.exists():
        return 0
    dropped = 0
    for path in folder.iterdir():
        with suppress(FileNotFoundError):
            if path.stat().st_mtime < before.timestamp():
                path.unlink()
                dropped += 1
    return dropped


def _free_bytes(folder: Path) -> int:
    folder.mkdir(parents=True, exist_ok=True)
    return shutil.disk_usage(folder).free
