"""The audit asks about every pin of the lock file, and fails unless each of its runs passes."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from support.paths import ROOT

LOCK = ROOT / "deploy/requirements/runtime.lock"
RECORDING_PIP_AUDIT = """#!/bin/sh
case "$*" in *--strict*) ;; *) exit 2 ;; esac
for last; do :; done
if grep -q ';' "${{last#*=}}"; then exit 2; fi  # pip-audit would ignore a pin with a marker
grep -o '^[^ ]*==[^ ]*' "${{last#*=}}"
echo
! grep -q '^{failing}==' "${{last#*=}}"
"""


def audit(folder: Path, failing: str) -> subprocess.CompletedProcess[str]:
    program = folder / "pip-audit"
    program.write_text(RECORDING_PIP_AUDIT.format(failing=failing))
    program.chmod(0o755)
    command = [sys.executable, ROOT / ".ci/audit", program, LOCK]
    return subprocess.run(command, check=False, capture_output=True, text=True)


def test_every_version_is_audited(tmp_path: Path) -> None:
    result = audit(tmp_path, failing="nothing")
    assert result.returncode == 0, result.stderr
    pins = [line.split()[0] for line in LOCK.read_text().splitlines() if re.match(r"\w", line)]
    assert sorted(result.stdout.split()) == sorted(pins)
    for run in result.stdout.split("\n\n"):
        names = [pin.partition("==")[0] for pin in run.split()]
        assert len(names) == len(set(names))


@pytest.mark.parametrize("failing", ["pillow", "imagecodecs"])
def test_one_failed_run_fails_the_audit(failing: str, tmp_path: Path) -> None:
    result = audit(tmp_path, failing)
    assert result.returncode == 1
    assert "could not be audited" in result.stderr
