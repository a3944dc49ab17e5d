"""The stored photos that have been public get their upload time, and no others."""

import asyncio
import json
from pathlib import Path

import pytest
from bson import json_util

from photo_pipeline.migrations.publication_times import MIGRATION
from photo_pipeline.storage.mongo.photos import MongoPhotos
from released.archives import stored_by
from released.releases import RELEASES
from support.pipeline import make_photo
from support.servers.shared_database import empty_database

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

NEVER_PUBLIC = {
    *("failed", "refused", "waiting", "own_text_queued"),
    *("held", "flagged", "phone_number", "with_thresholds"),
    *("draft", "pick", "outtake", "taken_from_guests", "signed", "for_sale"),
}
GONE = {"deleted", "erased", "emptied"}  # their time no longer matters


@pytest.mark.parametrize("release", RELEASES[::-1], ids=lambda release: release.name)
async def test_released_photos(release: Path) -> None:
    folder = stored_by(release)
    documents = json_util.loads((folder / "documents.json").read_text())["photos"]
    named = json.loads((folder / "answers.json").read_text())["photos"]
    database = empty_database()
    await database["photos"].insert_many([*documents, {"_id": "unreadable"}])

    await MIGRATION.run(database, MIGRATION.migrate, asyncio.Event())

    photos = MongoPhotos(database)
    for name in named.keys() - GONE:
        photo = await photos.get(named[name]["id"])
        assert photo.published_at == (None if name in NEVER_PUBLIC else photo.created_at), name
    assert await database["photos"].distinct("_id", MIGRATION.old.query) == ["unreadable"]


async def test_new_photo_is_left_alone() -> None:
    database = empty_database()
    await MongoPhotos(database).insert(make_photo())
    assert await database["photos"].count_documents(MIGRATION.old.query) == 0
