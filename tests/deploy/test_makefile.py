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
    pip_version = subprocess.check_output([venv / "bin/pip", "--version"], text=True)
    assert f"from {venv}/" in pip_version
    created_at = (venv / ".python").stat().st_mtime_ns
    assert _make(clone, ".venv/.python").returncode == 0
    assert (venv / ".python").stat().st_mtime_ns == created_at


def _wait_for(step: str) -> str:
    """Return a shell command that waits until *step* has begun, or else fails."""
    return f"timeout 60 sh -c 'until grep -qx {step} steps; do sleep 0.05; done' || exit 1"


@pytest.fixture
def fresh_machine(clone: Path) -> Path:
    """Return a clone of a user who needs sudo. Its installers only write their name to ``steps``.

    An earlier installation of RabbitMQ was interrupted, so it is repeated on any machine.
    """
    (clone / ".ci/make-venv").write_text("[ -e .venv/.python ] || touch .venv/.python")
    _write_program(clone / ".venv/bin/python", "echo python >>steps")
    _write_program(clone / ".venv/bin/photo-pipeline", "echo demo >>steps")
    _write_program(clone / "bin/id", "echo 1000")
    _write_program(clone / "bin/dpkg-query", "grep -qsx configured steps || echo unpacked")
    _write_program(clone / "bin/apt-get", "echo apt >>steps; echo configured >>steps")
    sudo = """case "$*" in
        --prompt*) echo question >>steps ;;
        *"apt-get install"*) apt-get ;;
        tee*) cat ;;
    esac"""
    _write_program(clone / "bin/sudo", sudo)
    return clone


def _steps_of_demo(clone: Path, *, error: str = "") -> list[str]:
    """Run ``make demo``, which must fail with *error* if that is given; return the new steps."""
    steps = clone / "steps"
    steps.touch()
    earlier = len(steps.read_text().split())
    result = _make(clone, "demo")
    assert bool(result.returncode) == bool(error), result.stderr
    assert error in result.stderr
    return steps.read_text().split()[earlier:]


def test_sudo_asks_before_both_installations_overlap(fresh_machine: Path) -> None:
    _write_program(fresh_machine / ".venv/bin/python", f"echo python >>steps; {_wait_for('apt')}")
    _write_program(fresh_machine / "bin/apt-get", f"echo apt >>steps; {_wait_for('python')}")
    steps = _steps_of_demo(fresh_machine)
    assert steps[0] == "question"
    assert steps[-1] == "demo"


def test_second_demo_needs_neither_sudo_nor_an_installation(fresh_machine: Path) -> None:
    _write_program(fresh_machine / "bin/rabbitmq-server", "")
    _steps_of_demo(fresh_machine)
    assert _steps_of_demo(fresh_machine) == ["demo"]


def test_refused_sudo_gets_a_remedy(fresh_machine: Path) -> None:
    _write_program(fresh_machine / "bin/sudo", "exit 1")
    assert _steps_of_demo(fresh_machine, error="as root: apt-get install rabbitmq-server") == []


@pytest.mark.parametrize(
    ("program", "error", "repeated", "kept"),
    [
        ("bin/apt-get", "could not install these packages: rabbitmq-server", "apt", "python"),
        (".venv/bin/python", ".venv/.embedded", "python", "apt"),
    ],
)
def test_only_the_failed_installation_is_repeated(
    fresh_machine: Path, program: str, error: str, repeated: str, kept: str
) -> None:
    _write_program(fresh_machine / "bin/rabbitmq-server", "")
    working = (fresh_machine / program).read_text()
    # It fails once the other installation has begun, which make then lets finish.
    _write_program(fresh_machine / program, f"{_wait_for(kept)}; exit 1")
    assert "demo" not in _steps_of_demo(fresh_machine, error=error)
    (fresh_machine / program).write_text(working)
    steps = _steps_of_demo(fresh_machine)
    assert repeated in steps
    assert kept not in steps


def _trash_of(clone: Path, target: str, *arguments: str) -> str:
    return _setting_of(clone, "PHOTO_TRASH_S", target, *arguments)


def _setting_of(clone: Path, name: str, target: str, *arguments: str) -> str:
    """Run *target* without installing anything, and return the service's setting *name*."""
    script = f'mkdir -p data/mongod data/photos/originals; printf %s "${name}" >seen'
    _write_program(clone / ".venv/bin/photo-pipeline", script)
    result = _make(clone, "--old-file=installed", target, *arguments)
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


@pytest.mark.parametrize("first_target", ["run", "demo"])
def test_owners_take_turns_in_a_new_data_folder(clone: Path, first_target: str) -> None:
    name = "PHOTO_OWNER_MAX_QUEUED"
    _setting_of(clone, name, first_target)
    assert _setting_of(clone, name, "run") == "10"
    assert _setting_of(clone, name, "run", f"{name}=0") == "0"


def test_existing_data_folder_keeps_the_order_of_uploads(clone: Path) -> None:
    (clone / "data/mongod").mkdir(parents=True)
    assert _setting_of(clone, "PHOTO_OWNER_MAX_QUEUED", "run") == "0"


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


@pytest.mark.parametrize(
    ("name", "text", "encoding"),
    [
        ("PHOTO_UNDERSTANDING", "PHOTO_UNDERSTANDING=off\r\n", "utf-8-sig"),
        ("PHOTO_TRASH_S", "# A month.\n  export PHOTO_TRASH_S = 30d", "utf-8"),
        ("PHOTO_SIGNING_SECRETS", "PHOTO_SIGNING_SECRETS='mine'\n", "utf-16"),
        ("PHOTO_SIGNING_SECRETS", "PHOTO_SIGNING_SECRETS_FILE=mine\n", "utf-8"),
        ("PHOTO_OWNER_MAX_QUEUED", "PHOTO_OWNER_MAX_QUEUED=5\n", "utf-8"),
        ("PHOTO_LOG_LEVEL", "PHOTO_LOG_LEVEL=info\n", "utf-8"),
    ],
)
def test_run_does_not_override_the_settings_file(
    clone: Path, name: str, text: str, encoding: str
) -> None:
    (clone / "my settings.env").write_text(text, encoding=encoding)
    assert _setting_of(clone, name, "run", "PHOTO_SETTINGS_FILE=my settings.env") == ""


def test_run_keeps_the_defaults_that_the_settings_file_lacks(clone: Path) -> None:
    (clone / "settings.env").write_text("# PHOTO_UNDERSTANDING=off\nPHOTO_TRASH_S=30d\n")
    with_file = "PHOTO_SETTINGS_FILE=settings.env"
    assert _setting_of(clone, "PHOTO_UNDERSTANDING", "run", with_file) == "search"
    assert _trash_of(clone, "run", with_file, "PHOTO_TRASH_S=60") == "60"


def test_run_with_a_settings_file_submits_no_samples(clone: Path) -> None:
    """A site with API keys would refuse them."""
    _write_program(clone / ".venv/bin/photo-pipeline", 'echo "$@"')
    result = _make(clone, "--old-file=installed", "run", "PHOTO_SETTINGS_FILE=settings.env")
    assert "--role all --embedded" in result.stdout
