"""Store the blocklist in MongoDB.

A lookup has two steps. Indexes on parts of the hashes ("keys") select a few candidate entries, and
``matching_label`` then compares the picture with each candidate. The *variants* of a picture are
its hashes as it is, mirrored, turned, and without its borders.
"""

from collections.abc import Mapping, Sequence
from itertools import batched
from typing import Final

from pymongo import ASCENDING, DESCENDING, IndexModel, ReplaceOne

from photo_pipeline.domain.rules.removal.blocklist import (
    BasicHashes,
    BlocklistEntry,
    HashedPicture,
    matching_label,
)
from photo_pipeline.domain.values.pictures.fingerprint import Fingerprint
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.client import Database, Document

_BATCH: Final = 1000
"""Batches are small, because decoding blocks the event loop and writes have a time limit."""

_HASHES: Final = {"_id": False, "hash": True, "sha256": True}
"""A projection that the index _BY_KEY covers, so MongoDB reads no documents. With a million entries
and a small cache, this makes a lookup four times as fast."""
_BY_KEY: Final = IndexModel([("keys", ASCENDING), ("hash", ASCENDING), ("sha256", ASCENDING)])
_UNEDITED_KEYS: Final = "unedited_keys"  # like ``keys``, for the original of an edited photo
_CROP_KEYS: Final = "crop_keys"  # the keys of an entry's picture fingerprints

MAX_CANDIDATES: Final = 20
"""The most candidates per index. Comparing the crops of one candidate takes about 0.3 ms."""


class MongoBlocklist:
    """The blocklist. ``keys`` has parts of an entry's hashes, and ``place`` is its sort key."""

    def __init__(self, database: Database) -> None:
        self._collection = database["known_pictures"]

    async def ensure_indexes(self) -> None:
        by_label = IndexModel([("label", ASCENDING), ("place", DESCENDING)])
        indexes = [
            _BY_KEY,
            IndexModel(_UNEDITED_KEYS, sparse=True),
            IndexModel("place"),
            by_label,
            IndexModel(_CROP_KEYS, sparse=True),
        ]
        await client.create_indexes(self._collection, indexes)

    async def label_of(
        self,
        basic_hashes: BasicHashes,
        ignore: str | None = None,
        fingerprint: Fingerprint | None = None,
    ) -> str | None:
        """Return the ``matching_label`` among all entries except the id *ignore*, or None."""
        picture = HashedPicture(basic_hashes, fingerprint)
        not_ignored: Document = {} if ignore is None else {"_id": {"$ne": ignore}}
        # A file alone takes one query, and a picture several. Most blocklists are empty, so ask
        # that first. The answer is never cached, because a new entry applies to the next photo.
        is_picture = bool(basic_hashes.hash or fingerprint)
        if is_picture and await client.find_one(self._collection, {}, ["_id"]) is None:
            return None
        variants = picture.variants
        with client.mongo_errors():
            candidates = await self._find_by_hash(variants, not_ignored)
            if is_picture:
                candidates += await self._find_by_unedited_hash(variants, not_ignored)
            if fingerprint and fingerprint.crops:
                candidates += await self._find_by_crops(fingerprint, not_ignored)
        return matching_label(picture, map(BlocklistEntry.model_validate, candidates))

    async def _find_by_hash(
        self, variants: Sequence[BasicHashes], among: Document
    ) -> list[Document]:
        """Rank the similar hashes from the index alone, then read only the nearest entries."""
        shares_a_key = {**among, "keys": _similar_keys(variants)}
        listed_hashes = [
            BasicHashes(each["sha256"], each["hash"])
            async for each in self._collection.find(shares_a_key, _HASHES).batch_size(_BATCH)
        ]
        nearest_hashes = [each._asdict() for each in _nearest(variants, listed_hashes)]
        return await self._read(shares_a_key, nearest_hashes)

    async def _find_by_unedited_hash(
        self, variants: Sequence[BasicHashes], among: Document
    ) -> list[Document]:
        shares_a_key = {**among, _UNEDITED_KEYS: _similar_keys(variants)}
        listed_hashes = [
            BasicHashes(None, each["unedited_hash"])
            async for each in self._collection.find(shares_a_key, ["unedited_hash"])
        ]
        nearest_hashes = [
            {"unedited_hash": each.hash} for each in _nearest(variants, listed_hashes)
        ]
        return await self._read(shares_a_key, nearest_hashes)

    async def _read(self, among: Document, hashes: Sequence[Document]) -> list[Document]:
        """Return the entries with these *hashes*, in their order, up to MAX_CANDIDATES."""
        entries: list[Document] = []
        for has_hash in hashes:
            room = MAX_CANDIDATES - len(entries)
            if room == 0:
                break
            entries += await client.find_all(self._collection, {**among, **has_hash}, limit=room)
        return entries

    async def _find_by_crops(self, fingerprint: Fingerprint, among: Document) -> list[Document]:
        """Return the entries that share the most keys with *fingerprint*."""
        keys = sorted(fingerprint.similar_keys)
        # $setIntersection would take twice as long, because it sorts `keys` for each entry again.
        is_shared = {"$setIsSubset": [["$$this"], keys]}
        shared_keys = {"$filter": {"input": f"${_CROP_KEYS}", "cond": is_shared}}
        pipeline: list[Document] = [
            {"$match": {**among, _CROP_KEYS: {"$in": keys}}},
            {"$set": {"shared": {"$size": shared_keys}}},
            {"$sort": {"shared": DESCENDING, "_id": ASCENDING}},
            {"$limit": MAX_CANDIDATES},
            {"$unset": _CROP_KEYS},
        ]
        return await self._collection.aggregate(pipeline).to_list(MAX_CANDIDATES)

    async def put(self, pictures: Sequence[BlocklistEntry]) -> int:
        """Store *pictures*, replacing entries with the same ids; return how many are new."""
        added = 0
        for batch in batched(pictures, _BATCH):
            writes = [ReplaceOne({"_id": each.id}, _document(each), upsert=True) for each in batch]
            with client.mongo_errors():
                result = await self._collection.bulk_write(writes, ordered=False)
            added += result.upserted_count
        return added

    async def remove(self, picture_id: str) -> bool:
        """Remove an entry; return whether it existed."""
        return await client.delete_one(self._collection, {"_id": picture_id})

    async def remove_labelled(self, label: str, limit: int) -> list[str]:
        """Remove at most *limit* entries with *label*; return their ids."""
        removed: list[str] = []
        while len(removed) < limit:
            batch_size = min(limit - len(removed), _BATCH)
            with client.mongo_errors():
                cursor = self._collection.find({"label": label}, {"_id": True}).limit(batch_size)
                ids = [each["_id"] for each in await cursor.to_list(batch_size)]
                await self._collection.delete_many({"_id": {"$in": ids}, "label": label})
            removed += ids
            if len(ids) < batch_size:
                break
        return removed

    async def entries(self, ids: Sequence[str]) -> Mapping[str, BlocklistEntry]:
        """Return the entries with these *ids* by id. Unknown ids are omitted."""
        found = await client.find_all(self._collection, {"_id": {"$in": list(ids)}})
        return {each["_id"]: BlocklistEntry.model_validate(each) for each in found}

    async def count(self) -> int:
        """Return the estimated number of entries."""
        with client.mongo_errors():
            return await self._collection.estimated_document_count()

    async def page(
        self, before: str | None, limit: int, label: str | None = None
    ) -> list[BlocklistEntry]:
        """Return at most *limit* entries, newest first, with sort keys below *before*.

        A *label* limits the result to entries with that label.
        """
        matching: Document = {} if before is None else {"place": {"$lt": before}}
        if label is not None:
            matching["label"] = label
        newest = [("place", DESCENDING)]
        found = await client.find_all(self._collection, matching, sort=newest, limit=limit)
        return [BlocklistEntry.model_validate(each) for each in found]


def _similar_keys(variants: Sequence[BasicHashes]) -> Document:
    return {"$in": [key for variant in variants for key in variant.similar_keys]}


def _nearest(variants: Sequence[BasicHashes], listed: Sequence[BasicHashes]) -> list[BasicHashes]:
    """Return the *listed* hashes that are similar to a variant, by variant and then by distance."""
    nearest: list[BasicHashes] = []
    for variant in variants:
        distances: dict[BasicHashes, int] = {}
        for listed_hash in listed:
            if (distance := variant.distance(listed_hash)) is not None:
                distances[listed_hash] = distance
        nearest += sorted(distances, key=distances.__getitem__)
    return list(dict.fromkeys(nearest))


def _document(picture: BlocklistEntry) -> Document:
    document = picture.model_dump(mode="python", by_alias=True)
    if picture.unedited_hash:
        document[_UNEDITED_KEYS] = list(BasicHashes(None, picture.unedited_hash).keys)
    if fingerprints := [each.fingerprint for each in picture.pictures if each.fingerprint]:
        document[_CROP_KEYS] = sorted({key for each in fingerprints for key in each.keys})
    return {**document, "keys": list(picture.basic_hashes.keys)}
