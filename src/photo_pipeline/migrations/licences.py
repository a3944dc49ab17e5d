"""Give each stored photo one licence, and decide which of its ``details`` visitors may get.

Up to 1.0.0, ``details`` kept the file's licence beside the usage terms that a client had sent, and
no gate checked these texts.
"""

from collections.abc import Sequence
from copy import replace
from typing import Any, Final

from photo_pipeline.domain.photo import Photo, TimelineEntry
from photo_pipeline.domain.rules.changes import Change, after_edit
from photo_pipeline.domain.rules.published_texts import PUBLISHED_DETAILS, flagged_names
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.status import EventType, PhotoStatus
from photo_pipeline.domain.values.texts.fields import TextLayers
from photo_pipeline.domain.values.texts.licence import LICENCE, WEB_STATEMENT
from photo_pipeline.migrations.scan import Migration
from photo_pipeline.storage.mongo.client import Database, Document, find_all, mongo_errors
from photo_pipeline.storage.mongo.migration_guard import WITH_UNCHECKED_TEXTS
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import update_even_in_trash

_WITHOUT_DETAILS: Final[Document] = {
    "status": {"$ne": PhotoStatus.DELETED},
    "details": None,
    "texts": {"$in": [None, {}]},
}


async def _migrate(database: Database, documents: Sequence[Document]) -> int:
    photo_ids = [document["_id"] for document in documents]
    unexamined = {"_id": {"$in": photo_ids}, **WITH_UNCHECKED_TEXTS.query}
    with mongo_errors():  # one update is enough for most photos
        await database["photos"].update_many(
            unexamined | _WITHOUT_DETAILS, {"$set": {"unchecked_texts": []}}
        )
    photos = MongoPhotos(database)
    others = await find_all(database["photos"], unexamined, ["_id"])
    for document in others:
        await update_even_in_trash(photos, document["_id"], _examine)
    return len(others)


async def _examine(photo: Photo) -> list[Change]:
    if photo.unchecked_texts is not None or photo.status is PhotoStatus.DELETED:
        return []
    layers = _with_urls_in_sidecar(photo.layers)
    sets: dict[str, Any] = {"details": layers.shown["details"]}
    if layers != photo.layers:
        sets |= layers.stored
    if _has_approved_texts(photo):
        sets["unchecked_texts"] = ()
    else:
        sets["unchecked_texts"] = flagged_names(after_edit(photo, sets), PUBLISHED_DETAILS)
    change = Change(
        photo_status=photo.status,
        sets=sets,
        expects={"revision": photo.revision},
        silent=True,
        entry=TimelineEntry(at=photo.updated_at, type=EventType.PHOTO_EDITED),
    )
    return [change]


def _with_urls_in_sidecar(layers: TextLayers) -> TextLayers:
    """Take the URLs out of a mixed layer, so that sent usage terms replace them.

    No form had these fields, so they came from a sidecar.
    """
    if not layers.mixed:
        return layers
    urls = {name: text for name, text in layers.upload.items() if name in (LICENCE, WEB_STATEMENT)}
    upload = {name: text for name, text in layers.upload.items() if name not in urls}
    return replace(layers, upload=upload, sidecar={**layers.sidecar, **urls})


def _has_approved_texts(photo: Photo) -> bool:
    """Return whether a moderator has approved the photo, and nobody has edited it since."""
    if photo.moderation is None or photo.moderation.verdict is not Verdict.APPROVED:
        return False
    relevant = (EventType.PHOTO_APPROVED, EventType.PHOTO_EDITED)
    types = [entry.type for entry in photo.timeline if entry.type in relevant]
    return types[-1:] == [EventType.PHOTO_APPROVED]


MIGRATION: Final = Migration(old=WITH_UNCHECKED_TEXTS, fields=["_id"], migrate=_migrate)
