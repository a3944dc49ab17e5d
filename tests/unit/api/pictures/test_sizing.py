"""On-demand sizes, requested by URL."""

import asyncio
import re

import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.endpoints.pictures import sizing
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.pictures import sizes_in_use
from photo_pipeline.domain.messages.bodies import SizeMessage
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.sizes.on_demand import Size, sized_picture
from photo_pipeline.domain.views.document import (
    legacy_picture_version,
    picture_version,
    status_document,
    version,
)
from photo_pipeline.storage.blobs import size_key
from support.api import SETTINGS, Client, api_over
from support.fakes.fixtures import photo_with_sizes  # noqa: F401
from support.pipeline import World, make_photo, resizable_photo
from support.waiting import DEADLINE_S, until


async def work(world: World) -> int:
    """Make what is asked for, as a worker does, until cancelled."""
    made = 0
    while True:
        await asyncio.sleep(0.01)
        while world.publisher.queues["sizes"]:
            request = SizeMessage.decode(world.publisher.queues["sizes"].popleft())
            size = Size.parse(request.size)
            assert size
            picture = sized_picture(await world.photos.get(request.photo_id), size, request.format)
            assert picture
            made += 1
            await world.blobs.write(size_key(picture), f"{request.size} {made}".encode())


@pytest.fixture
async def worker(world: World, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(sizing, "SIZE_TIMEOUT_S", DEADLINE_S)  # or a stand-in may be served
    task = asyncio.create_task(work(world))
    yield
    task.cancel()


@pytest.mark.slow
@pytest.mark.usefixtures("worker")
async def test_concurrent_requests_make_a_size_once(photo: Photo, client: Client) -> None:
    async def fetch() -> str:
        async with client.get(f"/photos/{photo.id}/w320") as response:
            assert response.status == 200
            assert response.content_type == "image/jpeg"
            assert response.headers["Cache-Control"] == "public, max-age=86400"
            assert response.headers["Vary"] == "Accept"
            return await response.text()

    assert {*await asyncio.gather(*(fetch() for _ in range(50)))} == {"w320 1"}


@pytest.mark.usefixtures("worker")
@pytest.mark.parametrize(
    ("name", "accept", "content_type", "varies"),
    [
        ("w320", "image/avif,image/webp,*/*", "image/avif", True),
        ("w320", "image/avif,image/webp,image/apng,image/*,*/*;q=0.8", "image/avif", True),
        ("w3840", "image/avif,image/webp,*/*", "image/jpeg", True),
        ("w3840.avif", "*/*", "image/avif", False),
        ("w320", "image/webp,image/png,image/*;q=0.8", "image/webp", True),
        ("w320", "image/avif;q=0.5, IMAGE/WEBP", "image/webp", True),
        ("w320", "image/avif; q=0,image/webp;q=0.0,*/*", "image/jpeg", True),
        ("w320", "image/jpeg,image/avif;q=0.9", "image/jpeg", True),
        ("w320", "image/png,image/svg+xml,image/*;q=0.8,*/*;q=0.5", "image/jpeg", True),
        ("w320", "image/jpeg;q=0,image/*", "image/png", True),
        ("w320", "image/*", "image/jpeg", True),
        ("w320", "text/html;q=x,,;", "image/jpeg", True),
        ("w320.jpeg", "image/avif", "image/jpeg", False),
        ("w320.png", "image/avif", "image/png", False),
        ("w320", "*/*", "image/jpeg", True),
        ("w320.avif", "*/*", "image/avif", False),
        ("w320.jpg", "image/webp", "image/jpeg", False),
    ],
)
async def test_extension_or_accept_selects_the_format(
    photo: Photo, client: Client, name: str, accept: str, content_type: str, varies: bool
) -> None:
    async with client.get(f"/photos/{photo.id}/{name}", headers={"Accept": accept}) as response:
        assert response.content_type == content_type
        assert ("Vary" in response.headers) is varies
        extension = re.sub("jpeg", "jpg", content_type.partition("/")[2])
        stem = {"w3840": "one", "w3840.avif": "w1000"}.get(name, "w320")
        assert f'filename="photo-{stem}.{extension}"' in response.headers["Content-Disposition"]


async def test_larger_picture_is_served_without_a_worker(
    photo: Photo, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sizing, "SIZE_TIMEOUT_S", 0.05)
    async with client.get(f"/photos/{photo.id}/one") as response:
        larger = await response.read()
    async with client.get(f"/photos/{photo.id}/w320") as response:
        assert (response.status, await response.read()) == (200, larger)
        assert response.headers["Cache-Control"] == "no-store"


async def test_no_size_is_made_below_the_storage_reserve(
    photo: Photo, client: Client, world: World
) -> None:
    world.blobs.room = SETTINGS.http.storage_reserve_bytes - 1
    async with client.get(f"/photos/{photo.id}/w320") as response:
        assert (response.status, response.headers["Cache-Control"]) == (200, "no-store")
    assert not world.publisher.queues["sizes"]


@pytest.mark.usefixtures("worker")
async def test_a_size_is_immutable_only_with_the_version_of_its_source(
    photo: Photo, client: Client
) -> None:
    source, other, _ = map(version, photo.renditions)
    for v, expected in (
        (source, "public, max-age=31536000, immutable"),
        (other, "public, max-age=86400"),
        ("outdated", "no-cache, max-age=0"),
    ):
        async with client.get(f"/photos/{photo.id}/w320?v={v}") as response:
            assert response.headers["Cache-Control"] == expected


@pytest.mark.usefixtures("worker")
@pytest.mark.parametrize("name", ["one", "w320", "w320.webp"])
async def test_any_picture_is_immutable_with_the_current_picture_version(
    photo: Photo, client: Client, name: str
) -> None:
    other = photo.model_copy(update={"focal_point": (0, 0)})
    for v, expected in (
        (picture_version(photo), "public, max-age=31536000, immutable"),
        (picture_version(other), "no-cache, max-age=0"),
    ):
        async with client.get(f"/photos/{photo.id}/{name}?v={v}") as response:
            assert response.headers["Cache-Control"] == expected


@pytest.mark.usefixtures("worker")
async def test_version_of_0_4_0_fits_all_pictures_but_crops(photo: Photo, client: Client) -> None:
    legacy = legacy_picture_version(photo)
    assert legacy != picture_version(photo)
    for name, max_age in (("w320", "31536000, immutable"), ("w320-1x1", "86400")):
        async with client.get(f"/photos/{photo.id}/{name}?v={legacy}") as response:
            assert response.headers["Cache-Control"] == f"public, max-age={max_age}"


async def test_a_size_of_a_new_photo_is_not_ready(world: World, client: Client) -> None:
    await world.accept(photo := make_photo())
    for name, *expected in (("w320", 409, "not_ready"), ("w320.gif", 404, "unknown_rendition")):
        async with client.get(f"/photos/{photo.id}/{name}") as response:
            assert [response.status, (await response.json())["code"]] == expected


async def test_a_rendition_with_the_name_of_a_size_is_not_ready(
    world: World, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Browsers would keep a permanent redirect, and never ask for the rendition again."""
    monkeypatch.setattr(Plans, "renditions", lambda *_: ("w3000", "3000x2000"))
    await world.accept(photo := make_photo())
    for name, status in (("w3000", 409), ("3000x2000", 409), ("w3001", 308), ("3001x2000", 403)):
        async with client.get(f"/photos/{photo.id}/{name}", allow_redirects=False) as response:
            assert response.status == status, name


async def test_a_photo_is_never_enlarged(photo: Photo, client: Client, world: World) -> None:
    for width in (1280, 3840):
        async with client.get(f"/photos/{photo.id}/w{width}") as response:
            assert (response.status, response.headers["ETag"]) == (
                200,
                f'"{photo.stages["first"].renditions[0].sha256}"',
            )
    assert not world.publisher.queues["sizes"]


async def test_other_widths_redirect_to_the_next_step(photo: Photo, client: Client) -> None:
    base = f"/photos/{photo.id}"
    for name, step in (("w900?v=1", "w960?v=1"), ("w2.webp", "w16.webp"), ("w100000", "w3840")):
        async with client.get(f"{base}/{name}", allow_redirects=False) as response:
            assert (response.status, response.headers["Location"]) == (308, f"{base}/{step}")


@pytest.mark.usefixtures("worker")
async def test_default_widths_of_next_image_need_no_redirect(photo: Photo, client: Client) -> None:
    async def status(width: int) -> int:
        async with client.get(f"/photos/{photo.id}/w{width}", allow_redirects=False) as response:
            return response.status

    widths = (16, 32, 48, 64, 96, 128, 256, 384, 640, 750, 828, 1080, 1200, 1920, 2048, 3840)
    assert {*await asyncio.gather(*map(status, widths))} == {200}


async def test_unknown_extension_is_refused_with_the_known(photo: Photo, client: Client) -> None:
    async with client.get(f"/photos/{photo.id}/w800.gif") as response:
        problem = await response.json()
    assert (response.status, problem["code"]) == (404, "unknown_rendition")
    assert ".avif, .webp, .jpg, .jpeg, .png" in problem["detail"]


async def test_ratio_with_a_colon_gets_the_right_spelling(photo: Photo, client: Client) -> None:
    async with client.get(f"/photos/{photo.id}/w640-16:9.webp") as response:
        problem = await response.json()
    assert (response.status, problem["code"]) == (404, "unknown_rendition")
    assert problem["detail"].endswith("w640-16x9.webp")


async def test_arbitrary_sizes_need_a_signed_url(photo: Photo, client: Client) -> None:
    for name in ("h600", "800x600.webp"):
        async with client.get(f"/photos/{photo.id}/{name}") as response:
            assert (response.status, (await response.json())["code"]) == (403, "invalid_signature")


async def test_a_preset_can_forbid_other_sizes(world: World) -> None:
    photo = await resizable_photo(world, on_demand=False)
    async with TestClient(TestServer(api_over(world))) as client:
        for name in ("w320", "h600"):
            async with client.get(f"/photos/{photo.id}/{name}") as response:
                assert (response.status, (await response.json())["code"]) == (
                    404,
                    "unknown_rendition",
                )


@pytest.mark.usefixtures("worker")
async def test_size_is_not_cached_while_later_stages_may_change_it(
    photo: Photo, client: Client, world: World
) -> None:
    await world.reprocess(photo.id, from_stage="second")
    async with client.get(f"/photos/{photo.id}/w320") as response:
        assert (response.status, await response.text()) == (200, "w320 1")
        assert response.headers["Cache-Control"] == "no-store"


@pytest.mark.usefixtures("worker")
async def test_sizes_that_are_requested_again_are_reported_once(
    photo: Photo, client: Client, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sizes_in_use, "GATHER_S", 0)
    services = client.app[SERVICES]
    for name in ("w160", "w320", "one", "w320", "w320", "one", "w320"):
        async with client.get(f"/photos/{photo.id}/{name}") as response:
            assert response.status == 200
        await services.background.drain(10)
    (key,) = (key for key in world.blobs.data if "w320" in key)
    assert services.stores.size_uses.writes == [{key}]


@pytest.mark.mongodb
@pytest.mark.usefixtures("worker")
async def test_srcset_auto_has_immutable_urls_up_to_the_real_width(
    photo: Photo, client: Client
) -> None:
    async with client.get("/photos") as response:
        (item,) = (await response.json())["items"]
    assert item["srcset_auto"] == status_document(photo).srcset_auto
    urls, widths = zip(*(each.split() for each in item["srcset_auto"].split(", ")), strict=True)
    assert widths == ("160w", "320w", "480w", "640w", "960w", "1000w")
    for url in urls:
        accept = {"Accept": "image/avif"}
        async with client.get(url, headers=accept, allow_redirects=False) as response:
            assert response.content_type == "image/avif"
            assert response.headers["Cache-Control"] == "public, max-age=31536000, immutable"


async def test_srcset_auto_is_null_without_sizes(world: World) -> None:
    assert status_document(make_photo()).srcset_auto is None
    assert status_document(await resizable_photo(world, on_demand=False)).srcset_auto is None
    assert status_document(await resizable_photo(world, withheld=("one",))).srcset_auto is None


@pytest.mark.usefixtures("worker")
@pytest.mark.parametrize(
    ("name", "made"),
    [("w640-16x9", "w640-16x9"), ("w900-4x3.webp", "w960-4x3"), ("w3840-1x1", "w800-1x1")],
)
async def test_crops_are_public_at_the_standard_widths(
    photo: Photo, client: Client, name: str, made: str
) -> None:
    async with client.get(f"/photos/{photo.id}/{name}") as response:
        assert (response.status, await response.text()) == (200, f"{made} 1")
        assert response.headers["Cache-Control"] == "public, max-age=86400"
    size = Size.parse(made)
    assert size
    assert not size.is_custom(photo)


@pytest.mark.usefixtures("worker")
async def test_version_of_the_source_does_not_pin_a_crop(photo: Photo, client: Client) -> None:
    """Another focal point changes the crop, but not its source."""
    source = version(next(photo.renditions))
    for v, max_age in ((source, "86400"), (picture_version(photo), "31536000, immutable")):
        async with client.get(f"/photos/{photo.id}/w320-1x1?v={v}") as response:
            assert response.headers["Cache-Control"] == f"public, max-age={max_age}"


async def test_refusals_list_the_public_crops(photo: Photo, client: Client) -> None:
    for name, status in (("w640-3x2", 404), ("w641-32x18", 404), ("400x400", 403)):
        async with client.get(f"/photos/{photo.id}/{name}", allow_redirects=False) as response:
            assert response.status == status
            assert "4:3 (w640-4x3), 16:9 (w640-16x9)" in (await response.json())["detail"]


def test_ratio_is_public_as_written_and_in_lowest_terms() -> None:
    for ratio in ((21, 9), (7, 3)):
        sizing.check_ratio(Size(ratio=ratio), ["21:9"])


async def test_uncropped_picture_never_stands_in_for_a_crop(
    photo: Photo, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sizing, "SIZE_TIMEOUT_S", 0.01)
    async with client.get(f"/photos/{photo.id}/w320-1x1") as response:
        assert (response.status, "Retry-After" in response.headers) == (503, True)
        assert "no-store" in response.headers["Cache-Control"]


async def test_lost_request_is_repeated_after_the_client_has_gone(
    photo: Photo, client: Client, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sizing, "SIZE_TIMEOUT_S", 0)
    monkeypatch.setattr(sizing, "_REPEAT_AFTER_S", (0.01,) * 10_000)
    assert (await client.get(f"/photos/{photo.id}/w320")).headers["Cache-Control"] == "no-store"

    def is_repeated() -> bool:
        return len(world.publisher.queues["sizes"]) > 1

    await until(is_repeated)


async def test_flood_is_refused_at_once_and_large_sizes_first(
    photo: Photo, client: Client, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in {"MAX_LARGE": 1, "MAX_PENDING": 2, "_REPEAT_AFTER_S": (3600,)}.items():
        monkeypatch.setattr(sizing, name, value)
    monkeypatch.setattr(sizing, "SIZE_TIMEOUT_S", 0)
    for name in ("w960", "w960", "w828", "w160"):
        assert (await client.get(f"/photos/{photo.id}/{name}")).status == 200
    monkeypatch.setattr(sizing, "SIZE_TIMEOUT_S", 3600)
    for name, status in (("w320", 200), ("w320-1x1", 503)):
        async with client.get(f"/photos/{photo.id}/{name}") as response:
            assert (response.status, "no-store" in response.headers["Cache-Control"]) == (
                status,
                True,
            )
    requested = [SizeMessage.decode(body).size for body in world.publisher.queues["sizes"]]
    assert requested == ["w960", "w160"]


@pytest.mark.parametrize("name", ["1280.jpg", "800", "large"])
async def test_unknown_rendition_names_what_works(photo: Photo, client: Client, name: str) -> None:
    async with client.get(f"/photos/{photo.id}/{name}") as response:
        problem = await response.json()
    assert (response.status, problem["code"]) == (404, "unknown_rendition")
    assert problem["detail"].endswith("in its status document, or a width such as w1280.jpg")
