"""An owner's counters become right again after crashes, restores and earlier releases."""

import asyncio
from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.owners import Usage, usage_changes
from photo_pipeline.errors import BlobUnavailableError, QuotaExceededError, StoreUnavailableError
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.owners import usage as owner_usage
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.pipeline import make_photo

ONE = Usage(1, make_photo().bytes)
PAST = timedelta(seconds=-1)


@pytest.fixture
async def owners(database: Database) -> MongoOwners:
    store = MongoOwners(database)
    await store.put("ada", {"max_photos": 1})
    return store


async def upload(
    database: Database, photo: Photo, *, inserts: bool = True, error: BaseException | None = None
) -> None:
    changes = usage_changes(photo.bytes, None, photo.owner)
    async with MongoOwners(database).reserve(photo.id, changes) as reservation:
        inserted = inserts and await MongoPhotos(database).insert(photo)
        if error:
            raise error
        reservation.applied = inserted


@pytest.mark.parametrize("inserts", [False, True])
@pytest.mark.parametrize("error", [asyncio.CancelledError, StoreUnavailableError])
async def test_crash_keeps_its_share_until_a_recount(
    database: Database,
    owners: MongoOwners,
    monkeypatch: pytest.MonkeyPatch,
    inserts: bool,
    error: type[BaseException],
) -> None:
    with pytest.raises(error):
        await upload(database, make_photo(owner="ada"), inserts=inserts, error=error())
    assert await owners.busy("ada")
    with pytest.raises(QuotaExceededError):
        await upload(database, make_photo(owner="ada"))
    monkeypatch.setattr(owner_usage, "PENDING_LIFETIME", PAST)
    assert not await owners.busy("ada")
    assert [each.usage for each in await owners.page(None, 9)] == [ONE if inserts else Usage()]


async def test_retry_after_a_crash_takes_over_the_share(
    database: Database, owners: MongoOwners
) -> None:
    photo = make_photo(owner="ada")
    with pytest.raises(asyncio.CancelledError):
        await upload(database, photo, inserts=False, error=asyncio.CancelledError())
    await upload(database, photo)
    assert ((await owners.get("ada")).usage, await owners.busy("ada")) == (ONE, False)


async def test_failed_upload_frees_its_share_at_once(
    database: Database, owners: MongoOwners
) -> None:
    with pytest.raises(BlobUnavailableError):
        await upload(database, make_photo(owner="ada"), inserts=False, error=BlobUnavailableError())
    await upload(database, make_photo(owner="ada"))
    assert (await owners.get("ada")).usage == ONE


async def test_uncounted_deletion_is_found_before_a_refusal(
    database: Database, owners: MongoOwners, monkeypatch: pytest.MonkeyPatch
) -> None:
    await upload(database, make_photo(owner="ada"))
    await database["photos"].update_many({}, {"$set": {"status": "deleted"}})
    monkeypatch.setattr(owner_usage, "RECOUNT_INTERVAL", PAST)
    await upload(database, make_photo(owner="ada"))
    assert (await owners.get("ada")).usage == ONE


async def test_restored_photos_count_after_invalidation(
    database: Database, owners: MongoOwners
) -> None:
    await MongoPhotos(database).insert(make_photo(owner="ada"))
    await owner_usage.OwnerUsage(database).invalidate()
    with pytest.raises(QuotaExceededError):
        await owners.check_quota("ada", 1)
