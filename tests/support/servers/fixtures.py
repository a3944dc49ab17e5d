"""Fixtures for tests on real servers."""

import os
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack
from pathlib import Path
from unittest.mock import patch

import pytest

from photo_pipeline.embedded import rabbitmq, rabbitmq_node
from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers
from photo_pipeline.runtime.settings import Settings, read_settings
from photo_pipeline.storage.mongo.client import Database, open_database
from support.paths import ROOT
from support.servers.external_broker import BROKER_VARIABLE, servers_with_broker
from support.servers.memory_folder import memory_folder
from support.servers.postgres import Postgres, postgres_servers
from support.servers.processes import Fleet, Space, new_space
from support.servers.s3 import S3Server, s3_server

LONG_TICK_INTERVAL = "[{rabbit, [{quorum_tick_interval, 120000}]}].\n"
"""Each test leaves 17 queues, and by default each of them costs RabbitMQ CPU time every 5 s."""
WITH_DEFAULT_GATE = (ROOT / "tests/smoke", ROOT / "tests/e2e/manual")
"""The tests of the main job and of the manual run with the presets that a new user has."""
NO_SPINNING = {"ERL_ZFLAGS": "+sbwtdio none +S 1:1 +SDio 2"}
"""Spinning and many threads speed up RabbitMQ on an idle machine, but here they only cost CPU."""


@pytest.fixture(scope="session", autouse=True)
def chosen_rabbitmq() -> Iterator[None]:
    """Start RabbitMQ from the folder of scripts that TEST_RABBITMQ names, if it is set."""
    with pytest.MonkeyPatch.context() as monkeypatch:
        if scripts := os.environ.get("TEST_RABBITMQ"):
            monkeypatch.setattr(rabbitmq, "PACKAGE_FOLDER", Path(scripts))
            assert rabbitmq.find_rabbitmq() == Path(scripts), f"{scripts} has no RabbitMQ"
        yield


@pytest.fixture(scope="session")
def servers_folder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    with memory_folder(tmp_path_factory.mktemp("servers")) as folder:
        yield folder


@pytest.fixture(scope="session")
async def servers(servers_folder: Path) -> AsyncIterator[EmbeddedServers]:
    """Run an embedded RabbitMQ and MongoDB for all tests of this process.

    If a server is missing, the tests fail instead of being skipped.
    """
    folder = servers_folder
    (folder / "rabbitmq/conf").mkdir(parents=True)
    (folder / "rabbitmq/conf/advanced.config").write_text(LONG_TICK_INTERVAL)
    broker = os.environ.get(BROKER_VARIABLE)
    running = servers_with_broker(broker, folder) if broker else embedded_servers(folder)
    async with AsyncExitStack() as stack:
        environment = rabbitmq_node._environment
        with patch.object(rabbitmq_node, "_environment", lambda *a: environment(*a) | NO_SPINNING):
            servers = await stack.enter_async_context(running)
        yield servers


@pytest.fixture(scope="session")
async def s3(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[S3Server]:
    """Run a local S3 server for all tests of this process that use it."""
    async with s3_server(tmp_path_factory.mktemp("s3")) as server:
        yield server


@pytest.fixture(scope="module")
async def postgres() -> AsyncIterator[Postgres]:
    """Run PostgreSQL for the tests of one file. A test that kills it must start it again."""
    async with postgres_servers() as starter:
        yield await starter.start()


@pytest.fixture
def s3_credentials(s3: S3Server, monkeypatch: pytest.MonkeyPatch) -> S3Server:
    """Return the same server, with its credentials in the variables of this process."""
    for name, value in s3.environment.items():
        monkeypatch.setenv(name, value)
    return s3


@pytest.fixture
def space(servers: EmbeddedServers, tmp_path: Path, request: pytest.FixtureRequest) -> Space:
    """Create queues, a database and a storage for one test; with TEST_STORAGE=s3 it is in S3."""
    space = new_space(servers, tmp_path)
    if os.environ.get("TEST_STORAGE") == "s3":
        return request.getfixturevalue("s3").space(space)
    return space


@pytest.fixture
def photos_in_files(space: Space) -> None:
    """Skip a test about files while TEST_STORAGE names another storage."""
    if space.objects is not None:
        pytest.skip("about photos in files")


@pytest.fixture
def settings(space: Space) -> Settings:
    return read_settings(space.environment)


@pytest.fixture
async def database(settings: Settings) -> AsyncIterator[Database]:
    """Connect to a database for one test alone."""
    async with open_database(settings.store.mongo_url) as database:
        yield database


@pytest.fixture
def s3_space(space: Space, s3: S3Server) -> Space:
    """Return a space with photos in S3."""
    return s3.space(space)


@pytest.fixture
async def s3_fleet(s3_space: Space) -> AsyncIterator[Fleet]:
    """Run role processes with photos in S3."""
    async with Fleet(s3_space) as fleet:
        yield fleet


@pytest.fixture
async def fleet(space: Space, request: pytest.FixtureRequest) -> AsyncIterator[Fleet]:
    """Run role processes that end with the test."""
    async with Fleet(space, default_gate=request.path.parent in WITH_DEFAULT_GATE) as fleet:
        yield fleet
