"""Skip work whose result is known, because the tests restart roles and recover very often."""

import gc
import ssl
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any
from unittest.mock import patch

from pymongo import IndexModel

from photo_pipeline.backup.recovery import files, missing_records, owners, records, skipping
from photo_pipeline.storage import inventory
from photo_pipeline.storage.blobs import SHARDS
from photo_pipeline.storage.mongo import client

SHARD_READERS = (inventory, missing_records, files, owners, skipping, records)


@dataclass(frozen=True)
class UsedShards:
    """The shards that have a folder in the storage. Listing the others takes most of a recovery."""

    storage: Path

    def __iter__(self) -> Iterator[str]:
        used = {folder.name for folder in self.storage.glob("*/??")}
        return (shard for shard in SHARDS if shard in used)


def _creating_indexes_once() -> Any:
    """Return a patch that skips the indexes that exist. No test drops a collection."""
    real = client.create_indexes
    created: set[str] = set()

    async def create_indexes(collection: client.Collection, indexes: Sequence[IndexModel]) -> None:
        key = repr((collection.full_name, [index.document for index in indexes]))
        if key not in created:
            await real(collection, indexes)
            created.add(key)

    return patch.object(client, "create_indexes", create_indexes)


@contextmanager
def taking_shortcuts(storage: Path) -> Iterator[None]:
    with ExitStack() as stack:
        for module in SHARD_READERS:
            stack.enter_context(patch.object(module, "SHARDS", UsedShards(storage)))
        stack.enter_context(_creating_indexes_once())
        # ``notify`` reads the system's certificates at each start, but no receiver here has TLS.
        context = cache(ssl.create_default_context)
        stack.enter_context(patch.object(ssl, "create_default_context", context))
        yield


@contextmanager
def frozen_objects() -> Iterator[None]:
    """Keep the garbage collector from walking through all modules again and again."""
    gc.freeze()
    try:
        yield
    finally:
        gc.unfreeze()
