"""Which pictures are served while MongoDB has no primary, and from which record."""

from dataclasses import replace
from typing import Any

import pytest
from aiohttp import web

from photo_pipeline.api.access.browser_sessions import COOKIE
from photo_pipeline.api.access.end_users.owner_tokens import TOKEN_PREFIX, TOKENS
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.pictures import served_photos
from photo_pipeline.api.services.pictures.served_photos import MAX_KEPT_AGE_S, ServedPhotos
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Serve
from photo_pipeline.domain.rules.sizes.on_demand import Size, sized_picture
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.views.document import status_document, version
from photo_pipeline.errors import StoreUnavailableError, UnknownPhotoError
from photo_pipeline.runtime.settings import HttpSettings
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer
from photo_pipeline.storage.blobs import size_key
from support.api import Client, api_over
from support.fakes.fixtures import photo_with_sizes  # noqa: F401
from support.fakes.photos import FakePhotos
from support.fakes.picture_records import FakePictureRecords
from support.pipeline import World, resizable_photo

SIGNER = Signer(secrets=(b"a secret of the test",))
STALE = (200, "public, max-age=10")
UNAVAILABLE = (503, "private, no-store")


@pytest.fixture
def records(world: World) -> FakePictureRecords:
    return FakePictureRecords(world.photos)


@pytest.fixture
def settings() -> HttpSettings:
    return HttpSettings(gated_max_age_s=600)


@pytest.fixture
def app(world: World, records: FakePictureRecords, settings: HttpSettings) -> web.Application:
    app = api_over(world, records=records, public_url=PublicUrl(signer=SIGNER))
    app[SERVICES] = replace(app[SERVICES], settings=replace(app[SERVICES].settings, http=settings))
    return app


async def _fail_over(records: FakePictureRecords, *replicated: Photo) -> None:
    records.primary, records.secondary = None, FakePhotos()
    for photo in replicated:
        await records.secondary.insert(photo)


async def _get(client: Client, path: str, **more: Any) -> tuple[int, str]:
    async with client.get(path, **more) as response:
        assert ("Retry-After" in response.headers) is (response.status == 503)
        return response.status, response.headers["Cache-Control"]


async def test_a_secondary_serves_public_pictures_for_a_short_lifetime(
    client: Client, records: FakePictureRecords, photo: Photo, world: World
) -> None:
    made = sized_picture(photo, Size(320), "jpeg")
    assert made
    await world.blobs.write(size_key(made), b"made")
    await _fail_over(records, photo)
    base = f"/photos/{photo.id}"
    for name in ("one", f"one?v={version(made.source)}", "w320"):
        assert await _get(client, f"{base}/{name}") == STALE
    assert await _get(client, f"{base}/one?v=old") == (200, "no-cache, max-age=0")
    assert await _get(client, f"{base}/one", headers={"If-None-Match": "*"}) == (304, STALE[1])
    assert await _get(client, f"{base}/w480") == (200, "no-store")
    assert not world.publisher.queues["sizes"], "no worker could read the photo"


async def test_whatever_needs_the_current_document_is_unavailable(
    client: Client, records: FakePictureRecords, photo: Photo, world: World
) -> None:
    passed = Moderation(gate=Gate.HOLD, verdict=Verdict.PASSED)
    gated = (await resizable_photo(world)).model_copy(update={"moderation": passed})
    signed = await resizable_photo(world, serve=Serve.SIGNED)
    del world.blobs.data[photo.stages["second"].renditions[0].key]
    await _fail_over(records, photo, gated, signed)
    for path in (
        *(f"/photos/{photo.id}/{name}" for name in ("original", "two", "of-a-later-run")),
        *(f"/photos/{gated.id}/{name}" for name in ("one", "w480")),
        f"/review/{gated.id}/one",
        SIGNER.sign(f"/photos/{signed.id}/one", ""),
        "/photos/not-yet-replicated/one",
    ):
        assert await _get(client, path) == UNAVAILABLE, path


@pytest.mark.parametrize("settings", [HttpSettings(cache_signed_urls=True)])
async def test_signed_urls_work_if_shared_caches_may_keep_them(
    client: Client, records: FakePictureRecords, world: World
) -> None:
    photo = await resizable_photo(world, serve=Serve.SIGNED)
    await _fail_over(records, photo)
    path = f"/photos/{photo.id}/one"
    assert await _get(client, SIGNER.sign(path, "")) == (200, f"{STALE[1]}, must-revalidate")
    assert await _get(client, path) == UNAVAILABLE


@pytest.mark.mongodb
async def test_tokens_and_sessions_are_not_looked_up(
    client: Client, records: FakePictureRecords, photo: Photo
) -> None:
    base, token = f"/photos/{photo.id}", {"Authorization": f"Bearer {TOKEN_PREFIX}unknown"}
    assert (await _get(client, f"{base}/one", headers=token))[0] == 401
    await _fail_over(records, photo)
    assert await _get(client, f"{base}/one", headers=token) == STALE
    for headers in (token, {"Cookie": f"{COOKIE}=unknown"}):
        assert await _get(client, f"{base}/original", headers=headers) == UNAVAILABLE


@pytest.mark.mongodb
@pytest.mark.parametrize(("primary_fails", "expected"), [(True, STALE), (False, UNAVAILABLE)])
async def test_a_failed_token_lookup_is_bypassed_only_without_a_primary(
    client, app, records, photo, monkeypatch, primary_fails, expected
):
    async def failing_lookup(digest):
        if primary_fails:
            await _fail_over(records, photo)
        raise StoreUnavailableError("MongoDB: timed out")

    monkeypatch.setattr(app[TOKENS], "find", failing_lookup)
    token = {"Authorization": f"Bearer {TOKEN_PREFIX}any"}
    assert await _get(client, f"/photos/{photo.id}/one", headers=token) == expected


@pytest.mark.parametrize("lagging", [True, False], ids=["secondary", "kept record"])
async def test_a_photo_that_this_process_has_rejected_is_not_served(
    client: Client, records: FakePictureRecords, photo: Photo, *, lagging: bool
) -> None:
    path = f"/photos/{photo.id}/one"
    assert (await _get(client, path))[0] == 200
    async with client.post(f"/review/{photo.id}", json={"verdict": "reject", "by": "a"}) as done:
        assert done.status == 200
    await _fail_over(records, *[photo] * lagging)
    assert await _get(client, path) == UNAVAILABLE


async def test_a_lagging_secondary_does_not_undo_a_deletion_that_was_seen(
    client: Client, records: FakePictureRecords, photo: Photo, world: World
) -> None:
    world.entomb(photo.id)
    assert (await _get(client, f"/photos/{photo.id}/one"))[0] == 410
    await _fail_over(records, photo)
    assert (await _get(client, f"/photos/{photo.id}/one"))[0] == 410


async def test_a_kept_record_stands_in_for_a_limited_time(
    records: FakePictureRecords, photo: Photo
) -> None:
    now = 0.0
    served = ServedPhotos(records, lambda: now)
    assert not (await served.get(photo.id)).stale
    records.primary, now = None, MAX_KEPT_AGE_S
    assert (await served.get(photo.id)).stale
    now += 1
    with pytest.raises(StoreUnavailableError):
        await served.get(photo.id)
    await served.close()


async def test_a_served_photo_can_be_neither_shown_nor_stored(
    records: FakePictureRecords, photo: Photo
) -> None:
    served = ServedPhotos(records)
    found = (await served.get(photo.id)).photo
    await served.close()
    with pytest.raises(AttributeError, match="has no attribute"):
        status_document(found)
    with pytest.raises(ValueError, match="incomplete"):
        found.model_dump()


async def test_kept_records_are_limited_in_bytes(
    records: FakePictureRecords, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    ids = [(await resizable_photo(world)).id for _ in range(3)]
    room = sum(map(len, (await records.read(ids)).values())) - 1
    monkeypatch.setattr(served_photos, "MAX_KEPT_BYTES", room)
    served = ServedPhotos(records)
    for photo_id in ids:
        await served.get(photo_id)
    records.primary = None
    assert [(await served.get(each)).photo.id for each in ids[1:]] == ids[1:]
    with pytest.raises(StoreUnavailableError):
        await served.get(ids[0])
    await served.close()


@pytest.mark.parametrize("photo_id", ["\udcff", "a" * 60_000], ids=["surrogate", "long"])
async def test_an_impossible_id_is_not_read(records: FakePictureRecords, photo_id: str) -> None:
    records.primary = None
    with pytest.raises(UnknownPhotoError):
        await ServedPhotos(records).get(photo_id)
