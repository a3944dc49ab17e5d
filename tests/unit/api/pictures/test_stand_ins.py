"""What the API serves while an on-demand size is not ready."""

import asyncio
from collections.abc import AsyncIterator, Iterable
from dataclasses import replace

import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.endpoints.pictures import sizing, stand_ins
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.sizes.on_demand import Size, SizedPicture, sized_picture
from photo_pipeline.pipeline.broker.queue_counts import QueueCount
from photo_pipeline.storage.blobs import size_key
from support.api import Client, api_over
from support.fakes.fixtures import photo_with_sizes  # noqa: F401
from support.pipeline import World
from support.waiting import until

FOREVER_S = 3600


@pytest.fixture(autouse=True)
def short_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sizing, "SIZE_TIMEOUT_S", 0.001)


@pytest.fixture
async def client_without_workers(world: World) -> AsyncIterator[Client]:
    async def count_queues(queues: Iterable[str]) -> dict[str, QueueCount]:
        return dict.fromkeys(queues, QueueCount(ready=0, consumers=0))

    app = api_over(world)
    app[SERVICES] = replace(app[SERVICES], count_queues=count_queues)
    async with TestClient(TestServer(app)) as client:
        yield client


def picture(photo: Photo, name: str) -> SizedPicture:
    size = Size.parse(name)
    assert size
    assert size.format
    found = sized_picture(photo, size, size.format)
    assert found
    return found


async def store(world: World, photo: Photo, *names: str) -> None:
    """Store sizes whose content is their name."""
    for name in names:
        await world.blobs.write(size_key(picture(photo, name)), name.encode())


async def with_webp_rendition(world: World, photo: Photo) -> Photo:
    slot = photo.stages["first"]
    webp = slot.renditions[0].model_copy(update={"format": "webp", "content_type": "image/webp"})
    stages = {**photo.stages, "first": slot.model_copy(update={"renditions": (webp,)})}
    photo = photo.model_copy(update={"stages": stages})
    await world.photos.become(photo)
    return photo


@pytest.mark.parametrize(
    ("name", "accept", "status"),
    [
        ("w320.jpg", "image/webp,*/*", 503),
        ("w320", "image/jpeg", 503),
        ("w320", "*/*", 503),
        ("w320", "image/avif,image/webp,*/*", 200),
        ("w320.webp", "image/jpeg", 200),
    ],
)
async def test_rendition_stands_in_only_in_an_allowed_format(
    world: World, photo: Photo, client: Client, name: str, accept: str, status: int
) -> None:
    await with_webp_rendition(world, photo)
    async with client.get(f"/photos/{photo.id}/{name}", headers={"Accept": accept}) as response:
        assert response.status == status
        assert (response.content_type == "image/webp") == (status == 200)


async def test_size_without_a_stand_in_is_awaited_for_long(
    world: World, photo: Photo, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sizing, "_LONG_WAIT_FACTOR", 1000 * FOREVER_S)
    photo = await with_webp_rendition(world, photo)
    request = asyncio.ensure_future(client.get(f"/photos/{photo.id}/w320.jpg"))
    await until(lambda: world.publisher.queues["sizes"])
    await store(world, photo, "w320.jpg")
    assert await (await request).text() == "w320.jpg"


@pytest.mark.parametrize(
    ("name", "stand_in"),
    [
        ("w640-16x9", "w750-16x9.jpg"),
        ("w640-16x9.webp", "w640-16x9.webp"),
        ("w480-16x9.webp", "w640-16x9.webp"),
        ("w1080-16x9", "w960-16x9.jpg"),
    ],
)
async def test_closest_stored_crop_of_the_same_ratio_stands_in(
    world: World, photo: Photo, client: Client, name: str, stand_in: str
) -> None:
    crops = ("w160-16x9.jpg", "w960-16x9.jpg", "w750-16x9.jpg", "w640-16x9.webp")
    await store(world, photo, *crops, "w640-4x3.jpg", "w640.jpg", "640x360.jpg")
    async with client.get(f"/photos/{photo.id}/{name}") as response:
        assert await response.text() == stand_in
        assert (response.headers["Cache-Control"] == "no-store") == (name != stand_in)


async def test_crop_from_before_a_change_does_not_stand_in(
    world: World, photo: Photo, client: Client
) -> None:
    await store(world, photo.model_copy(update={"focal_point": (0, 0)}), "w750-16x9.jpg")
    assert (await client.get(f"/photos/{photo.id}/w640-16x9")).status == 503


def test_rendition_stands_in_only_for_a_box_of_its_ratio(photo: Photo) -> None:
    assert stand_ins.find_rendition(picture(photo, "500x400.jpg"), ["jpeg"])
    assert not stand_ins.find_rendition(picture(photo, "400x400.jpg"), ["jpeg"])


async def test_crop_is_not_awaited_if_no_worker_listens(
    world: World, photo: Photo, client_without_workers: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sizing, "SIZE_TIMEOUT_S", FOREVER_S)
    url = f"/photos/{photo.id}/w640-16x9"
    assert (await client_without_workers.get(url)).status == 503
    await store(world, photo, "w750-16x9.jpg")
    assert await (await client_without_workers.get(url)).text() == "w750-16x9.jpg"
