"""One running service for all tests of this folder."""

from collections.abc import Iterator
from pathlib import Path
from uuid import uuid4

import pytest

from lifecycle.machine import PhotoLife
from lifecycle.service import Service, running_service
from photo_pipeline.embedded.servers import EmbeddedServers
from support.servers.processes import new_space


def pytest_configure(config: pytest.Config) -> None:
    """Load the server fixtures here only, because their imports slow down other tests."""
    config.pluginmanager.import_plugin("support.servers.fixtures")


@pytest.fixture(autouse=True)
def quiet_log() -> None:
    """Leave the log to ``running_service``, which looks for errors in it."""


@pytest.fixture(scope="module")
def service(servers: EmbeddedServers, servers_folder: Path, models: None) -> Iterator[Service]:
    with running_service(new_space(servers, servers_folder / uuid4().hex)) as service:
        yield service


@pytest.fixture
def life(service: Service) -> PhotoLife:
    """Return a machine in which each owner has one public photo: numbers 0 and 1."""
    life = PhotoLife(service)
    life.upload(owner=0, with_token=True, preset="public")
    life.upload(owner=1, with_token=False, preset="public")
    return life
