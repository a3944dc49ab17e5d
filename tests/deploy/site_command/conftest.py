"""The sites that the tests of ./photo-pipeline begin with."""

import shutil
from pathlib import Path

import pytest

from support.deployment.recorded_clone import RecordedClone, installed_clone


@pytest.fixture(scope="session")
def installed(tmp_path_factory: pytest.TempPathFactory) -> RecordedClone:
    return installed_clone(tmp_path_factory.mktemp("installed"))


@pytest.fixture
def clone(installed: RecordedClone, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Return a running site from ``install``, which is also the working folder."""
    copy = installed.copy_to(tmp_path / "my clone")
    monkeypatch.chdir(copy.folder)
    return copy


@pytest.fixture
def old_site(released: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a site from the commands of 0.8.0, which is also the working folder."""
    folder = shutil.copytree(released, tmp_path / "old site")
    monkeypatch.chdir(folder)
    return folder
