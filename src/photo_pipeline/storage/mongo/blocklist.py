"""Store the blocklist in MongoDB."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Final

from pymongo import ASCENDING, DESCENDING, IndexModel, ReplaceOne

from photo_pipeline.domain.moderation import blocklist_label_of
from photo_pipeline.domain.photo import DETECT, Photo
from photo_pipeline.domain.removal.blocklist import BlocklistEntry, Likeness, approved, likenesses
from photo_pipeline.storage.mongo import client
from photo_pipeline.storage.mongo.client import Database, Document

_BATCH: Final = 1000
"""Batches are small, because decoding blocks the event loop and writes have a time limit."""

_HASHES: Final = {"_id": False, "hash": True, "sha256": True}
"""A projection that the index _BY_KEY covers, so MongoDB reads no documents. With a million entries
and a small cache, this makes a lookup four times as fast."""
_BY_KEY: Final = IndexModel([("keys", ASCENDING), ("hash", ASCENDING), ("sha256", ASCENDING)])
_UNEDITED_KEYS: Final = "unedited_keys"  # like ``keys``, for the original of an edited photo


class MongoBlocklist:
    """The blocklist. ``keys`` holds parts of an entry's hashes, and ``place`` is its sort key."""

    def __init__(self, database: Database) -> None:
        self._collection = database["known_pictures"]

    async def ensure_indexes(self) -> None:
        by_label = IndexModel([("label", ASCENDING), ("place", DESCENDING)])
        indexes = [_BY_KEY, IndexModel(_UNEDITED_KEYS, sparse=True), IndexModel("place"), by_label]
        await client.create_indexes(self._collection, indexes)

    async def label_of(self, likeness: Likeness, ignore: str | None = None) -> str | None:
        """Return the label of the most similar entry except the id *ignore*, or None."""
        best: tuple[int, Document] | None = None  # the smallest distance, and its hashes
        similar: Document = {"keys": {"$in": list(likeness.similar_keys)}}
        if ignore is not None:
            similar["_id"] = {"$ne": ignore}
        with client.mongo_errors():
            candidates = self._collection.find(similar, _HASHES).batch_size(_BATCH)
            async for other in candidates:
                distance = likeness.distance(Likeness(other["sha256"], other["hash"]))
                if distance is not None and (best is None or distance < best[0]):
                    best = distance, other
            if best is None:
                return await self._label_of_unedited(likeness, ignore)
            _, best_hashes = best
            found = await self._collection.find_one({**similar, **best_hashes}, {"label": True})
        # If the entry was removed in the meantime, search again: another entry may match too.
        return found["label"] if found else await self.label_of(likeness, ignore)

    async def _label_of_unedited(self, likeness: Likeness, ignore: str | None) -> str | None:
        similar = {_UNEDITED_KEYS: {"$in": list(likeness.similar_keys)}, "_id": {"$ne": ignore}}
        async for entry in self._collection.find(similar, ["label", "unedited_hash"]):
            if likeness.distance(Likeness(None, entry["unedited_hash"])) is not None:
                return str(entry["label"])
        return None

    async def put(self, pictures: Sequence[BlocklistEntry]) -> int:
        """Store *pictures*, replacing entries with the same ids; return how many are new."""
        added = 0
        for start in range(0, len(pictures), _BATCH):
            writes = [
                ReplaceOne({"_id": each.id}, _document(each), upsert=True)
                for each in pictures[start : start + _BATCH]
            ]
            with client.mongo_errors():
                result = await self._collection.bulk_write(writes, ordered=False)
            added += result.upserted_count
        return added

    async def remove(self, picture_id: str) -> bool:
        """Remove an entry; return whether it existed."""
        with client.mongo_errors():
            result = await self._collection.delete_one({"_id": picture_id})
        return result.deleted_count == 1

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


def _document(picture: BlocklistEntry) -> Document:
    document = picture.model_dump(mode="python", by_alias=True)
    if picture.unedited_hash:
        document[_UNEDITED_KEYS] = list(Likeness(None, picture.unedited_hash).keys)
    return {**document, "keys": list(picture.likeness.keys)}


async def find_label(
    photo: Photo, label_of: Callable[[Likeness], Awaitable[str | None]]
) -> str | None:
    """Return the label of a blocklist entry that matches any hash of *photo*, or None."""
    for likeness in likenesses(photo):
        if (label := await label_of(likeness)) is not None:
            return label
    return None


async def label_to_hold(photo: Photo, blocklist: MongoBlocklist) -> str | None:
    """Return the label of the blocklist entry for which *photo* must be held, or None."""
    if approved(photo):
        return None
    if (label := await find_label(photo, blocklist.label_of)) is not None:
        return label
    # Reprocessing without detection removes the photo's perceptual hash, so it cannot match again.
    # Such a photo stays held as long as the blocklist has any entry with its earlier label.
    label = blocklist_label_of(photo.moderation)
    was_detected = any(entry.stage == DETECT for entry in photo.timeline)
    lost_hash = was_detected and not any(likeness.hash for likeness in likenesses(photo))
    stays_held = label and lost_hash and await blocklist.page(before=None, limit=1, label=label)
    return label if stays_held else None
