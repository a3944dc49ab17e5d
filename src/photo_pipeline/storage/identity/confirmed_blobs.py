"""Refuse to use a storage that does not belong to the database."""

from collections.abc import AsyncGenerator, AsyncIterator, Callable, Mapping
from contextlib import aclosing, asynccontextmanager
from dataclasses import dataclass
from datetime import datetime
from typing import BinaryIO, Final

from photo_pipeline.errors import BlobUnavailableError, MissingBlobError, StorageFullError
from photo_pipeline.runtime.settings import MIB
from photo_pipeline.storage.blobs import (
    ORIGINALS,
    RECOVERY_RECORDS,
    Blobs,
    Fetched,
    Upload,
    Written,
)
from photo_pipeline.storage.identity.comparison import StorageIdentity

ROOM_BYTES: Final = 64 * MIB
"""Disk space that a photo may need. After a failed write, consumers pause until this much is
free."""


async def require_room(blobs: Blobs) -> int:
    """Return the free space in bytes; raise StorageFullError if it is less than ROOM_BYTES."""
    free_bytes = await blobs.free_bytes()
    if free_bytes < ROOM_BYTES:
        raise StorageFullError(f"storage: no space left ({free_bytes // MIB} MiB)")
    return free_bytes


async def require_not_taken_over(blobs: Blobs) -> None:
    """Raise WrongStorageError if *blobs* is a role's storage, and a restore has taken it over."""
    if isinstance(blobs, ConfirmedBlobs):
        await blobs.raise_if_taken_over()


@dataclass(frozen=True, slots=True)
class _ConfirmedUpload:
    """An upload that is not committed to a storage which a restore has taken over."""

    upload: Upload
    identity: StorageIdentity

    async def write(self, chunk: bytes) -> None:
        await self.upload.write(chunk)

    async def written(self) -> Written:
        return await self.upload.written()

    async def examine[T](self, look: Callable[[BinaryIO], T]) -> T:
        return await self.upload.examine(look)

    async def commit(self, key: str) -> None:
        await self.identity.raise_if_taken_over()
        await self.upload.commit(key)


class ConfirmedBlobs:
    """Wraps *blobs*, and raises WrongStorageError while that is the wrong storage.

    *identity* regularly compares the storage with a record in the database. Most methods rely on
    the last result, which costs nothing. They compare again before an irreversible step: reporting
    a blob as missing, or listing blobs for deletion. They look for a restore on another server
    before they commit an upload or remove an original.
    """

    def __init__(self, blobs: Blobs, identity: StorageIdentity) -> None:
        self._blobs = blobs
        self._identity = identity
        self._may_refuse_writes = True  # until the storage was checked, and after a failed write

    @asynccontextmanager
    async def _reading(self) -> AsyncIterator[None]:
        await self._identity.raise_if_wrong()
        try:
            yield
        except MissingBlobError:
            await self._identity.refresh()
            raise

    @asynccontextmanager
    async def _writing(self) -> AsyncIterator[None]:
        await self._identity.raise_if_wrong()
        try:
            yield
        except BlobUnavailableError:
            self._may_refuse_writes = True
            raise

    @asynccontextmanager
    async def upload(self) -> AsyncIterator[Upload]:
        async with self._writing(), self._blobs.upload() as upload:
            yield _ConfirmedUpload(upload, self._identity)

    async def read(self, key: str) -> bytes:
        async with self._reading():
            return await self._blobs.read(key)

    async def open(self, key: str) -> BinaryIO:
        async with self._reading():
            return await self._blobs.open(key)

    async def stream(
        self, key: str, start: int = 0, stop: int | None = None
    ) -> AsyncGenerator[bytes]:
        async with self._reading(), aclosing(self._blobs.stream(key, start, stop)) as chunks:
            async for chunk in chunks:
                yield chunk

    async def fetch(self, key: str, start: int = 0, stop: int | None = None) -> Fetched:
        """Unlike ``stream``, do not compare if the blob is missing: MongoDB may be down."""
        await self._identity.raise_if_wrong()
        async with aclosing(self._blobs.fetch(key, start, stop)) as chunks:
            async for chunk in chunks:
                yield chunk

    async def write(self, key: str, data: bytes) -> None:
        async with self._writing():
            if key.startswith(f"{RECOVERY_RECORDS}/") and self._identity.record_count:
                await (
                    self._identity.record_count.increment()
                )  # first, so that no record is uncounted
            await self._blobs.write(key, data)

    async def write_all(self, blobs: Mapping[str, bytes]) -> None:
        async with self._writing():
            await self._blobs.write_all(blobs)

    async def rewrite(self, key: str, data: bytes) -> None:
        async with self._writing():
            await self._blobs.rewrite(key, data)

    async def size(self, key: str) -> int | None:
        await self._identity.raise_if_wrong()
        size = await self._blobs.size(key)
        if size is None:
            await self._identity.refresh()
        return size

    async def delete(self, key: str) -> None:
        await self._confirm_deletion(key)
        await self._blobs.delete(key)

    async def delete_under(self, prefix: str) -> str | None:
        await self._confirm_deletion(prefix)
        return await self._blobs.delete_under(prefix)

    async def _confirm_deletion(self, key: str) -> None:
        if key.startswith(f"{ORIGINALS}/") or self._identity.is_stale:
            await self._identity.raise_if_taken_over()
        else:
            await self._identity.raise_if_wrong()

    async def raise_if_taken_over(self) -> None:
        await self._identity.raise_if_taken_over()

    async def why_deleted_remain(self) -> str | None:
        await self._identity.raise_if_wrong()
        return await self._blobs.why_deleted_remain()

    async def check(self) -> None:
        # Test writing first, which fails fast in an outage. But never write to a wrong storage.
        if not self._identity.is_wrong:
            await self._blobs.check()
        await self._identity.raise_if_unconfirmed()

    async def require_usable(self) -> None:
        """Raise a RetryableError while photos could not be processed, so that consumers pause."""
        await self._identity.raise_if_unusable()
        if self._may_refuse_writes:
            await self._blobs.check()
            await require_room(self._blobs)
            self._may_refuse_writes = False

    async def needs_recovery(self) -> bool:
        """Return whether the database lacks changes, because it is restored or superseded."""
        return await self._identity.needs_recovery()

    def has_moved(self) -> bool:
        """Return whether the last comparison has found that a restore superseded the database."""
        return self._identity.has_moved

    async def names(self, folder: str) -> list[str]:
        await self._identity.raise_if_wrong()
        return await self._blobs.names(folder)

    async def keys_under(self, prefix: str) -> list[str]:
        await self._identity.raise_if_wrong()
        return await self._blobs.keys_under(prefix)

    async def bytes_under(self, prefix: str) -> dict[str, int]:
        await self._identity.raise_if_wrong()
        return await self._blobs.bytes_under(prefix)

    async def aged(
        self, shard: str, before: datetime, after: str = ""
    ) -> AsyncGenerator[tuple[str, list[str]]]:
        await self._identity.refresh()
        async for photo_id, keys in self._blobs.aged(shard, before, after):
            yield photo_id, keys

    async def drop_stale(self, before: datetime) -> int:
        await self._identity.refresh()
        return await self._blobs.drop_stale(before)

    async def free_bytes(self) -> int:
        await self._identity.raise_if_wrong()
        return await self._blobs.free_bytes()
