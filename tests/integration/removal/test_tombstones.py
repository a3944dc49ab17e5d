"""Texts that earlier releases have left in tombstones."""

import asyncio

import pytest

from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.migrations import tombstones
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.takedowns import MongoTombstones
from support.pipeline import make_photo
from support.vectors import vector


async def _round(database: Database) -> int:
    stores = MongoTombstones(database), MongoPhotos(database), MongoBookmark(database, "tombstones")
    return await tombstones.clean_tombstones(*stores, asyncio.Event())


async def test_rounds_resume_and_begin_again(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tombstones, "PAGE_SIZE", 2)
    monkeypatch.setattr(tombstones, "PAGES_PER_ROUND", 2)
    photos, deleted = (
        MongoPhotos(database),
        [make_photo(status=PhotoStatus.DELETED) for _ in "12345"],
    )
    for photo in deleted:
        await photos.insert(photo)
        await photos.vectors.put(photo.id, photo.run, vector(), recipe=None)
    assert [await _round(database) for _ in range(2)] == [4, 1]
    await photos.vectors.put(deleted[0].id, deleted[0].run, vector(), recipe=None)
    assert await _round(database) == 1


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
    assert await _round(database) == 2
    assert [(await photos.get(photo.id)).texts for photo in stored] == [{}, {}, texts, {}]
    assert "zarah" not in str(await database["photos"].find_one({"_id": stored[-1].id})).lower()
