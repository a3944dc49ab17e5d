"""Install the programs that tests call, and that Debian does not have."""

import asyncio
import os
import platform
import shutil
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path
from unittest.mock import patch

import pytest

from photo_pipeline.embedded import conda_forge


@cache
def kubectl() -> Path:
    """Return kubectl, which includes kustomize. Outside CI, skip the tests if ARM lacks it."""
    if platform.machine() == "aarch64":
        on_path = shutil.which("kubectl")
        if on_path is None:
            reason = "install kubectl: conda-forge has none for ARM Linux"
            assert not os.environ.get("CI"), reason
            pytest.skip(reason, allow_module_level=True)
        return Path(on_path)
    return _install("kubectl", "kubernetes-client=1.34")


@cache
def kube_apiserver() -> Path:
    """Return the API server of Kubernetes. Skip the test on ARM."""
    if platform.machine() == "aarch64":
        pytest.skip("conda-forge has no Kubernetes for ARM Linux")
    return _install("kube-apiserver", "kubernetes-server=1.34")


@cache
def etcd() -> Path:
    """Return the database of Kubernetes."""
    return _install("etcd", "etcd=3.4")


@cache
def docker_compose() -> Path:
    """Return Docker Compose, which reads files without an engine."""
    return _install("docker-compose", "docker-compose=5.5")


@cache
def mongodump() -> Path:
    """Return the program that copies databases, with ``mongorestore`` beside it."""
    return _install("mongodump", "mongo-tools=100")


@cache
def actionlint() -> Path:
    """Return the linter for GitHub workflows, with ``shellcheck`` beside it."""
    return _install("actionlint", "actionlint-with-shellcheck=1.7")


@cache
def postgres() -> Path:
    """Return PostgreSQL with pgvector, and its tools beside it. Skip the test on ARM."""
    if platform.machine() == "aarch64":
        pytest.skip("conda-forge's pgvector for ARM Linux is untested")
    folder = conda_forge.cache_folder()
    if os.geteuid() == 0:  # it then runs as another user, who cannot read root's home
        folder = Path("/var/cache/photo-pipeline-tests")
        folder.mkdir(mode=0o755, exist_ok=True)
    with patch.object(conda_forge, "cache_folder", return_value=folder):
        return _install("postgres", "postgresql=18", "pgvector=0.8")


def _install(program: str, package: str, *plugins: str) -> Path:
    # In a thread, because the event loop of the tests belongs to this one.
    with ThreadPoolExecutor() as thread:
        installing = conda_forge.install_program(program, package, plugins=plugins)
        path = thread.submit(asyncio.run, installing).result()
    assert path is not None, "the extra embedded is missing"
    return path
