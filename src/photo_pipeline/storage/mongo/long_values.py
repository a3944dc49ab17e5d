"""Store the long parameters of presets once, by their hash, outside of status documents."""

from collections.abc import Iterable
from typing import Final

from cachetools import FIFOCache

from photo_pipeline.domain.presets.long_values import attach, detach
from photo_pipeline.storage.mongo.client import Database, Document, insert, mongo_errors

HASHES: Final = "long_values"
"""The field of a stored preset that lists its hashes. Release 0.1.0 stored the values inline."""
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
        new = values.keys() - self._cache.keys()
        if new:
            with mongo_errors():
                stored = await self._collection.distinct("_id", {"_id": {"$in": list(new)}})
            for digest in new.difference(stored):
                await insert(self._collection, {"_id": digest, "value": values[digest]})
        self._cache.update(values)
        return {**preset, "stages": stages, HASHES: list(values)}

    async def attach(self, documents: Iterable[Document]) -> None:
        """Put the long values back into the presets of *documents*."""
        all_presets = (document.get("preset", {}) for document in documents)
        presets = [preset for preset in all_presets if preset.get(HASHES)]
        wanted = {digest for preset in presets for digest in preset[HASHES]}
        if not wanted:
            return
        values = {digest: self._cache[digest] for digest in wanted & self._cache.keys()}
        if missing := list(wanted - values.keys()):
            with mongo_errors():
                found = await self._collection.find({"_id": {"$in": missing}}).to_list(None)
            values |= {document["_id"]: document["value"] for document in found}
        self._cache.update(values)
        for preset in presets:
            preset["stages"] = attach(preset["stages"], values)
