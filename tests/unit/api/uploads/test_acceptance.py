"""What remains of an upload when its owner is erased, or the insert of its document fails."""

import asyncio

import pytest
from aiohttp import FormData

from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.uploading import acceptance
from photo_pipeline.domain.photo import Photo
from photo_pipeline.errors import OwnerErasedError, StoreUnavailableError
from support.api import PHOTO, Client, partial_app
from support.fakes.blobs import FakeBlobs
from support.fakes.faults import FaultInjector
from support.fakes.photos import FakePhotos
from support.pipeline import World, make_photo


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


@pytest.mark.mongodb
@pytest.mark.parametrize("passed_checks", [0, 1], ids=["before-reserving", "before-inserting"])
async def test_owner_erased_during_an_upload_gets_no_photo(
    client: Client, world: World, monkeypatch: pytest.MonkeyPatch, passed_checks: int
) -> None:
    owners = client.app[SERVICES].all_stores.owners
    answers = iter([False] * passed_checks)

    async def revoked_since(*_: object) -> bool:
        return next(answers, True)

    monkeypatch.setattr(owners, "revoked_since", revoked_since)
    form = FormData({"owner": "ada"})
    form.add_field("file", PHOTO, filename="a.jpg")
    async with client.post("/upload/", data=form) as response:
        assert (await response.json())["code"] == OwnerErasedError().code
    async with client.get("/photos") as response:
        assert (await response.json())["items"] == []
    assert world.blobs.data == {}
    if not passed_checks:
        assert await owners.get("ada") is None
