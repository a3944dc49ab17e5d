"""The Makefile checks the system before it installs anything, and deletes no photos."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from support.paths import ROOT

OLD_PYTHON = "echo 3.10"


@pytest.fixture
def clone(tmp_path: Path) -> Path:
    """Return a folder with the files that the Makefile needs."""
    for name in ("Makefile", "pyproject.toml"):
        shutil.copy(ROOT / name, tmp_path)
    for name in (".ci", "deploy/requirements"):
        shutil.copytree(ROOT / name, tmp_path / name)
    return tmp_path


def _write_program(path: Path, script: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


def _make(clone: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run make with the programs in ``bin``, and without the variables of an outer make."""
    environment = {"PATH": f"{clone / 'bin'}:{os.environ['PATH']}"}
    command = ["make", *arguments]
    return subprocess.run(
        command, cwd=clone, env=environment, capture_output=True, text=True, check=False
    )


@pytest.mark.parametrize("target", ["demo", "test"])
@pytest.mark.parametrize(
    ("program", "script", "remedy"),
    [
        ("python3", OLD_PYTHON, "PYTHON=python3.11"),
        ("python3", "exit 127", "PYTHON=python3.11"),
        ("python3", "case $2 in *venv*) exit 1;; esac; echo 3.12", "install python3.12-venv"),
        ("uname", "echo Darwin", "Docker Compose"),
        ("getconf", "echo glibc 2.17", "Docker Compose"),
    ],
)
def test_unsupported_system_gets_a_remedy(
    clone: Path, target: str, program: str, script: str, remedy: str
) -> None:
    _write_program(clone / "bin" / program, script)
    result = _make(clone, target)
    assert result.returncode != 0
    assert remedy in result.stderr
    assert not (clone / ".venv").exists()


@pytest.mark.slow
def test_environment_of_an_old_python_is_replaced_once(clone: Path) -> None:
    venv = clone / ".venv"
    _write_program(venv / "bin/python", OLD_PYTHON)
    for name in ("pyvenv.cfg", ".python", ".embedded"):
        (venv / name).touch()
    assert "too old" in _make(clone, ".venv/.python", f"PYTHON={sys.executable}").stdout
    assert (venv / "bin/python").resolve() == Path(sys.executable).resolve()
    assert not (venv / ".embedded").exists()
    created_at = (venv / ".python").stat().st_mtime_ns
    assert _make(clone, ".venv/.python").returncode == 0
    assert (venv / ".python").stat().st_mtime_ns == created_at


def _trash_of(clone: Path, target: str, *arguments: str) -> str:
    return _setting_of(clone, "PHOTO_TRASH_S", target, *arguments)


def _setting_of(clone: Path, name: str, target: str, *arguments: str) -> str:
    """Run *target* without installing anything, and return the service's setting *name*."""
    script = f'mkdir -p data/mongod data/photos/originals; printf %s "${name}" >seen'
    _write_program(clone / ".venv/bin/photo-pipeline", script)
    installed = ("--old-file=.venv/.embedded", "--old-file=servers")
    result = _make(clone, *installed, target, *arguments)
    assert result.returncode == 0, result.stderr
    return (clone / "seen").read_text()


def test_new_data_folder_gets_and_keeps_the_trash(clone: Path) -> None:
    assert _trash_of(clone, "run") == "604800"
    assert _trash_of(clone, "run", "PHOTO_TRASH_S=0") == "0"
    assert _trash_of(clone, "run") == "604800"
    assert (clone / "data").stat().st_mode & 0o777 == 0o700


def test_data_folder_of_the_demo_gets_the_trash(clone: Path) -> None:
    _trash_of(clone, "demo")
    assert _trash_of(clone, "run") == "604800"


def test_existing_data_folder_gets_no_trash(clone: Path) -> None:
    (clone / "data/mongod").mkdir(parents=True)
    assert _trash_of(clone, "run") == "0"
    assert _trash_of(clone, "run", "PHOTO_TRASH_S=60") == "60"


def test_clean_keeps_the_photos(clone: Path) -> None:
    (clone / ".venv").mkdir()
    (clone / "data/photos").mkdir(parents=True)
    assert _make(clone, "clean").returncode == 0
    assert not (clone / ".venv").exists()
    assert (clone / "data/photos").is_dir()


def test_run_keeps_a_signing_secret_unless_one_is_given(clone: Path) -> None:
    name = "PHOTO_SIGNING_SECRETS"
    secret = _setting_of(clone, name, "run")
    assert len(secret) == 64
    assert _setting_of(clone, name, "run") == secret
    assert _setting_of(clone, name, "run", f"{name}=mine") == "mine"
    assert _setting_of(clone, name, "run", f"{name}_FILE=mine") == ""
    assert (clone / "data/signing-secret").stat().st_mode & 0o777 == 0o600
