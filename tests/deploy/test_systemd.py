"""The systemd unit agrees with the code and the manual."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from photo_pipeline.api.server.app import ABORT_TIMEOUT_S
from photo_pipeline.roles import expand_roles
from photo_pipeline.settings import read_settings
from support.paths import ROOT

UNIT = (ROOT / "deploy/systemd/photo-pipeline@.service").read_text()
PAGE = (ROOT / "docs/operations/running.md").read_text().partition("## Several machines")[2]


def option(name: str) -> str:
    (value,) = re.findall(rf"^{name}=(.*)$", UNIT, flags=re.MULTILINE)
    return value


def test_a_role_can_finish_its_photos_before_systemd_kills_it() -> None:
    assert (
        float(option("TimeoutStopSec"))
        >= read_settings({}).process.shutdown_grace_s + 2 * ABORT_TIMEOUT_S
    )
    assert option("KillMode") == "mixed"


def test_documented_services_are_roles() -> None:
    (command,) = re.findall(r"^systemctl enable --now ([^#\n]*)", PAGE, flags=re.MULTILINE)
    for service in command.split():
        assert expand_roles(service.removeprefix("photo-pipeline@"), ("notify",))


def test_documented_settings_are_valid() -> None:
    block = PAGE.split("```sh\n")[2].split("```")[0]
    settings = read_settings(dict(line.split("=", 1) for line in block.splitlines()))
    assert settings.store.storage_url.startswith("s3://")


@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="a machine without systemd")
def test_systemd_accepts_the_unit(tmp_path: Path) -> None:
    program = tmp_path / "photo-pipeline"
    program.touch(mode=0o755)
    unit = tmp_path / "photo-pipeline@api.service"
    unit.write_text(UNIT.replace(option("ExecStart").split()[0], str(program)))
    found = subprocess.run(
        ["systemd-analyze", "verify", unit], capture_output=True, text=True, check=False
    )
    assert (found.returncode, found.stderr) == (0, "")
