"""The systemd unit agrees with the code and the manual."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from photo_pipeline.api.server.app import ABORT_TIMEOUT_S
from photo_pipeline.roles import expand_roles
from photo_pipeline.runtime.settings import read_settings
from support.manual import blocks, page, section
from support.paths import ROOT

UNIT = (ROOT / "deploy/systemd/photo-pipeline@.service").read_text()
RECIPE = page("operations/systemd")


def option(name: str) -> str:
    (value,) = re.findall(rf"^{name}=(.*)$", UNIT, flags=re.MULTILINE)
    return value


def test_a_role_can_finish_its_photos_before_systemd_kills_it() -> None:
    assert (
        float(option("TimeoutStopSec"))
        >= read_settings({}).process.shutdown_grace_s + 2 * ABORT_TIMEOUT_S
    )
    assert option("KillMode") == "mixed"


@pytest.mark.parametrize("text", [RECIPE, page("operations/upgrade")], ids=["install", "upgrade"])
def test_documented_services_run_every_role_once(text: str) -> None:
    (services,) = re.findall(r"systemctl (?:enable --now|start) (.*)", text.replace("\\\n", ""))
    subscribers = ("notify", "archive", "monitor")
    names = re.findall(r"photo-pipeline@(\w+)", services)
    roles = [role for name in names for role in expand_roles(name, subscribers)]
    assert sorted(roles) == sorted(expand_roles("all", subscribers))


def test_recipe_writes_settings_that_suit_the_unit(tmp_path: Path) -> None:
    (commands,) = (each for each in blocks("sh", RECIPE) if " init " in each)
    commands = commands.replace(
        option("ExecStart").split()[0], f"{shlex.quote(sys.executable)} -m photo_pipeline"
    )
    commands = commands.replace("/etc/", f"{tmp_path}/etc/")
    commands = commands.replace("chgrp -R photo-pipeline", f"chgrp -R {os.getgid()}")
    commands = commands.replace("chown photo-pipeline", f"chown {os.getuid()}")
    subprocess.run(["sh", "-ec", commands], check=True, capture_output=True)

    file, _ = re.findall(r"^EnvironmentFile=(.*)$", UNIT, flags=re.MULTILINE)
    settings = read_settings({"PHOTO_SETTINGS_FILE": f"{tmp_path}{file}"})
    assert settings.store.storage_url == f"file:///var/lib/{option('StateDirectory')}/photos"
    assert Path(f"{tmp_path}{option('InaccessiblePaths').removeprefix('-')}").is_file()


def test_settings_for_several_machines_are_valid() -> None:
    (block,) = blocks("sh", section(page("operations/growing"), "Without Compose"))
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
