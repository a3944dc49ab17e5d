"""A replaced logo is kept as long as a photo shows it."""

from base64 import b64encode

import pytest

from photo_pipeline.domain.photo import StageSlot, utc_now
from photo_pipeline.domain.rules.removal.trash import new_trash, photo_trashed
from photo_pipeline.domain.values.pictures.personal_watermark import logo_digest
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.pipeline import make_photo

LOGOS = (b"first", b"second", b"third")


def digest(logo: bytes) -> str:
    return logo_digest(b64encode(logo).decode())


async def replace_logos(database: Database) -> None:
    for logo in LOGOS:
        await MongoOwners(database).put("ada", {"logo": logo})


async def kept(database: Database, owner: str = "ada") -> list[bytes]:
    owners = MongoOwners(database)
    return [logo for logo in LOGOS if await owners.drawn_logo(owner, digest(logo))]


@pytest.mark.parametrize("is_trashed", [False, True])
async def test_only_logos_that_a_photo_shows_are_kept(database: Database, is_trashed: bool) -> None:
    photo = make_photo(owner="ada")
    slot = StageSlot(facts={"owner_logo": digest(b"first")})
    stages = {**photo.stages, "watermark": slot}
    photo = photo.model_copy(update={"status": PhotoStatus.DONE, "stages": stages})
    await MongoPhotos(database).insert(photo)
    if is_trashed:
        deletion = photo_trashed(photo, new_trash(60), at=utc_now())
        assert await MongoPhotos(database).apply(photo.id, photo.run, deletion)
    await replace_logos(database)
    assert await kept(database) == [b"first", b"third"]
    assert await kept(database, "eve") == []


async def test_logos_are_kept_while_a_run_may_draw_them(database: Database) -> None:
    await MongoPhotos(database).insert(make_photo(owner="ada"))
    await replace_logos(database)
    assert await kept(database) == list(LOGOS)


async def test_finished_replacement_keeps_no_unused_logo(database: Database) -> None:
    await MongoPhotos(database).insert(make_photo(owner="ada"))
    finished = {"status": "done", "replacement": {"status": "done", "at": utc_now()}}
    await database["photos"].update_one({}, {"$set": finished})
    await replace_logos(database)
    assert await kept(database) == [b"third"]


async def test_erasure_removes_former_logos(database: Database) -> None:
    await MongoPhotos(database).insert(make_photo(owner="ada"))
    await replace_logos(database)
    await MongoErasures(database).erase_owner("ada", job_id=1)
    assert await database["former_logos"].count_documents({}) == 0
