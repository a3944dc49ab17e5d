"""The Makefile installs with uv from the index that pip is configured for, or else with pip."""

import json
import os
import subprocess
import venv
from dataclasses import dataclass
from pathlib import Path

import pytest

from support.paths import ROOT

pytestmark = pytest.mark.slow

LOCK = "--requirement=app.lock"
# Both installers record their calls, and do what the file with their name says.
INSTALLER = """
import json, os, pathlib, signal, sys
name = pathlib.Path(sys.argv[0]).stem
if "config" in sys.argv:
    print(pathlib.Path("settings").read_text())
    sys.exit()
with open("calls", "a") as calls:
    print(json.dumps([name, sys.argv[1:], dict(os.environ)]), file=calls)
if (behaviour := pathlib.Path(f"{name}-does")).exists():
    exec(behaviour.read_text())
"""


@dataclass(frozen=True)
class Call:
    installer: str
    arguments: list[str]
    environment: dict[str, str]


@dataclass(frozen=True)
class Run:
    status: int
    errors: str
    calls: list[Call]

    @property
    def calls_with_lock(self) -> list[Call]:
        return [call for call in self.calls if LOCK in call.arguments]


@pytest.fixture
def project(tmp_path: Path) -> Path:
    venv.create(tmp_path / "venv", symlinks=True)
    (tmp_path / "pip.py").write_text(INSTALLER)  # "python -m pip" finds it in the current folder
    uv = tmp_path / "venv/bin/uv"
    uv.write_text(f"#!/usr/bin/env python{INSTALLER}")
    uv.chmod(0o755)
    return tmp_path


def _install(project: Path, *settings: str) -> Run:
    """Run the script; *settings* are the lines that ``pip config list`` prints."""
    (project / "settings").write_text("\n".join(settings))
    (project / "calls").write_text("")
    result = subprocess.run(
        [project / "venv/bin/python", ROOT / ".ci/install-locked", "app.lock"],
        cwd=project,
        env={"PATH": f"{project}/venv/bin:{os.defpath}"},
        capture_output=True,
        text=True,
        check=False,
    )
    calls = [Call(*json.loads(line)) for line in (project / "calls").read_text().splitlines()]
    return Run(result.returncode, result.stderr, calls)


def test_uv_gets_the_indexes_of_pip(project: Path) -> None:
    run = _install(
        project,
        ":env:.index-url='https://user:secret@mirror.example/simple'",
        ":env:.extra-index-url=''",
        "download.extra-index-url='https://download.example'",
        "global.extra-index-url='https://global.example'",
        r"global.find-links='\n/wheels\n/more'",
        "global.index-url='https://global.example'",
        "global.timeout='60'",
        r"install.extra-index-url='https://a.example\nhttps://b.example'",
    )
    assert (run.status, run.errors) == (0, "")
    (call,) = run.calls_with_lock
    assert call.installer == "uv"
    assert "--require-hashes" in call.arguments
    assert "secret" not in str(call.arguments)
    assert call.environment["UV_DEFAULT_INDEX"] == "https://user:secret@mirror.example/simple"
    assert call.environment["UV_INDEX"] == "https://a.example https://b.example"
    assert call.environment["UV_FIND_LINKS"] == "/wheels,/more"


@pytest.mark.parametrize("setting", ["no-index", "proxy"])
def test_pip_installs_if_uv_would_ignore_a_setting(project: Path, setting: str) -> None:
    run = _install(project, f"global.{setting}='1'")
    assert run.status == 0
    assert setting in run.errors
    assert {call.installer for call in run.calls} == {"pip"}
    assert len(run.calls_with_lock) == 1


@pytest.mark.parametrize(
    ("installer", "failing_option"),
    [
        ("pip", "--requirement=deploy/requirements/uv.lock"),
        ("uv", "--constraint=limits.txt"),
        ("uv", "--require-hashes"),
    ],
)
def test_pip_takes_over_from_uv(project: Path, installer: str, failing_option: str) -> None:
    (project / f"{installer}-does").write_text(f"sys.exit({failing_option!r} in sys.argv)")
    run = _install(project, "global.constraint='limits.txt'")
    assert run.status == 0
    assert "installing with pip" in run.errors
    packages, own_package = run.calls[-2:]
    assert (packages.installer, own_package.installer) == ("pip", "pip")
    assert {"--require-hashes", LOCK} <= set(packages.arguments)
    assert "--editable" in own_package.arguments


def test_failure_of_both_installers_names_the_step(project: Path) -> None:
    (project / "pip-does").write_text("sys.exit(1)")
    run = _install(project)
    assert run.status == 1
    assert "installing the Python packages failed" in run.errors


def test_packages_are_installed_again_once_after_a_killed_run(project: Path) -> None:
    (project / "uv-does").write_text("os.kill(os.getppid(), signal.SIGKILL)")
    assert _install(project).status != 0
    (project / "uv-does").unlink()
    (repeated,) = _install(project).calls_with_lock
    assert "--force-reinstall" in repeated.arguments
    (later,) = _install(project).calls_with_lock
    assert "--force-reinstall" not in later.arguments


def test_byte_code_is_compiled_despite_a_broken_file(project: Path) -> None:
    (packages,) = project.glob("venv/lib/python*/site-packages")
    (packages / "template.py").write_text("{% if %}")
    (packages / "module.py").write_text("VALUE = 1")
    run = _install(project)
    assert (run.status, run.errors) == (0, "")
    assert list(packages.glob("__pycache__/module.*.pyc"))
