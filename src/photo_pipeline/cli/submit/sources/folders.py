"""Folders on disk and in S3, with one interface for looking up and reading their files."""

import asyncio
import errno
import os
import unicodedata
from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Final, override

from photo_pipeline.errors import MissingBlobError, PhotoPipelineError, StorageDownError
from photo_pipeline.runtime.settings import MIB
from photo_pipeline.runtime.settings.s3_url import S3Url

if TYPE_CHECKING:
    from photo_pipeline.storage.backends import Bucket

MAX_READ_BYTES: Final = 4 * MIB


def fold_name(name: str) -> str:
    """Return *name* for comparisons: in lower case, and in NFC, because macOS writes NFD."""
    return unicodedata.normalize("NFC", name).lower()


class Folder:
    """The folder at *path* on disk, with the names of its *files*; ``path`` is absolute."""

    def __init__(self, path: Path, files: Iterable[str] = ()) -> None:
        self._given = path
        self.path = Path(os.path.abspath(path))  # noqa: PTH100  # resolve() would follow links
        self.files = list(files)

    @cached_property
    def _names(self) -> dict[str, str]:
        """The real name of each file, by its folded name and by its exact name."""
        by_folded_name = {fold_name(name): name for name in self.files}
        by_exact_name = {name: name for name in self.files}
        return by_folded_name | by_exact_name

    def find(self, name: str) -> str | None:
        """Return the file *name*, or else one that differs only in letter case or normalization."""
        return self._names.get(name) or self._names.get(fold_name(name))

    def location(self, name: str) -> Path | str:
        return self._given / name

    def read(self, name: str) -> bytes:
        """Return up to MAX_READ_BYTES of the file *name*, or raise OSError."""
        with (self.path / name).open("rb") as file:
            return file.read(MAX_READ_BYTES)


class BucketFolder(Folder):
    """A folder in S3: the objects whose key is *prefix* followed by a file name."""

    def __init__(self, bucket: Bucket, url: S3Url, prefix: str) -> None:
        super().__init__(Path("/", url.bucket, prefix.lstrip("/")))
        self.bucket = bucket
        self.url = url
        self.prefix = prefix

    @override
    def location(self, name: str) -> str:
        return str(replace(self.url, folder=self.prefix + name))

    @override
    def read(self, name: str) -> bytes:
        """Return the start of the object *name*; raise storage errors as OSError, like a file."""
        try:
            with ThreadPoolExecutor(1) as thread:  # the current thread may run an event loop
                return thread.submit(asyncio.run, self._read(name)).result()
        except MissingBlobError as error:
            raise FileNotFoundError(0, error.message) from error
        except StorageDownError as error:
            raise ConnectionError(0, error.message) from error
        except PhotoPipelineError as error:
            raise PermissionError(0, error.message) from error

    async def _read(self, name: str) -> bytes:
        data = bytearray()
        async for chunk in self.bucket.stream(self.prefix + name):
            data += chunk
            if len(data) >= MAX_READ_BYTES:
                break
        return bytes(data)


class FetchedFolder(Folder):
    """A few files of the folder at *path*, which were read by name, with their *contents*."""

    def __init__(self, path: Path, contents: Mapping[str, bytes]) -> None:
        super().__init__(path, contents)
        self._contents = contents

    @override
    def read(self, name: str) -> bytes:
        return self._contents[name]


def list_folder(path: Path) -> tuple[Folder, set[str]]:
    """Return the folder at *path* and the names of its subfolders, without links to folders."""
    files = []
    folders = set()
    with os.scandir(path) as entries:
        for entry in entries:
            if entry.is_dir(follow_symlinks=False):
                folders.add(entry.name)
            elif _may_be_file(entry):
                files.append(entry.name)
    return Folder(path, files), folders


def _may_be_file(entry: os.DirEntry[str]) -> bool:
    """Return whether *entry* is a file, or a link to a file or to an inaccessible target."""
    try:
        return entry.is_file()
    except OSError as error:
        # Skip a broken link. For an inaccessible target, let the upload report the reason.
        return error.errno not in (errno.ELOOP, errno.ENOTDIR)


def open_source_bucket(url: S3Url) -> Bucket:
    """Return the bucket of *url*. Raises SettingsError if there are no credentials."""
    from photo_pipeline.storage.backends import open_bucket  # only S3 needs it

    return open_bucket(url)


def walk_bucket(
    bucket: Bucket, url: S3Url, skips: Callable[[BucketFolder, str], bool]
) -> Iterator[BucketFolder]:
    """Yield the folders at and below *url*, each as soon as all its keys have been listed.

    ``skips(parent, name)`` is called once for each subfolder, and returns whether to skip it.
    """
    # The stack has the folders from *url* down to the folder of the latest key.
    stack = [BucketFolder(bucket, url, f"{url.folder}/" if url.folder else "")]
    skipped_prefix = None
    for key in bucket.keys(url.folder):
        if skipped_prefix and key.startswith(skipped_prefix):
            continue
        while not key.startswith(stack[-1].prefix):  # keys are sorted, so this folder is complete
            yield stack.pop()
        *parents, name = key.removeprefix(stack[-1].prefix).split("/")
        for parent in parents:
            prefix = f"{stack[-1].prefix}{parent}/"
            if parent not in ("", ".", "..") and skips(stack[-1], parent):
                skipped_prefix = prefix
                break
            stack.append(BucketFolder(bucket, url, prefix))
        else:  # no parent folder of the key is skipped
            if name:  # S3's web consoles create a folder as an empty object
                stack[-1].files.append(name)
    yield from reversed(stack)
