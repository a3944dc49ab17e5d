"""What remains of an upload when the insert of its status document fails."""

import asyncio

import pytest

from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.uploading import acceptance
from photo_pipeline.domain.photo import Photo
from photo_pipeline.errors import StoreUnavailableError
from support.api import partial_app
from support.fakes.blobs import FakeBlobs
from support.fakes.faults import FaultInjector
from support.fakes.photos import FakePhotos
from support.pipeline import make_photo


@pytest.mark.parametrize(
    ("error", "kept"),
    [
        # MongoDB may still insert the document, after any attempt to remove it.
        (StoreUnavailableError("timed out"), True),
        (asyncio.CancelledError(), True),
        (StoreUnavailableError("no server", in_doubt=False), False),
        (RuntimeError("document too large"), False),
    ],
)
@pytest.mark.parametrize("repeatable", [False, True])
async def test_file_is_deleted_only_if_the_insert_certainly_failed(
    error: BaseException, kept: bool, repeatable: bool
) -> None:
    class Failing(FakePhotos):
        async def insert(self, photo: Photo) -> bool:
            raise error

    blobs, photo = FakeBlobs(FaultInjector()), make_photo()
    blobs.data[photo.original] = b"photo"
    services = partial_app(photos=Failing(), blobs=blobs)[SERVICES]
    with pytest.raises(type(error)):
        await acceptance._insert(services, photo, repeatable=repeatable)
    # The same upload, sent again, may be using them.
    assert (photo.original in blobs.data) is (kept or repeatable)
