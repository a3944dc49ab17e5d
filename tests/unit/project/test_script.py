"""./photo-pipeline lists every command, and applies a setting to the service of `make run`."""

import os
import re
import shutil
import signal
import subprocess
from collections.abc import AsyncIterator
from contextlib import suppress
from pathlib import Path

import pytest

from photo_pipeline.cli import commands
from support.paths import ROOT
from support.waiting import until

PYTHON = 'while [ "$1" != -- ]; do shift; done; shift; exec "$@"'
SERVICE = """
[ "$1" != check ] || { [ ! -e mistake ] || { cat mistake; exit 2; }; exit; }
[ ! -e crash ] || exit 1
echo "started with: ${PHOTO_SETTINGS_FILE:-no file}" >>starts
trap 'rm data/servers.env; exit' TERM INT
printf 'export %s\\n' "SUPERVISOR_PID=$SUPERVISOR_PID" "SERVICE_PID=$$" >ready
mv ready data/servers.env
while :; do sleep 0.05; done
"""


@pytest.fixture
async def make_run(tmp_path: Path) -> AsyncIterator[subprocess.Popen]:
    """Yield the script of `make run` in *tmp_path*, once its imitated service is ready."""
    shutil.copy(ROOT / "photo-pipeline", tmp_path)
    (tmp_path / "data/site").mkdir(parents=True)
    (tmp_path / ".venv/bin").mkdir(parents=True)
    for name, script in {"python": PYTHON, "photo-pipeline": SERVICE}.items():
        program = tmp_path / ".venv/bin" / name
        program.write_text(f"#!/bin/sh\n{script}\n")
        program.chmod(0o755)
    with _start(tmp_path) as process:
        try:
            await until((tmp_path / "data/servers.env").exists)
            yield process
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def _start(clone: Path) -> subprocess.Popen:
    # The outer shell collects the script's exit status at once, as make does.
    command = ["/bin/sh", "-c", 'sh "$0" .venv/bin data; exit', ROOT / ".ci/serve"]
    return subprocess.Popen(command, cwd=clone, env={"PATH": os.defpath}, start_new_session=True)


def _up(clone: Path) -> subprocess.CompletedProcess[str]:
    command = [clone / "photo-pipeline", "up"]
    variables = {"PATH": os.defpath}
    return subprocess.run(command, env=variables, capture_output=True, text=True, check=False)


def _starts(clone: Path) -> list[str]:
    return re.findall(r"started with: (.+)", (clone / "starts").read_text())


def test_help_lists_every_command() -> None:
    text = subprocess.check_output([ROOT / "photo-pipeline", "--help"], text=True)
    groups = text.partition("explains each of these:\n\n")[2].partition("\n\n")[0]
    listed = [name for line in groups.splitlines() for name in line.split("  ")[-1].split(",")]
    expected = [name for name in commands.app if not name.startswith("-")]
    assert sorted(map(str.strip, listed)) == sorted(expected)


@pytest.mark.usefixtures("make_run")
def test_up_restarts_the_service_with_a_new_site(tmp_path: Path) -> None:
    (tmp_path / "data/site/settings.env").touch()
    for _ in range(2):
        result = _up(tmp_path)
        assert result.returncode == 0, result.stderr
    assert _starts(tmp_path) == ["no file", "data/site/settings.env", "data/site/settings.env"]


@pytest.mark.usefixtures("make_run")
def test_up_leaves_the_service_running_after_a_mistake(tmp_path: Path) -> None:
    (tmp_path / "mistake").write_text("PHOTO_TRASH_S is invalid")
    result = _up(tmp_path)
    assert result.returncode == 1
    assert "PHOTO_TRASH_S is invalid" in result.stderr
    assert result.stderr.count("was not restarted") == 1
    assert (tmp_path / "data/servers.env").exists()
    assert len(_starts(tmp_path)) == 1


def test_up_reports_a_failed_start(make_run: subprocess.Popen, tmp_path: Path) -> None:
    (tmp_path / "crash").touch()
    result = _up(tmp_path)
    assert result.returncode == 1
    assert "has not started" in result.stderr
    assert make_run.wait() == 1
    assert "'make run' is not running" in _up(tmp_path).stderr
