"""Fixtures for tests without servers. A ``conftest.py`` or a test module imports them."""

from collections.abc import AsyncIterator

import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.domain.photo import Photo
from support.api import Client, api_over
from support.pipeline import WAYS, World, make_photo, resizable_photo


@pytest.fixture
def world() -> World:
    """Return a pipeline of small stages, with fake stores and a fake broker."""
    return World()


@pytest.fixture(name="world", params=[False, True, "slow"], ids=WAYS)
def world_in_every_way(request: pytest.FixtureRequest) -> World:
    """Replace ``world``, and repeat each test for all WAYS."""
    return World(fused=request.param)


@pytest.fixture
def app(world: World) -> web.Application:
    """Return the API for *world*. A test module overrides this fixture to configure the API."""
    return api_over(world)


@pytest.fixture
async def client(app: web.Application) -> AsyncIterator[Client]:
    async with TestClient(TestServer(app)) as client:
        yield client


@pytest.fixture
async def photo(world: World) -> Photo:
    """Return a photo that has passed all stages."""
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    return await world.photos.get(photo.id)


@pytest.fixture(name="photo")
async def photo_with_sizes(world: World) -> Photo:
    """Replace ``photo`` with one of 1000 x 800 pixels that has on-demand sizes."""
    return await resizable_photo(world)
