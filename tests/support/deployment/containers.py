"""Read Containerfile and compose.yml."""

import json
import re
import shutil
import subprocess
import sysconfig
from functools import cache
from pathlib import Path
from typing import Any, Final

from support.paths import ROOT
from support.programs import docker_compose

TOOLS: Final = Path(sysconfig.get_path("scripts"))
CONTAINERFILE: Final = (ROOT / "Containerfile").read_text()
PER_ROLE: Final = ("compose.yml",)
SMALL: Final = ("compose.yml", "deploy/compose/small.yml")


def read_compose(*files: Path, folder: Path | None = None, **environment: str) -> dict[str, Any]:
    """Return the configuration that Compose reads from *files*, with this environment alone.

    Without *files*, Compose chooses them as it does for a user in *folder*.
    """
    options = [part for file in files for part in ("--file", str(file))]
    process = subprocess.run(
        [docker_compose(), *options, "config", "--format", "json"],
        cwd=folder,
        env={"HOME": "/nonexistent", **environment},
        check=False,
        capture_output=True,
        text=True,
    )
    assert process.returncode == 0, process.stderr
    assert not process.stderr
    result: dict[str, Any] = json.loads(process.stdout)
    return result


@cache
def pgvector_services(**environment: str) -> dict[str, Any]:
    """Return the services of compose.yml together with pgvector.yml."""
    files = (ROOT / "compose.yml", ROOT / "deploy/compose/pgvector.yml")
    compose = read_compose(*files, **{"PGVECTOR_PASSWORD": "word", **environment})
    services: dict[str, Any] = compose["services"]
    return services


def copy_deployment(checkout: Path) -> None:
    """Copy compose.yml and deploy/ to *checkout*."""
    shutil.copy(ROOT / "compose.yml", checkout)
    shutil.copytree(ROOT / "deploy", checkout / "deploy", dirs_exist_ok=True)


def role_services(services: dict[str, Any]) -> dict[str, Any]:
    """Return those of *services* that run our roles."""
    return {name: s for name, s in services.items() if "PHOTO_AMQP_URL" in s.get("environment", {})}


def image_environment() -> dict[str, str]:
    """Return the settings in the image."""
    return dict(re.findall(r"^    (PHOTO_\w+)=(\S+)", CONTAINERFILE, flags=re.MULTILINE))
