"""Remove the texts and vectors that earlier releases have left in tombstones (deleted photos)."""

from collections.abc import Sequence
from typing import Final

from photo_pipeline.domain.rules.changes import NO_TEXTS
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.migrations.scan import Migration
from photo_pipeline.storage.mongo.client import Database, Document, mongo_errors
from photo_pipeline.storage.mongo.migration_guard import OldDocuments
from photo_pipeline.storage.mongo.photo_changes import changed_keys
from photo_pipeline.storage.mongo.photos import MongoPhotos

_CLEARED: Final = {**NO_TEXTS, **changed_keys(NO_TEXTS)}  # empties the texts and their search keys


async def _clean(database: Database, tombstones: Sequence[Document]) -> int:
    """Return how many texts and vectors were found."""
    with_texts = [each["_id"] for each in tombstones if any(map(each.get, NO_TEXTS))]
    with mongo_errors():
        await database["photos"].update_many({"_id": {"$in": with_texts}}, {"$set": _CLEARED})
    deleted = [each["_id"] for each in tombstones]
    return len(with_texts) + await remove_vectors(deleted, MongoPhotos(database))


async def remove_vectors(deleted: Sequence[str], photos: MongoPhotos) -> int:
    """Remove the vectors of the *deleted* photos; return how many had one."""
    with_vector = await photos.vectors.recipes(deleted)  # omits photos without a vector
    if with_vector:
        runs = await photos.runs(list(with_vector))
        for photo_id, (run, _) in runs.items():
            await photos.vectors.remove(photo_id, run)
    return len(with_vector)


MIGRATION: Final = Migration(
    old=OldDocuments(name="tombstones", query={"status": PhotoStatus.DELETED, "trash": None}),
    fields=list(NO_TEXTS),
    migrate=_clean,
)
