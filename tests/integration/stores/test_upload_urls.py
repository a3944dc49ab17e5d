"""One suite over the fake and the real store of upload URLs."""

from datetime import timedelta

import pytest

from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.storage.mongo.access.credentials import (
    EXPIRED_URL_RETENTION,
    MongoUploadUrls,
    StoredUploadUrl,
)
from photo_pipeline.storage.mongo.client import Database
from support.fakes.stores import FakeUploadUrls


@pytest.fixture(params=["fake", "mongo"])
async def store(request: pytest.FixtureRequest, database: Database) -> MongoUploadUrls:
    return FakeUploadUrls() if request.param == "fake" else MongoUploadUrls(database)


def new_upload_url(age: timedelta = timedelta()) -> StoredUploadUrl:
    """Return an upload URL that expired *age* ago."""
    return StoredUploadUrl(
        photo_id=new_photo_id(),
        token="0" * 64,
        preset="default",
        metadata={"album": {"name": "Iceland", "pages": [1, 2.5, None]}},
        max_bytes=2**40,
        expires_at=utc_now() - age,
    )


async def test_upload_url_is_found_while_its_photo_needs_it(store: MongoUploadUrls) -> None:
    valid, old = new_upload_url(), new_upload_url(EXPIRED_URL_RETENTION)
    for upload_url in (valid, old):
        assert await store.find(upload_url.photo_id) is None
        await store.add(upload_url)
    assert await store.find(valid.photo_id) == valid
    assert await store.find(old.photo_id) is None


async def test_mongodb_expires_upload_urls(database: Database) -> None:
    await MongoUploadUrls(database).ensure_indexes()
    indexes = await database["upload_addresses"].index_information()
    assert indexes["expires_at_1"]["expireAfterSeconds"] == EXPIRED_URL_RETENTION.total_seconds()
