"""Notice that the site has moved: a restore has superseded this database.

Each restore begins a new generation of the site. The database, a file in the photo storage and the
snapshots name their generation. The roles stop while that file has a later one than the database.

A database without a generation of its own joins that of its storage. That is a database that never
got a generation, or a dump that was loaded without ``restore``.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final, Self, override
from uuid import uuid4

from photo_pipeline.errors import MissingBlobError
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.installation.state import MongoStorageRecords

FOLDER: Final = "generations"

_ID: Final = "generation"  # in the collection ``installation``
_NAME: Final = re.compile(r"(?P<number>\d+)-(?P<id>[0-9a-f]+)")
_TEXT: Final = "A database of an earlier generation must not use these photos.\nGeneration "


@dataclass(frozen=True, slots=True, order=True)
class Generation:
    """The *number* orders generations without clocks; the *id* separates rivals with one number."""

    number: int
    id: str

    @classmethod
    def parse(cls, text: str) -> Self | None:
        found = _NAME.fullmatch(text)
        return cls(int(found["number"]), found["id"]) if found else None

    @classmethod
    def after(cls, earlier: Iterable[Generation | None]) -> Self:
        """Return a new generation that supersedes all the *earlier* ones."""
        highest = max((each.number for each in earlier if each), default=0)
        return cls(highest + 1, uuid4().hex)

    def supersedes(self, other: Generation) -> bool:
        """Return whether this generation, read from a storage or a snapshot, replaces *other*.

        Of two rivals with the same number, the one that has reached the storage or the repository
        wins.
        """
        return self != other and self.number >= other.number

    @override
    def __str__(self) -> str:
        return f"{self.number}-{self.id}"


FIRST: Final = Generation(0, "0")  # of a site that was never restored; it needs no file


class Generations:
    """The generation in *database* and in *blobs*. Every method may raise a RetryableError."""

    def __init__(self, blobs: Blobs, database: client.Database) -> None:
        self._blobs = blobs
        self._database = database
        self._installation = database["installation"]
        self._records = MongoStorageRecords(database)
        # The storage's id and generation at the last comparison that has allowed its use.
        self._confirmed: tuple[str, Generation | None] | None = None

    async def is_superseded(self, *, may_join: bool = False) -> bool:
        """Return whether the storage belongs to a later generation than the database."""
        record = await self._records.find()
        if record is None:
            return False
        # Read the storage first, because ``begin`` writes the database first.
        in_storage = await self._read_file(record.id)
        own = await self._own(in_storage, may_join=may_join)
        if in_storage and in_storage.supersedes(own):
            return True
        self._confirmed = record.id, in_storage
        return False

    async def has_changed(self) -> bool:
        """Return whether the file has changed since ``is_superseded``; this needs no MongoDB."""
        if self._confirmed is None:
            return False
        storage_id, generation = self._confirmed
        return await self._read_file(storage_id) != generation

    async def current(self) -> Generation:
        """Return the generation that the database has, or would join."""
        return await self._own(await self.in_storage(), may_join=False)

    async def next(self, others: Iterable[Generation | None] = ()) -> Generation:
        """Return a generation after those of the database, the storage and the *others*."""
        return Generation.after([await self.current(), await self.in_storage(), *others])

    async def begin(self, generation: Generation) -> None:
        """Begin *generation*, without a moment in which the database's own roles would stop."""
        await self.write_to_database(generation)
        await self.write_to_storage(generation)

    async def in_storage(self) -> Generation | None:
        record = await self._records.find()
        return await self._read_file(record.id) if record else None

    async def write_to_storage(self, generation: Generation) -> None:
        if record := await self._records.find():
            await self._blobs.write(_key(record.id), f"{_TEXT}{generation}\n".encode())

    async def write_to_database(self, generation: Generation) -> None:
        fields = {"name": str(generation), "collection": await self._collection_id()}
        await client.upsert(self._installation, _ID, {"$set": fields})

    async def _own(self, in_storage: Generation | None, *, may_join: bool) -> Generation:
        found = await client.find_one(self._installation, {"_id": _ID}) or {}
        stored = Generation.parse(found.get("name", ""))
        collection_id = await self._collection_id()
        if stored and found["collection"] == collection_id:
            return stored
        joined = stored or FIRST
        if in_storage and in_storage.supersedes(joined):
            joined = in_storage
        if may_join:
            unchanged = {"_id": _ID, "name": found.get("name")}
            fields = {"name": str(joined), "collection": collection_id}
            await client.upsert_if(self._installation, unchanged, {"$set": fields})
        return joined

    async def _collection_id(self) -> str | None:
        """Return what distinguishes a database from its dump, which gets new collections."""
        return await client.collection_uuid(self._database, self._installation.name)

    async def _read_file(self, storage_id: str) -> Generation | None:
        try:
            text = await self._blobs.read(_key(storage_id))
        except MissingBlobError:
            return None
        _, _, name = text.decode(errors="replace").strip().rpartition(" ")
        return Generation.parse(name)


def _key(storage_id: str) -> str:
    """Return the key of the generation file.

    Installations may share a storage, so each has its own file.
    """
    return f"{FOLDER}/{storage_id}.txt"
