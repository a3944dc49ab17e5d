"""Fixtures for tests with a fake broker. A ``conftest.py`` or a test module imports them."""

from collections.abc import AsyncIterator

import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.domain.photo import Photo
from support.api import Client, api_over
from support.pipeline import WAYS, World, make_photo, resizable_photo


def _needs_mongodb(request: pytest.FixtureRequest) -> bool:
    return request.node.get_closest_marker("mongodb") is not None


@pytest.fixture
def world(request: pytest.FixtureRequest) -> World:
    """Return a pipeline of small stages. The marker ``mongodb`` gives it real stores."""
    return World(mongodb=_needs_mongodb(request))


@pytest.fixture(name="world", params=[False, True, "slow"], ids=WAYS)
def world_in_every_way(request: pytest.FixtureRequest) -> World:
    """Replace ``world``, and repeat each test for all WAYS."""
    return World(fused=request.param, mongodb=_needs_mongodb(request))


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
