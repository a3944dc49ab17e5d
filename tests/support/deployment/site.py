"""Follow the manual's Compose commands in a copy of the deployment files, without an engine."""

import os
import subprocess
import sys
from pathlib import Path

from support.deployment.containers import copy_deployment
from support.manual import blocks, page
from support.paths import ROOT

WRITE_FILES, START, _, BACK_UP, *_, RESTORE_DATA = blocks("sh", page("start/going-live"))
WITHOUT_ENGINE = """
docker() {  # runs the command of "docker compose run … api init" here, and ignores all others
  while [ $# != 0 ] && [ "$1" != init ]; do shift; done
  [ $# = 0 ] || "$PYTHON" -m photo_pipeline "$@"
}
crontab() { [ "$1" = -l ] || cat >crontab; }
"""


def run_commands(checkout: Path, commands: str) -> subprocess.CompletedProcess[str]:
    variables = {
        "PATH": f"{checkout}/programs:{os.environ['PATH']}",
        "PYTHON": sys.executable,
        "PYTHONPATH": str(ROOT / "src"),
        "DOCKER_HOST": "unix:///nonexistent",  # so make-env sets a key, as on older Docker
    }
    call = ["sh", "-ec", WITHOUT_ENGINE + commands]
    return subprocess.run(
        call, cwd=checkout, env=variables, check=False, capture_output=True, text=True
    )


def follow(checkout: Path, commands: str) -> str:
    """Run *commands*, which must succeed, and return their standard output."""
    process = run_commands(checkout, commands)
    assert process.returncode == 0, process.stderr
    return process.stdout


def add_program(checkout: Path, name: str, script: str) -> None:
    """Let the commands in *checkout*, and the scripts that they call, run *script* as *name*."""
    path = checkout / "programs" / name
    path.parent.mkdir(exist_ok=True)
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


def go_live(checkout: Path) -> None:
    """Write the site of "Go live" into the empty folder *checkout*."""
    copy_deployment(checkout)
    add_program(checkout, "hostname", "echo 10.0.0.1")  # the manual's example
    printed = follow(checkout, WRITE_FILES)
    assert all(line in printed for line in START.splitlines()), "init prints other commands"
    follow(checkout, START)
    follow(checkout, BACK_UP)
