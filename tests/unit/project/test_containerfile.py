"""The Containerfile agrees with the code and the locks; no container engine is needed."""

import json
import re
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

import pytest

from photo_pipeline import __version__
from photo_pipeline.detectors.models import IMAGE_MODEL, LABEL_MODEL
from photo_pipeline.roles import expand_roles
from support.deployment.containers import CONTAINERFILE, TOOLS
from support.paths import ROOT


def _instruction(name: str) -> Any:
    (found,) = re.findall(rf"^{name} (\[.*\])$", CONTAINERFILE, flags=re.MULTILINE)
    return json.loads(found)


def test_containerfile_passes_the_linter() -> None:
    result = subprocess.run(
        [TOOLS / "hadolint", ROOT / "Containerfile"], check=False, capture_output=True, text=True
    )
    assert result.returncode == 0, result.stdout + result.stderr


def test_the_image_needs_no_frontend_and_no_mounts() -> None:
    """Every builder must accept it, and pull only the base image."""
    assert not re.search(r"^# syntax|--mount|<<", CONTAINERFILE, flags=re.MULTILINE)


def test_the_base_is_a_supported_python() -> None:
    (version,) = re.findall(r"^ARG PYTHON_VERSION=(\S+)$", CONTAINERFILE, flags=re.MULTILINE)
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    assert f"Programming Language :: Python :: {version}" in project["classifiers"]
    bases = set(re.findall(r"^FROM (\S+)", CONTAINERFILE, flags=re.MULTILINE))
    assert bases == {"${BASE}", "dependencies"}


def test_image_installs_only_hashed_runtime_dependencies() -> None:
    *installs, own_packages = re.findall(r"pip .*? install((?:.*\\\n)*.*)", CONTAINERFILE)
    assert "$package" in own_packages
    locks = [re.findall(r"-r (\S+)", i) for i in installs if "-r" in i]
    assert locks == [["build.lock"], ["rattler.lock"], ["runtime.lock"]]
    assert all("--require-hashes" in i or "--no-index" in i for i in installs)


def test_the_build_backend_is_locked_as_for_development() -> None:
    def pins(lock: str) -> set[tuple[str, str]]:
        return set(re.findall(r"^([\w.-]+)==(\S+)", (ROOT / lock).read_text(), re.MULTILINE))

    build = pins("deploy/requirements/build.lock")
    assert "hatchling" in dict(build)
    assert build <= pins("deploy/requirements/dev.lock")


def test_image_label_has_the_version() -> None:
    assert f'org.opencontainers.image.version="{__version__}"' in CONTAINERFILE


def test_copied_files_are_not_ignored() -> None:
    ignore = (ROOT / ".dockerignore").read_text().split()
    for sources in re.findall(r"^COPY (?!--from)(.*) \S+$", CONTAINERFILE, flags=re.MULTILINE):
        for source in set(sources.split()) - {"sit[e]"}:
            assert (ROOT / source).exists()
            kept = (f"!{p}" for p in (Path(source), *Path(source).parents))
            assert any(pattern in ignore for pattern in kept), source


def test_by_default_the_image_runs_roles_that_exist() -> None:
    assert _instruction("ENTRYPOINT") == ["photo-pipeline"]
    option, role = _instruction("CMD")
    assert option == "--role"
    assert expand_roles(role)


def test_build_sees_no_secrets_of_the_site() -> None:
    patterns = (ROOT / ".dockerignore").read_text().splitlines()
    assert "*" in patterns
    assert [each for each in patterns if each.startswith("!site")] == ["!site/packages"]


def test_download_of_models_precedes_the_source() -> None:
    _, dependencies, _, build, _ = CONTAINERFILE.split("\nFROM ")
    before_download, _ = build.split("python fetch_hub_files.py")
    assert "COPY src" not in dependencies + before_download
    assert "photo_pipeline" not in (ROOT / "deploy/container/fetch_hub_files.py").read_text()


def test_mongo_tools_are_installed_although_rattler_crashes_at_shutdown(tmp_path: Path) -> None:
    (tmp_path / "rattler.py").write_text(
        "import atexit, os\n"
        "from unittest.mock import AsyncMock, Mock\n"
        "VirtualPackage, install, solve = Mock(), AsyncMock(), AsyncMock()\n"
        "atexit.register(os._exit, 134)\n"
    )
    script = ROOT / "deploy/container/install_from_conda_forge.py"
    call = [sys.executable, script, "mongo-tools=100", tmp_path]
    subprocess.run(call, env={"PYTHONPATH": str(tmp_path)}, check=True)


@pytest.mark.slow
def test_offline_build_stops_at_a_large_model(tmp_path: Path) -> None:
    environment = {"HOME": str(tmp_path), "PHOTO_UNDERSTANDING": "search", "HF_HUB_OFFLINE": "1"}

    def run(script: str, text: str = "") -> subprocess.CompletedProcess[str]:
        call = [sys.executable, ROOT / "deploy/container" / script]
        return subprocess.run(
            call, input=text, env=environment, check=False, capture_output=True, text=True
        )

    listed = run("list_hub_files.py").stdout
    fetched = run("fetch_hub_files.py", listed)

    is_required = {repository: required for repository, _, _, required in json.loads(listed)}
    assert not is_required[LABEL_MODEL.repository]
    assert IMAGE_MODEL.repository in fetched.stdout.splitlines()[-1]
    assert fetched.returncode == 1
    assert "deploy/models/README.md" in fetched.stderr
