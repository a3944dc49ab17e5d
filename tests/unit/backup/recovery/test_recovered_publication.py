"""No photo leads the feed because the database has lost its time of publication."""

from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from photo_pipeline.domain.photo import Photo, created_at
from photo_pipeline.domain.rules.removal.recovery_records import RecoveryRecordDetails
from photo_pipeline.storage import inventory
from photo_pipeline.storage.blobs import RECOVERY_RECORDS
from photo_pipeline.storage.mongo.recovery_records import MongoRecoverySources
from photo_pipeline.storage.operations.recovery_records import write_recovery_records_of
from support.feed_site import FeedSite, feed_site
from support.recovery import record_recovery, recreate_documents
from support.restricted_site import picture

pytestmark = pytest.mark.mongodb


@pytest.fixture
async def site(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[FeedSite]:
    monkeypatch.setattr(inventory, "MIN_AGE", -timedelta(minutes=1))
    async with feed_site(monkeypatch) as site:
        world = site.world
        world.photos.on_takedown(lambda photo: write_recovery_records_of(photo, world.blobs))
        yield site


async def recovered(site: FeedSite, photo_id: str, backup: dict[str, Any]) -> Photo:
    """Restore a *backup* of the status documents, recover, and finish the runs."""
    photos = site.world.photos
    await photos.remove(photo_id)
    if backup:
        await photos.database["photos"].insert_one(backup[photo_id])
    sources = MongoRecoverySources(photos.database)
    recovery = replace(record_recovery(site.site.services), sources=sources)
    await sources.note_recovery()
    await recovery.repeat(await recovery.missing.of_photo(photo_id) if backup else [])
    await recreate_documents(recovery, from_backup=True)
    site.world._send(await photos.get(photo_id))
    await site.settle()
    return await photos.get(photo_id)


@pytest.mark.parametrize("in_backup", [True, False])
@pytest.mark.parametrize("switches", [[False], [False, True], [False, True, False]], ids=str)
async def test_draft_gets_its_recorded_time(
    site: FeedSite, switches: list[bool], in_backup: bool
) -> None:
    photo_id = await site.upload(private="true")
    backup = site.world.photos._documents if in_backup else {}
    for private in switches:
        await site.send("PATCH", "/photos/{}", photo_id, private=private)
    lost = await site.world.photos.get(photo_id)

    photo = await recovered(site, photo_id, backup)

    assert lost.published_at
    assert (photo.public, photo.published_at) == (lost.public, lost.published_at)


@pytest.mark.parametrize("in_backup", [True, False])
async def test_record_without_that_time_gives_its_own(site: FeedSite, in_backup: bool) -> None:
    photo_id = await site.upload(private="true")
    backup = site.world.photos._documents if in_backup else {}
    await site.send("PATCH", "/photos/{}", photo_id, private=False)
    lost = await site.world.photos.get(photo_id)
    files = site.world.blobs.data
    for key in [key for key in files if key.startswith(RECOVERY_RECORDS)]:
        details = RecoveryRecordDetails.model_validate_json(files[key])
        files[key] = details.model_dump_json(exclude={"published_at"}).encode()

    assert (await recovered(site, photo_id, backup)).published_at == lost.taken_down_at


async def test_upload_after_the_backup_gets_the_time_of_its_upload(site: FeedSite) -> None:
    photo_id = await site.upload()
    photo = await recovered(site, photo_id, {})
    assert (photo.public, photo.published_at) == (True, created_at(photo_id))


async def test_photo_that_waits_in_the_backup_gets_the_time_of_its_upload(site: FeedSite) -> None:
    _, accepted = await site.key.upload(picture("ordinary"))
    backup = site.world.photos._documents
    await site.settle()
    photo = await recovered(site, accepted["id"], backup)
    assert (photo.public, photo.published_at) == (True, photo.created_at)


async def test_lost_draft_stays_without_a_time(site: FeedSite) -> None:
    photo = await recovered(site, await site.upload(private="true"), {})
    assert (photo.private, photo.published_at) == (True, None)
