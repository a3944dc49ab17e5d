"""Fixtures of tests on real servers."""

from collections.abc import AsyncIterator

import pytest

from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support import stored_photos
from support.fakes.photos import FakePhotos
from support.servers.processes import new_space


def pytest_configure(config: pytest.Config) -> None:
    """Load the server fixtures here only, because their imports slow down other tests."""
    config.pluginmanager.import_plugin("support.servers.fixtures")


@pytest.fixture
def no_detectors(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let ``finished_photo`` run no models, which take most of its time."""
    detect = {**stored_photos.PRESET["detect"], "detectors": []}
    monkeypatch.setattr(stored_photos, "PRESET", {**stored_photos.PRESET, "detect": detect})


@pytest.fixture
def photos(request: pytest.FixtureRequest) -> MongoPhotos:
    """Return the store of status documents, or its fake in a test with ``FAKE_AND_REAL``."""
    if getattr(request, "param", None) == "fake":
        return FakePhotos()
    has_own = {"database", "settings", "space"} & {*request.fixturenames}
    return request.getfixturevalue("photos_in_own_database" if has_own else "emptied_photos")


@pytest.fixture
async def photos_in_own_database(database: Database) -> MongoPhotos:
    store = MongoPhotos(database)
    await store.ensure_indexes()
    return store


@pytest.fixture
async def emptied_photos(indexed_database: Database) -> MongoPhotos:
    for name in await indexed_database.list_collection_names():
        await indexed_database[name].delete_many({})
    return MongoPhotos(indexed_database)


@pytest.fixture(scope="session")
async def indexed_database(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Database]:
    """Share one database, because creating its indexes takes longer than most tests."""
    space = new_space(servers, tmp_path_factory.mktemp("indexed"))
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        await MongoPhotos(database).ensure_indexes()
        yield database
