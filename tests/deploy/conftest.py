"""The site that the commands of 0.8.0's manual write."""

import shutil
from pathlib import Path

import pytest

from support.deployment.site import go_live


@pytest.fixture(scope="session")
def released(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return that site, which tests must copy before they change it."""
    folder = tmp_path_factory.mktemp("released")
    go_live(folder)
    return folder


@pytest.fixture
def site(released: Path, tmp_path: Path) -> Path:
    return shutil.copytree(released, tmp_path / "checkout")
