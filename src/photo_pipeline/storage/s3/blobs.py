"""Store blobs as objects in S3, under the same keys as files."""

import asyncio
import os
import re
import tempfile
from collections.abc import AsyncGenerator, AsyncIterator, Iterator, Mapping
from contextlib import aclosing, contextmanager, suppress
from datetime import datetime, timedelta
from functools import partial
from io import FileIO
from pathlib import Path
from typing import BinaryIO, Final, NamedTuple

import obstore
import structlog
from obstore.exceptions import BaseError

from photo_pipeline.errors import BlobUnavailableError, MissingBlobError, StorageDownError
from photo_pipeline.runtime.lifecycle import finish_all
from photo_pipeline.runtime.settings.environment import with_storage_key
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.storage.blobs import (
    CHUNK_BYTES,
    ORIGINALS,
    RENDITIONS,
    SHARED_FOLDERS,
    UPLOAD_PARTS,
    Fetched,
    FileStamp,
    checked_key,
    without_sizes,
)
from photo_pipeline.storage.buffered_upload import BufferedUpload, reopened
from photo_pipeline.storage.local import durable
from photo_pipeline.storage.local.os_errors import os_errors
from photo_pipeline.storage.s3.connection import S3Folder
from photo_pipeline.storage.s3.errors import s3_errors
from photo_pipeline.storage.s3.pausable_read import PausableRead
from photo_pipeline.storage.s3.versions import Versions

log = structlog.get_logger()

PART_BYTES: Final = 5 * 1024 * 1024
"""Larger originals are sent in parts of this size. It is the smallest part size that S3 allows, so
that even a slow connection sends a part within the time limit."""
CONCURRENT_PARTS: Final = 2
CONCURRENT_COMMITS: Final = 8
"""Limits the originals that are sent at once. Their parts then take at most 80 MiB of memory."""
CONCURRENT_DELETIONS: Final = 16
PAGE: Final = 1000  # keys that S3 lists with one request

CHECK_TIME: Final = timedelta(seconds=1.5)
"""Shorter than the time limit of a readiness check, so that the check can report the reason."""
CHECKED: Final = "tmp/writable"  # the key for testing writes
DELETED: Final = "tmp/deleted"  # the key for testing deletions
UNLIMITED: Final = 2**62  # bytes

_LOOKS_LIKE_ERROR: Final = re.compile(r"SlowDown|InternalError")
"""Keys with these words are uploaded in one part. S3 repeats the key in its response to a multipart
upload, and obstore would mistake the words for errors. Stored photos may have such keys."""
_PAST_THE_END: Final = re.compile(r"status code: 416|<Code>InvalidRange<")
_WANTS_CHECKSUMS: Final = re.compile(r"(?:Content-MD5|x-amz-checksum).* required", re.IGNORECASE)
"""The error of S3 for writes without a checksum if the bucket has Object Lock."""


class _ListedBlob(NamedTuple):
    photo_id: str
    key: str


class S3Blobs:
    """The blob store in a bucket, or in a folder of it.

    A write replaces what is stored, as with files. A conditional write would keep the bytes of an
    earlier attempt, which may not match the checksum in the status document.
    """

    def __init__(self, url: S3Url) -> None:
        self._folder = S3Folder.find(url, with_storage_key(os.environ))
        self._connect(checksums=False)
        self._commits = asyncio.Semaphore(CONCURRENT_COMMITS)
        self._deletions = asyncio.Semaphore(CONCURRENT_DELETIONS)
        self._writable = False
        self._versions = Versions(self._folder)
        self._keeps_versions: bool | None = None  # as the latest write has shown

    def _connect(self, *, checksums: bool) -> None:
        self._checksums = checksums
        self._store = self._folder.open(checksums=checksums)
        self._check_store = self._folder.open(
            retries=timedelta(0), timeout=CHECK_TIME, checksums=checksums
        )

    def upload(self) -> BufferedUpload:
        return BufferedUpload(create=_temporary_file, commit=self._commit)

    async def _commit(self, upload: BufferedUpload, key: str) -> None:
        with await upload.use(reopened) as file:
            # Pass the unnamed file as a path, which obstore can read without holding the GIL.
            path = Path(f"/proc/self/fd/{file.fileno()}")
            try:
                async with self._commits:
                    await self._put(key, path)
            except MissingBlobError:
                # A retry gets 404 if the first try completed the upload but lost its response.
                if await self.size(key) != os.fstat(file.fileno()).st_size:
                    raise StorageDownError(f"S3: lost upload of {key}") from None

    async def _put(self, key: str, data: bytes | Path, *, is_probe: bool = False) -> None:
        """Write an object, with a checksum if the bucket demands it; a probe fails fast."""
        with self._writing("the bucket" if is_probe else key):
            try:
                await self._send(key, data, is_probe=is_probe)
            except BaseError as error:
                if not _WANTS_CHECKSUMS.search(str(error)):
                    raise
                if not self._checksums:  # a concurrent write may have reconnected already
                    self._connect(checksums=True)
                await self._send(key, data, is_probe=is_probe)

    async def _send(self, key: str, data: bytes | Path, *, is_probe: bool) -> None:
        may_split = isinstance(data, Path) and not _LOOKS_LIKE_ERROR.search(key)
        result = await obstore.put_async(
            self._check_store if is_probe else self._store,
            checked_key(key),
            data,
            use_multipart=None if may_split else False,  # None: only if larger than a part
            chunk_size=PART_BYTES,
            max_concurrency=CONCURRENT_PARTS,
        )
        self._keeps_versions = result["version"] is not None

    async def read(self, key: str) -> bytes:
        with s3_errors(key):
            response = await obstore.get_async(self._store, checked_key(key))
            return bytes(await response.bytes_async())

    async def open(self, key: str) -> BinaryIO:
        return await asyncio.to_thread(self._open, checked_key(key))

    def _open(self, key: str) -> BinaryIO:
        with os_errors(f"a temporary copy of {key}"), _temporary_file() as file:
            for chunk in self._chunks(key):
                durable.write(file.fileno(), [chunk])
            return reopened(file, buffered=False)  # a ZIP keeps several files open

    def _chunks(self, key: str) -> Iterator[bytes]:
        with s3_errors(key):
            yield from obstore.get(self._store, key).stream(CHUNK_BYTES)

    def stream(self, key: str, start: int = 0, stop: int | None = None) -> AsyncGenerator[bytes]:
        return without_sizes(self.fetch(key, start, stop))

    async def fetch(self, key: str, start: int = 0, stop: int | None = None) -> Fetched:
        response = await self._get_range(key, start, stop)
        if response is None:
            if (size := await self.size(key)) is None:
                raise MissingBlobError(f"{key} is missing")
            yield b"", size
            return
        size = response.meta["size"]
        if not size:
            yield b"", size
        read = PausableRead(response, partial(self._get_rest, key))
        with s3_errors(key):
            async with aclosing(read.chunks()) as chunks:
                async for chunk in chunks:
                    yield chunk, size

    async def _get_rest(self, key: str, start: int, stop: int) -> obstore.GetResult:
        """Continue a read. Raise no MissingBlobError, which would say that it has not begun."""
        with suppress(MissingBlobError):
            if response := await self._get_range(key, start, stop):
                return response
        raise BlobUnavailableError(f"S3: {key} was deleted while it was read")

    async def _get_range(self, key: str, start: int, stop: int | None) -> obstore.GetResult | None:
        """Request a range of a blob; return None for a range without bytes, which S3 refuses."""
        if stop is not None and start >= stop:
            return None
        options = _range_options(start, stop)
        with s3_errors(key):
            try:
                return await obstore.get_async(self._store, checked_key(key), options=options)
            except BaseError as error:
                if not _PAST_THE_END.search(str(error)):
                    raise
        return None

    async def write(self, key: str, data: bytes) -> None:
        await self._put(key, data)

    async def write_all(self, blobs: Mapping[str, bytes]) -> None:
        writes = (self.write(key, data) for key, data in blobs.items())
        # Wait for all writes, or a late write could recreate a blob after its deletion.
        await finish_all(writes)

    async def rewrite(self, key: str, data: bytes) -> None:
        await self._put(key, data)
        if self._keeps_versions or self._versions.are_expected:
            await self._versions.delete_old(key)

    async def size(self, key: str) -> int | None:
        try:
            with s3_errors(key):
                metadata = await obstore.head_async(self._store, checked_key(key))
                return metadata["size"]
        except MissingBlobError:
            return None

    async def delete(self, key: str) -> None:
        await self._hide(checked_key(key))
        is_unversioned = self._keeps_versions is False and self._versions.are_expected is False
        if not is_unversioned:  # also while it is unknown
            await self._delete_versions(key)

    async def delete_under(self, prefix: str) -> str | None:
        with s3_errors(prefix):
            async for page in obstore.list(self._store, checked_key(prefix), chunk_size=PAGE):
                await asyncio.gather(*(self._hide(entry["path"]) for entry in page))
        # Ignore `_keeps_versions` here: versioning may have been turned off only recently.
        return await self._delete_versions(f"{prefix}/")

    async def _hide(self, key: str) -> None:
        """Delete an object; a bucket with versions keeps its bytes."""
        async with self._deletions:
            with suppress(MissingBlobError), s3_errors(key):  # Google returns 404 if it is absent
                await obstore.delete_async(self._store, key)

    async def _delete_versions(self, path: str) -> str | None:
        why_kept = await self._try_to_delete_versions(path)
        if why_kept:
            log.warning("storage.versions_kept", path=path, reason=why_kept)
        return why_kept

    async def _try_to_delete_versions(self, path: str) -> str | None:
        """Delete old versions, or return why they remain. Without versioning, ignore failures."""
        try:
            async with self._deletions:  # each call opens its own connections
                why_kept = await self._versions.delete(path)
        except StorageDownError:
            if await self._has_versions():
                raise
            return None
        if why_kept and await self._has_versions():
            return why_kept
        return None

    async def _has_versions(self) -> bool:
        """Detect versioning with a write, because not all servers can report whether it is on."""
        if self._versions.are_expected:
            return True
        await self._put(CHECKED, b"")
        return bool(self._keeps_versions)

    async def why_deleted_remain(self) -> str | None:
        """Write and delete a test object; return why S3 keeps its bytes, or None."""
        await self._put(DELETED, b"photo-pipeline check")
        await self._hide(DELETED)
        return await self._try_to_delete_versions(DELETED)

    async def check(self) -> None:
        if not self._writable:  # writes cost money, so test only at first and after a failure
            await self._put(CHECKED, b"", is_probe=True)
            self._writable = True
        with suppress(MissingBlobError), self._writing("the bucket"):
            await obstore.head_async(self._check_store, CHECKED)  # a list is priced like a write
            return
        self._writable = False  # a lifecycle rule may have removed the object, so write it again
        with s3_errors("the bucket"):
            # A missing bucket looks like a missing blob, unless its keys are listed.
            async for _ in obstore.list(self._check_store, CHECKED):
                pass

    @contextmanager
    def _writing(self, key: str) -> Iterator[None]:
        """Translate errors. After a failure, ``check`` writes again, to report the reason."""
        try:
            with s3_errors(key):
                yield
        except BlobUnavailableError:
            self._writable = False
            raise

    async def names(self, folder: str) -> list[str]:
        with s3_errors(folder):
            pages = obstore.list(self._store, checked_key(folder), chunk_size=PAGE)
            keys = [entry["path"] async for page in pages for entry in page]
        return [key.rsplit("/", 1)[-1] for key in keys]

    async def keys_under(self, prefix: str) -> list[str]:
        return list(await self.bytes_under(prefix))

    async def bytes_under(self, prefix: str) -> dict[str, int]:
        with s3_errors(prefix):
            pages = obstore.list(self._store, checked_key(prefix), chunk_size=PAGE)
            entries = [each async for page in pages for each in page]
        entries.sort(key=lambda each: (each["last_modified"], each["path"]))
        return {each["path"]: each["size"] for each in entries}

    async def stamps_under(self, prefix: str) -> dict[str, FileStamp]:
        """Return the size and the time of each blob in the folder *prefix*."""
        stamps = {}
        with s3_errors(prefix):
            async for page in obstore.list(self._store, checked_key(prefix), chunk_size=PAGE):
                for entry in page:
                    modified_s = int(entry["last_modified"].timestamp())
                    stamps[entry["path"]] = FileStamp(entry["size"], modified_s)
        return stamps

    async def aged(
        self, shard: str, before: datetime, after: str = ""
    ) -> AsyncGenerator[tuple[str, list[str]]]:
        """Yield each photo id beyond *after*, with the keys of its blobs older than *before*."""
        # S3 lists keys in order, so the two folders can be merged while they are read.
        listings = [
            self._aged(f"{kind}/{shard}", before, after) for kind in (ORIGINALS, RENDITIONS)
        ]
        # ``heads`` has the next blob of each listing, or None once that listing has ended.
        heads = [await anext(listing, None) for listing in listings]
        while any(heads):
            photo_id = min(head.photo_id for head in heads if head)
            keys = []
            for index, listing in enumerate(listings):
                while (head := heads[index]) and head.photo_id == photo_id:
                    keys.append(head.key)
                    heads[index] = await anext(listing, None)
            yield photo_id, keys

    async def _aged(self, folder: str, before: datetime, after: str) -> AsyncIterator[_ListedBlob]:
        offset = f"{folder}/{after}0" if after else None  # sorts after all keys in "<after>/"
        with s3_errors(folder):
            async for page in obstore.list(self._store, folder, offset=offset, chunk_size=PAGE):
                for entry in page:
                    if entry["last_modified"] < before:
                        key = entry["path"]  # <kind>/<shard>/<photo id>/…
                        yield _ListedBlob(photo_id=key.split("/")[SHARED_FOLDERS], key=key)

    async def drop_stale(self, before: datetime) -> int:
        # Temporary files are unnamed, and a lifecycle rule removes unfinished multipart uploads.
        with s3_errors(UPLOAD_PARTS):
            entries = await obstore.list(self._store, durable.TEMPORARY).collect_async()
        old_keys = (each["path"] for each in entries if each["last_modified"] < before)
        parts = [key for key in old_keys if key.startswith(UPLOAD_PARTS)]
        await asyncio.gather(*map(self.delete, parts))
        return len(parts)

    async def free_bytes(self) -> int:
        return UNLIMITED


def _range_options(start: int, stop: int | None) -> obstore.GetOptions:
    if stop:
        return {"range": (start, stop)}
    if start:
        return {"range": {"offset": start}}
    return {}


def _temporary_file() -> FileIO:
    """Return a file without a name, which the kernel deletes when it is closed."""
    return tempfile.TemporaryFile(buffering=0)
