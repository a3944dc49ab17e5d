"""The servers that the sites of all tests share."""

from collections.abc import Iterator

import pytest

from support.deployment.cluster_site import Provider, new_provider


@pytest.fixture(scope="session")
def provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Provider]:
    with new_provider(tmp_path_factory.mktemp("provider")) as provider:
        yield provider
