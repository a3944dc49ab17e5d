"""The web UI in a real browser, on real role processes."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from photo_pipeline.client import Client
from photo_pipeline.embedded.servers import EmbeddedServers
from support.servers.processes import Fleet, RoleProcess, new_space

ROLES = "api,resize,watermark,detect,reconcile"
LIGHT_PRESET = """\
[default]
gate = "off"
resize.sizes = [320]
watermark = false
detect.detectors = []
"""


@pytest.fixture
def light_preset(tmp_path: Path) -> dict[str, str]:
    """The settings for a default preset with one small rendition and no models."""
    (presets := tmp_path / "light.toml").write_text(LIGHT_PRESET)
    return {"PHOTO_PRESETS_FILE": str(presets)}


@pytest.fixture
async def api(fleet: Fleet, light_preset: dict[str, str]) -> RoleProcess:
    """The whole pipeline in one process, with the light preset."""
    return await fleet.start_api(ROLES, environment=light_preset)


@pytest.fixture
async def full_api(fleet: Fleet) -> RoleProcess:
    """The whole pipeline in one process, with the built-in default preset."""
    return await fleet.start_api(ROLES)


@pytest.fixture(scope="module")
def shared_settings(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """The settings of ``shared_api``: the light preset, unless a file overrides this fixture."""
    presets = tmp_path_factory.mktemp("presets") / "light.toml"
    presets.write_text(LIGHT_PRESET)
    return {"PHOTO_PRESETS_FILE": str(presets)}


@pytest.fixture(scope="module")
async def shared_pipeline(
    servers: EmbeddedServers,
    shared_settings: dict[str, str],
    tmp_path_factory: pytest.TempPathFactory,
) -> AsyncIterator[RoleProcess]:
    """The whole pipeline in one process, which runs until the last test of a file ends."""
    space = new_space(servers, tmp_path_factory.mktemp("pipeline"))
    async with Fleet(space) as fleet:
        yield await fleet.start_api(ROLES, environment=shared_settings)


@pytest.fixture
async def shared_api(shared_pipeline: RoleProcess) -> AsyncIterator[RoleProcess]:
    """The pipeline of this file, without photos.

    Only photos are deleted after a test. A test of jobs, dead letters or outages needs ``api``.
    """
    yield shared_pipeline
    client = Client(shared_pipeline.url)
    while photos := (await client.search()).items:
        for photo in photos:
            await client.delete(photo.id)
