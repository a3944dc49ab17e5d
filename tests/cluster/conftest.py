"""The servers that the sites of all tests share, and the first photo of each site."""

from collections.abc import Iterator

import pytest

from support.deployment.cluster_site import Provider, new_provider
from support.deployment.installation import Installation
from support.deployment.photos import COFFEE, assert_whole, upload


@pytest.fixture(scope="session")
def provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Provider]:
    with new_provider(tmp_path_factory.mktemp("provider")) as provider:
        yield provider


@pytest.fixture(scope="module")
async def coffee(cluster: Installation) -> str:
    """Return the id of a photo that every later step must keep."""
    async with cluster.api() as http:
        photo_id = await upload(http, COFFEE)
        await assert_whole(http, [photo_id])
    return photo_id
