"""One suite over the fake and the real store of upload addresses."""

from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.storage.interfaces import FOLLOWED, UploadUrl, UploadUrls
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.upload_urls import MongoUploadUrls
from support.fakes.stores import FakeUploadUrls


@pytest.fixture(params=["fake", "mongo"])
async def store(request: pytest.FixtureRequest, database: Database) -> UploadUrls:
    return FakeUploadUrls() if request.param == "fake" else MongoUploadUrls(database)


def new_address(age: timedelta = timedelta()) -> UploadUrl:
    """Return an address that expired *age* ago."""
    return UploadUrl(
        photo_id=new_photo_id(),
        token="0" * 64,
        preset="default",
        metadata={"album": {"name": "Iceland", "pages": [1, 2.5, None]}},
        max_bytes=2**40,
        expires_at=utc_now() - age,
    )


async def test_an_address_is_found_until_its_photo_needs_it_no_more(store: UploadUrls) -> None:
    known, old = new_address(), new_address(FOLLOWED)
    for address in (known, old):
        assert await store.find(address.photo_id) is None
        await store.add(address)
    assert await store.find(known.photo_id) == known
    assert await store.find(old.photo_id) is None


async def test_mongodb_removes_old_addresses(database: Database) -> None:
    await MongoUploadUrls(database).ensure_indexes()
    indexes = await database["upload_addresses"].index_information()
    assert indexes["expires_at_1"]["expireAfterSeconds"] == FOLLOWED.total_seconds()
