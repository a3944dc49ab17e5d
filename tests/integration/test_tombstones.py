"""Texts that earlier releases have left in tombstones."""

import asyncio

from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.tombstones import clear_texts
from support.pipeline import make_photo


async def test_only_deleted_photos_lose_their_texts(database: Database) -> None:
    photos, texts = MongoPhotos(database), {"caption": "Ada"}
    stored = [
        make_photo(status=PhotoStatus.DELETED, texts=texts),
        make_photo(status=PhotoStatus.DELETED),
        make_photo(texts=texts),
        make_photo(status=PhotoStatus.DELETED, title="Zarah", embedded={"title": "Zarah"}),
    ]
    for photo in stored:
        await photos.insert(photo)
    assert await clear_texts(database, asyncio.Event()) == 2
    assert [(await photos.get(photo.id)).texts for photo in stored] == [{}, {}, texts, {}]
    assert "zarah" not in str(await database["photos"].find_one({"_id": stored[-1].id})).lower()
