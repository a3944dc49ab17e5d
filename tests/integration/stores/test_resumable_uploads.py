"""Only the latest request may change a resumable upload."""

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo.access.resumable_uploads import (
    MongoResumableUploads,
    ResumableUpload,
)
from photo_pipeline.storage.mongo.client import Database

pytestmark = pytest.mark.smoke

UPLOAD = ResumableUpload(
    id="upload", holder="site", owner=None, length=100, form={}, metadata_header="", writer="first"
)


@pytest.fixture
async def uploads(database: Database) -> MongoResumableUploads:
    store = MongoResumableUploads(database)
    await store.add(UPLOAD)
    return store


@pytest.mark.parametrize("values", [{"parts": {"late": 10}}, {"finished": True}, {"writer": None}])
async def test_superseded_request_changes_nothing(
    uploads: MongoResumableUploads, values: dict
) -> None:
    assert await uploads.change(UPLOAD, writer="second")
    taken_over = await uploads.find("upload", "site")
    assert not await uploads.change(UPLOAD, **values)
    assert await uploads.find("upload", "site") == taken_over
    assert await uploads.change(taken_over, **values)


@pytest.mark.parametrize(
    "meanwhile", [{"parts": {"new": 10}}, {"finished": True}, {"expires_at": utc_now()}]
)
async def test_changed_upload_cannot_be_taken_over(
    uploads: MongoResumableUploads, meanwhile: dict
) -> None:
    assert await uploads.change(UPLOAD, **meanwhile)
    assert not await uploads.change(UPLOAD, writer="second")
