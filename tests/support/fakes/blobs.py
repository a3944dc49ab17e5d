"""Blobs in memory."""

from collections import defaultdict
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from datetime import datetime
from hashlib import sha256
from io import BytesIO
from pathlib import Path
from typing import BinaryIO

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import MissingBlobError
from photo_pipeline.storage.blobs import CHUNK_BYTES, ORIGINALS, RENDITIONS, Fetched, Written
from support.fakes.faults import FaultInjector


class FakeUpload:
    """An upload in memory."""

    def __init__(self, blobs: FakeBlobs) -> None:
        self._blobs = blobs
        self._data = bytearray()

    async def write(self, chunk: bytes) -> None:
        self._data += chunk

    async def written(self) -> Written:
        return Written(size=len(self._data), sha256=sha256(self._data).hexdigest())

    async def commit(self, key: str) -> None:
        await self._blobs.write(key, bytes(self._data))

    async def examine[T](self, inspect: Callable[[BinaryIO], T]) -> T:
        return inspect(BytesIO(bytes(self._data)))


class FakeBlobs:
    """Blobs in memory."""

    def __init__(self, injector: FaultInjector | None = None) -> None:
        self.data: dict[str, bytes] = {}
        self.written_at: dict[str, datetime] = {}
        self.room = 2**40
        self.uploads_in_progress = 0
        self._injector = injector or FaultInjector()

    @property
    def pictures(self) -> dict[str, bytes]:
        """All blobs except upload records."""
        return {key: data for key, data in self.data.items() if not key.endswith("/upload.json")}

    def of_photos(self) -> set[str]:
        """Return all keys except those of recovery records."""
        return {key for key in self.data if not key.startswith("takedowns/")}

    @asynccontextmanager
    async def upload(self) -> AsyncIterator[FakeUpload]:
        self.uploads_in_progress += 1
        try:
            yield FakeUpload(self)
        finally:
            self.uploads_in_progress -= 1

    async def read(self, key: str) -> bytes:
        with self._injector.effect(f"read {Path(key).name}"):
            if key not in self.data:
                raise MissingBlobError(f"{key} is missing")
            return self.data[key]

    async def open(self, key: str) -> BinaryIO:
        return BytesIO(await self.read(key))

    async def stream(
        self, key: str, start: int = 0, stop: int | None = None
    ) -> AsyncGenerator[bytes]:
        data = (await self.read(key))[start:stop]
        for begin in range(0, len(data), CHUNK_BYTES):
            yield data[begin : begin + CHUNK_BYTES]

    async def fetch(self, key: str, start: int = 0, stop: int | None = None) -> Fetched:
        whole = await self.read(key)
        data = whole[start:stop]
        for begin in range(0, len(data) or 1, CHUNK_BYTES):
            yield data[begin : begin + CHUNK_BYTES], len(whole)

    async def write(self, key: str, data: bytes) -> None:
        with self._injector.effect(f"write {Path(key).name}"):
            self.data[key] = data
            self.written_at[key] = utc_now()

    async def write_all(self, blobs: Mapping[str, bytes]) -> None:
        for key, data in blobs.items():
            await self.write(key, data)

    async def size(self, key: str) -> int | None:
        return len(self.data[key]) if key in self.data else None

    async def names(self, folder: str) -> list[str]:
        return [Path(key).name for key in self.data if key.startswith(f"{folder}/")]

    async def keys_under(self, prefix: str) -> list[str]:
        keys = (key for key in self.data if key.startswith(f"{prefix}/"))
        return sorted(keys, key=self.written_at.__getitem__)

    async def bytes_under(self, prefix: str) -> dict[str, int]:
        return {key: len(self.data[key]) for key in await self.keys_under(prefix)}

    async def aged(
        self, shard: str, before: datetime, after: str = ""
    ) -> AsyncGenerator[tuple[str, list[str]]]:
        found: defaultdict[str, list[str]] = defaultdict(list)
        for key in self.data:
            kind, its_shard, photo_id, *_ = (*key.split("/"), "")
            if (
                kind in (ORIGINALS, RENDITIONS)
                and its_shard == shard
                and self.written_at[key] < before
            ):
                found[photo_id].append(key)
        for photo_id, keys in sorted(found.items()):
            if photo_id > after:
                yield photo_id, keys

    async def drop_stale(self, before: datetime) -> int:
        return 0  # there are no temporary files

    async def rewrite(self, key: str, data: bytes) -> None:
        await self.write(key, data)

    async def delete(self, key: str) -> None:
        with self._injector.effect(f"delete {Path(key).name}"):
            self.data.pop(key, None)

    async def delete_under(self, prefix: str) -> None:
        with self._injector.effect(f"delete {prefix.split('/', maxsplit=1)[0]}"):
            for key in [key for key in self.data if key.startswith(f"{prefix}/")]:
                del self.data[key]

    async def why_deleted_remain(self) -> str | None:
        return None

    async def check(self) -> None:
        return None

    async def free_bytes(self) -> int:
        return self.room - sum(map(len, self.data.values()))
