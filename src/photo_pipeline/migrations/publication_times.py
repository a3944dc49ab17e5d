"""Give the photos that have been public before 1.1 the time of their upload as ``published_at``."""

from collections.abc import Sequence
from typing import Final

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.publication import PUBLISHED_AT, may_have_been_public
from photo_pipeline.migrations.scan import Migration
from photo_pipeline.storage.mongo.client import Database, Document, mongo_errors
from photo_pipeline.storage.mongo.migration_guard import WITHOUT_PUBLICATION


async def _migrate(database: Database, documents: Sequence[Document]) -> int:
    published_ids: list[str] = []
    other_ids: list[str] = []
    for document in documents:
        was_public = may_have_been_public(Photo.model_validate(document))
        (published_ids if was_public else other_ids).append(document["_id"])
    await _set(database, published_ids, {PUBLISHED_AT: "$created_at"})
    await _set(database, other_ids, {"tracks_publication": True})
    return len(published_ids)


async def _set(database: Database, photo_ids: Sequence[str], fields: Document) -> None:
    """Skip a photo that a change has published meanwhile, and so has given its time."""
    matching = {"_id": {"$in": photo_ids}, **WITHOUT_PUBLICATION.query}
    with mongo_errors():
        await database["photos"].update_many(matching, [{"$set": fields}])


MIGRATION: Final = Migration(old=WITHOUT_PUBLICATION, fields=None, migrate=_migrate)
