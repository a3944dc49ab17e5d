"""The Makefile checks the system before it installs anything, and deletes no photos."""

import os
import shutil
import subprocess
import sys
from contextlib import chdir
from operator import attrgetter
from pathlib import Path
from unittest.mock import patch

import pytest

from photo_pipeline.runtime.settings import Settings, read_settings
from photo_pipeline.runtime.settings.sections import SECTIONS
from support.paths import ROOT

MY_SECRET = "mine" * 8
VERSION = (ROOT / ".python-version").read_text().strip()
OLD_PYTHON = "echo 3.11"
SKIP_DEFAULTS = 'while [ "$1" != -- ]; do shift; done; shift; exec "$@"'
"""Replaces ``.ci/with-defaults`` where the defaults do not matter, because Python starts slowly."""


@pytest.fixture
def clone(tmp_path: Path) -> Path:
    """Return a folder with the files that the Makefile needs."""
    for name in (".python-version", "Makefile", "pyproject.toml"):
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
        ("my-python", OLD_PYTHON, "Leave out PYTHON"),
        ("my-python", "exit 127", "Leave out PYTHON"),
        ("my-python", f"case $2 in *venv*) exit 1;; esac; echo {VERSION}", f"{VERSION}-venv"),
        ("uname", "echo Darwin", "Docker Compose"),
        ("getconf", "echo glibc 2.17", "Docker Compose"),
    ],
)
def test_unsupported_system_gets_a_remedy(
    clone: Path, target: str, program: str, script: str, remedy: str
) -> None:
    _write_program(clone / "bin" / program, script)
    result = _make(clone, target, "PYTHON=my-python")
    assert result.returncode != 0
    assert remedy in result.stderr
    assert not (clone / ".venv").exists()


@pytest.mark.parametrize(
    ("script", "remedy"),
    [
        ("exit 127", "apt-get install python3-venv"),
        ('[ "$1" = -c ]', f"install python{VERSION} yourself"),
    ],
)
def test_python_that_cannot_be_installed_gets_a_remedy(
    clone: Path, script: str, remedy: str
) -> None:
    _write_program(clone / f"bin/python{VERSION}", "exit 127")
    _write_program(clone / "bin/python3", script)
    result = _make(clone, "demo", f"XDG_CACHE_HOME={clone}")
    assert result.returncode != 0
    assert remedy in result.stderr
    assert not (clone / ".venv").exists()


@pytest.mark.slow
def test_environment_of_an_old_python_is_replaced_once(clone: Path) -> None:
    venv = clone / ".venv"
    _write_program(venv / "bin/python", OLD_PYTHON)
    for name in ("pyvenv.cfg", ".python", ".embedded"):
        (venv / name).touch()
    assert "replacing .venv" in _make(clone, ".venv/.python", f"PYTHON={sys.executable}").stdout
    assert (venv / "bin/python").resolve() == Path(sys.executable).resolve()
    assert not (venv / ".embedded").exists()
    pip_version = subprocess.check_output([venv / "bin/pip", "--version"], text=True)
    assert f"from {venv}/" in pip_version
    created_at = (venv / ".python").stat().st_mtime_ns
    assert _make(clone, ".venv/.python").returncode == 0
    assert (venv / ".python").stat().st_mtime_ns == created_at


@pytest.fixture
def fresh_machine(clone: Path) -> Path:
    """Return a clone of a user who needs sudo. Its installers only write their name to ``steps``.

    An earlier installation of RabbitMQ was interrupted, so apt repeats it on any machine.
    """
    (clone / ".ci/make-venv").write_text("[ -e .venv/.python ] || touch .venv/.python")
    python = f"""case $1 in
        *with-defaults) {SKIP_DEFAULTS} ;;
        *rabbitmq) [ ! -e offline ] ;;
        *) echo python >>steps ;;
    esac"""
    _write_program(clone / ".venv/bin/python", python)
    demo = "[ ! -e offline ] || grep -qx apt steps || exit 1; echo demo >>steps"
    _write_program(clone / ".venv/bin/photo-pipeline", demo)
    _write_program(clone / "bin/id", "echo ${USER_ID:-1000}")
    _write_program(clone / "bin/dpkg", "")
    _write_program(clone / "bin/dpkg-query", "grep -qsx apt steps || echo unpacked")
    _write_program(clone / "bin/apt-get", "echo apt >>steps")
    _write_program(clone / "bin/rabbitmq-server", "")
    _write_program(clone / "bin/systemctl", 'echo "$@" >>services')
    sudo = """case $1 in
        --prompt) echo question >>steps ;;
        *) USER_ID=0 exec "$@" ;;
    esac"""
    _write_program(clone / "bin/sudo", sudo)
    return clone


@pytest.fixture
def needs_apt(fresh_machine: Path) -> Path:
    """Return a clone in which conda-forge's RabbitMQ cannot be installed."""
    (fresh_machine / "offline").touch()
    return fresh_machine


def _steps_of_demo(clone: Path, target: str = "demo", *, error: str = "") -> list[str]:
    """Make *target*, which must fail with *error* if that is given; return the new steps."""
    steps = clone / "steps"
    steps.touch()
    earlier = len(steps.read_text().split())
    result = _make(clone, target)
    assert bool(result.returncode) == bool(error), result.stderr
    assert error in result.stderr
    return steps.read_text().split()[earlier:]


@pytest.mark.parametrize("target", ["demo", "run"])
def test_first_run_needs_no_root(fresh_machine: Path, target: str) -> None:
    assert _steps_of_demo(fresh_machine, target) == ["python", "demo"]
    assert _steps_of_demo(fresh_machine, target) == ["demo"]


@pytest.mark.parametrize("target", ["demo", "run"])
def test_apt_is_the_fallback_and_runs_once(needs_apt: Path, target: str) -> None:
    assert _steps_of_demo(needs_apt, target) == ["python", "question", "apt", "demo"]
    assert _steps_of_demo(needs_apt, target) == ["demo"]


def test_demo_ends_by_naming_the_next_command(fresh_machine: Path) -> None:
    assert _make(fresh_machine, "demo").stdout.endswith(": make run\n")


def test_demo_that_fails_for_another_reason_does_not_use_apt(fresh_machine: Path) -> None:
    _write_program(fresh_machine / ".venv/bin/photo-pipeline", "echo port in use >&2; exit 1")
    assert _steps_of_demo(fresh_machine, error="port in use") == ["python"]


def test_refused_sudo_gets_a_remedy(needs_apt: Path) -> None:
    _write_program(needs_apt / "bin/sudo", "exit 1")
    steps = _steps_of_demo(needs_apt, error="as root: apt-get install rabbitmq-server")
    assert steps == ["python"]


@pytest.mark.parametrize(
    ("program", "error", "first_repeated"),
    [
        ("bin/apt-get", "could not install these packages: rabbitmq-server", "question"),
        (".venv/bin/python", ".venv/.embedded", "python"),
    ],
)
def test_installation_resumes_at_the_failed_step(
    needs_apt: Path, program: str, error: str, first_repeated: str
) -> None:
    working = (needs_apt / program).read_text()
    _write_program(needs_apt / program, "exit 1")
    assert "demo" not in _steps_of_demo(needs_apt, error=error)
    (needs_apt / program).write_text(working)
    steps = _steps_of_demo(needs_apt)
    assert steps[0] == first_repeated
    assert steps[-2:] == ["apt", "demo"]


def test_apt_waits_for_its_lock(needs_apt: Path) -> None:
    apt = """echo >>attempts
    [ "$(wc -l <attempts)" -lt 5 ] || exec echo apt >>steps
    echo "E: Could not get lock /var/lib/dpkg/lock-frontend" >&2
    exit 100"""
    _write_program(needs_apt / "bin/apt-get", apt)
    _write_program(needs_apt / "bin/sleep", "")
    result = _make(needs_apt, "demo")
    assert result.returncode == 0, result.stderr
    assert result.stdout.count("waiting for another installation") == 1


def test_apt_installs_despite_a_dead_source(needs_apt: Path) -> None:
    apt = (
        'case "$*" in *update) touch lists; exit 100 ;; *) [ -e lists ] && echo apt >>steps ;; esac'
    )
    _write_program(needs_apt / "bin/apt-get", apt)
    assert _steps_of_demo(needs_apt)[-1] == "demo"


@pytest.mark.parametrize("ending", ["exit 0", "exit 100", "kill -HUP $PPID", "kill -TERM $PPID"])
def test_apt_leaves_no_service_and_no_file(needs_apt: Path, ending: str) -> None:
    apt = f"""for argument; do
        case $argument in DPkg::Path=*) PATH=${{argument#*=}} ;; esac
    done
    realpath "$(command -v invoke-rc.d)" "$(command -v deb-systemd-invoke)" >starters
    {ending}"""
    _write_program(needs_apt / "bin/apt-get", apt)
    temporary = needs_apt / "tmp"
    temporary.mkdir()
    _make(needs_apt, "demo", f"TMPDIR={temporary}")
    assert (needs_apt / "starters").read_text().split() == [os.path.realpath("/bin/true")] * 2
    assert "disable rabbitmq-server.service" in (needs_apt / "services").read_text()
    assert list(temporary.iterdir()) == []


def _settings_of(clone: Path, target: str, *arguments: str) -> Settings:
    """Run *target* without installing anything, and return the settings that the service reads."""
    script = "mkdir -p data/mongod data/photos/originals; env >seen"
    _write_program(clone / ".venv/bin/photo-pipeline", script)
    if not (clone / ".venv/bin/python").exists():
        _write_program(clone / ".venv/bin/python", SKIP_DEFAULTS)
    result = _make(clone, "--old-file=installed", "--old-file=.venv/.embedded", target, *arguments)
    assert result.returncode == 0, result.stderr
    variables = dict(line.split("=", 1) for line in (clone / "seen").read_text().splitlines())
    with chdir(clone), patch.dict(os.environ, variables, clear=True):
        return read_settings()


@pytest.fixture
def real_python(clone: Path) -> None:
    _write_program(clone / ".venv/bin/python", f'exec "{sys.executable}" "$@"')


def test_run_uses_the_site_of_the_quickstart_unless_a_file_is_named(clone: Path) -> None:
    assert _settings_of(clone, "run").access.api_keys_file is None
    (clone / "data/site").mkdir()
    (clone / "data/site/settings.env").write_text("PHOTO_API_KEYS_FILE=/site/keys\n")
    (clone / "other.env").write_text("PHOTO_API_KEYS_FILE=/other/keys\n")
    assert _settings_of(clone, "run").access.api_keys_file == Path("/site/keys")
    other = _settings_of(clone, "run", "PHOTO_SETTINGS_FILE=other.env")
    assert other.access.api_keys_file == Path("/other/keys")


def test_clean_keeps_the_photos(clone: Path) -> None:
    (clone / ".venv").mkdir()
    (clone / "data/photos").mkdir(parents=True)
    assert _make(clone, "clean").returncode == 0
    assert not (clone / ".venv").exists()
    assert (clone / "data/photos").is_dir()


@pytest.mark.slow_variants
@pytest.mark.usefixtures("real_python")
@pytest.mark.parametrize(
    ("name", "text", "encoding"),
    [
        ("PHOTO_UNDERSTANDING", "PHOTO_UNDERSTANDING=off\r\n", "utf-8-sig"),
        ("PHOTO_TRASH_S", "# A month.\n  export PHOTO_TRASH_S = 30d", "utf-8"),
        ("PHOTO_SIGNING_SECRETS", f"PHOTO_SIGNING_SECRETS='{MY_SECRET}'\n", "utf-16"),
        ("PHOTO_SIGNING_SECRETS", "PHOTO_SIGNING_SECRETS_FILE=mine\n", "utf-8"),
        ("PHOTO_OWNER_MAX_QUEUED", "PHOTO_OWNER_MAX_QUEUED=5\n", "utf-8"),
        ("PHOTO_LOG_LEVEL", "PHOTO_LOG_LEVEL=info\n", "utf-8"),
    ],
)
def test_run_does_not_override_the_settings_file(
    clone: Path, name: str, text: str, encoding: str
) -> None:
    (clone / "my settings.env").write_text(text, encoding=encoding)
    (clone / "mine").write_text(MY_SECRET)
    with chdir(clone):
        of_file = read_settings({"PHOTO_SETTINGS_FILE": "my settings.env"})
    of_run = _settings_of(clone, "run", "PHOTO_SETTINGS_FILE=my settings.env")
    field = name.removeprefix("PHOTO_").lower()
    (section,) = (each for each, model in SECTIONS.items() if field in model.model_fields)
    value_in = attrgetter(f"{section}.{field}")
    assert value_in(of_run) == value_in(of_file)


@pytest.mark.usefixtures("real_python")
def test_run_keeps_the_defaults_that_the_settings_file_lacks(clone: Path) -> None:
    (clone / "settings.env").write_text("# PHOTO_UNDERSTANDING=off\nPHOTO_TRASH_S=30d\n")
    settings = _settings_of(clone, "run", "PHOTO_SETTINGS_FILE=settings.env", "PHOTO_TRASH_S=60")
    assert settings.work.understanding == "search"
    assert settings.process.log_level == "warning"
    assert settings.store.trash_s == 60


@pytest.mark.usefixtures("real_python")
def test_run_with_a_settings_file_submits_no_samples(clone: Path) -> None:
    """A site with API keys would refuse them."""
    _write_program(clone / ".venv/bin/photo-pipeline", 'echo "$@"')
    result = _make(clone, "--old-file=installed", "run", "PHOTO_SETTINGS_FILE=settings.env")
    assert "--role all --embedded" in result.stdout
