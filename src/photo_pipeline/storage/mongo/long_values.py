"""Store the long parameters of presets once, by their hash, outside of status documents."""

from collections.abc import Iterable
from typing import Final

from cachetools import FIFOCache

from photo_pipeline.domain.presets.long_values import attach, detach
from photo_pipeline.storage.mongo.client import Database, Document, insert, mongo_errors

HASHES: Final = "long_values"
"""The field of a stored preset that lists its hashes. A preset without it has the values inline."""
MAX_CACHED: Final = 32  # enough for the logos of a few presets; a logo has at most 1.4 MB


class LongValues:
    """The collection ``preset_values``."""

    def __init__(self, database: Database) -> None:
        self._collection = database["preset_values"]
        self._cache = FIFOCache[str, str](MAX_CACHED)

    async def detach(self, preset: Document) -> Document:
        """Store the long values of *preset*, and return it with their hashes instead."""
        values: dict[str, str] = {}  # by hash; ``detach`` fills it below
        stages = detach(preset["stages"], values)
        if not values:
            return preset
        uncached_hashes = values.keys() - self._cache.keys()
        if uncached_hashes:
            with mongo_errors():
                by_hash = {"_id": {"$in": list(uncached_hashes)}}
                stored_hashes = await self._collection.distinct("_id", by_hash)
            for digest in uncached_hashes.difference(stored_hashes):
                await insert(self._collection, {"_id": digest, "value": values[digest]})
        self._cache.update(values)
        return {**preset, "stages": stages, HASHES: list(values)}

    async def attach(self, documents: Iterable[Document]) -> None:
        """Put the long values back into the presets of *documents*."""
        all_presets = (preset for document in documents for preset in _presets_of(document))
        presets = [preset for preset in all_presets if preset.get(HASHES)]
        hashes = {digest for preset in presets for digest in preset[HASHES]}
        if not hashes:
            return
        values = {digest: self._cache[digest] for digest in hashes & self._cache.keys()}
        if uncached_hashes := list(hashes - values.keys()):
            with mongo_errors():
                by_hash = {"_id": {"$in": uncached_hashes}}
                records = await self._collection.find(by_hash).to_list(None)
            values |= {record["_id"]: record["value"] for record in records}
        self._cache.update(values)
        for preset in presets:
            preset["stages"] = attach(preset["stages"], values)


def _presets_of(document: Document) -> tuple[Document, Document]:
    """Return the preset of *document*, and the one that a photo may have got in the trash."""
    saved_fields = (document.get("trash") or {}).get("fields", {})
    return document.get("preset", {}), saved_fields.get("preset", {})
