"""A query for a prefix reads one range of an index, not all of it."""

from collections.abc import Awaitable

from photo_pipeline.domain.photo import Erasure
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from photo_pipeline.storage.mongo.owners.former_logos import FormerLogos
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import mark_deleted
from support.pipeline import make_photo

MANY = 200
FEW = 5


async def _keys_read(database: Database, collection: str, work: Awaitable[object]) -> int:
    """Return the most index keys that a query of *work* for a prefix reads."""
    await database.command("profile", 2)
    await work
    await database.command("profile", 0)
    plans = await database["system.profile"].find({"ns": f"{database.name}.{collection}"}).to_list()
    await database["system.profile"].drop()
    return max(plan["keysExamined"] for plan in plans if "'^" in str(plan["command"]))


async def test_an_owners_rare_label_reads_only_its_photos(database: Database) -> None:
    photos = MongoPhotos(database)
    await photos.ensure_indexes()
    labels = ["zebra", *["cat"] * MANY]
    photo = {"owner": "ada", "status": "done", "found_by": [{"keys": [""]}]}
    await database["photos"].insert_many(
        {"_id": str(number), **photo, "found": {"tags": [label]}}
        for number, label in enumerate(labels)
    )
    assert await photos.counts.by_tag("ze", owners=("ada",)) == {"zebra": 1}
    assert await _keys_read(database, "photos", photos.counts.by_tag("ze", owners=("ada",))) < FEW


async def test_an_erasure_reads_only_its_blocklist_entries(database: Database) -> None:
    photos = MongoPhotos(database)
    photo = make_photo()
    await photos.insert(photo)
    tombstone = (await mark_deleted(photos, photo.id)).photo
    await database["known_pictures"].insert_many({"_id": f"other-{n}"} for n in range(MANY))
    erasing = MongoErasures(database).erase_photo(tombstone, Erasure(job=1))
    assert await _keys_read(database, "known_pictures", erasing) < FEW


async def test_an_erasure_reads_only_its_owners_logos(database: Database) -> None:
    await database["former_logos"].insert_many({"_id": f"other-{n}"} for n in range(MANY))
    assert await _keys_read(database, "former_logos", FormerLogos(database).erase("ada")) < FEW
