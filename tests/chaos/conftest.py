"""Servers that tests may kill."""

from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest

from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers
from photo_pipeline.errors import EmbeddedServerError
from support.servers.memory_folder import memory_folder


def pytest_configure(config: pytest.Config) -> None:
    """Load the fixtures of real servers only here, because their imports slow down other tests."""
    config.pluginmanager.import_plugin("support.servers.fixtures")


@pytest.fixture(scope="module")
async def own_servers(
    tmp_path_factory: pytest.TempPathFactory,
) -> AsyncIterator[EmbeddedServers]:
    """Servers for the tests of one file, so that they cannot affect other files."""
    with memory_folder(tmp_path_factory.mktemp("servers")) as folder:
        async with embedded_servers(folder) as servers:
            yield servers


@pytest.fixture
def data_folder(tmp_path: Path) -> Iterator[Path]:
    """A new folder for the servers that one test starts."""
    with memory_folder(tmp_path / "servers") as folder:
        yield folder


@pytest.fixture
async def servers(own_servers: EmbeddedServers) -> EmbeddedServers:
    """The same servers, started again if an earlier test has killed them."""
    for server in (own_servers.rabbitmq, own_servers.mongod):
        try:
            _ = server.pid
        except EmbeddedServerError:
            await server.start()
    return own_servers
