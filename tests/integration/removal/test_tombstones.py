"""Change tombstones, and clear the texts that earlier releases have left in them."""

import asyncio

from photo_pipeline.domain.photo import Report
from photo_pipeline.domain.rules.removal.trash import new_trash
from photo_pipeline.domain.values.actor import NOBODY
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.migrations.tombstones import MIGRATION
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.operations.reporting import add_report
from photo_pipeline.storage.photos import mark_deleted
from support.pipeline import make_photo
from support.vectors import vector


async def _round(database: Database) -> int:
    return await MIGRATION.run(database, MIGRATION.migrate, asyncio.Event())


async def test_vectors_are_removed_in_one_pass(database: Database) -> None:
    photos = MongoPhotos(database)
    deleted = [make_photo(status=PhotoStatus.DELETED) for _ in "12345"]
    for photo in deleted:
        await photos.insert(photo)
        await photos.vectors.put(photo.id, photo.run, vector(), recipe=None)
    assert await _round(database) == 5
    await photos.vectors.put(deleted[0].id, deleted[0].run, vector(), recipe=None)
    assert await _round(database) == 0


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


async def test_change_in_the_trash_does_not_save_the_owners_right_to_restore(
    photos: MongoPhotos,
) -> None:
    photo = make_photo(owner="ada")
    await photos.insert(photo)
    tombstone = (await mark_deleted(photos, photo.id, new_trash(60, by_owner=True))).photo
    await add_report(photos, photo.id, Report(), reason=None, actor=NOBODY)

    await photos.retention.withdraw_from_owner(tombstone)

    assert not (await photos.get(photo.id)).trash.by_owner
