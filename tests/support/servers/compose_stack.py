"""Run compose.yml in a container engine."""

import json
import shlex
import subprocess
import time
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from support.paths import ROOT

COMMAND_TIMEOUT_S: Final = 1200  # enough for a build without cache on a slow network


@dataclass(frozen=True, slots=True)
class Stack:
    """A running Compose project with its own name and ports."""

    project: str
    url: str
    management_url: str
    environment: Mapping[str, str]
    files: tuple[str, ...]

    def compose(self, *arguments: str, files: tuple[str, ...] = ()) -> str:
        """Run ``docker compose`` on *files*, or else the project's, and return what it prints."""
        files = files or self.files
        options = [part for file in files for part in ("--file", str(ROOT / file))]
        return run(
            *("docker", "compose", "--ansi", "never", "--progress", "quiet"),
            *("--project-name", self.project, *options, *arguments),
            environment=self.environment,
        )

    def shell(self, commands: str, folder: Path) -> str:
        """Run *commands* of the manual in *folder*, with this project as Compose's default."""
        environment = {
            **self.environment,
            "COMPOSE_PROJECT_NAME": self.project,
            "COMPOSE_FILE": ":".join(str(ROOT / file) for file in self.files),
        }
        script = f"cd {shlex.quote(str(folder))}\n{commands}"
        return run("sh", "-exc", script, environment=environment)

    def up(self, *arguments: str, within_s: float, files: tuple[str, ...] = ()) -> None:
        """Start what is not running and wait until all is healthy.

        `--wait` would give up on a role that is unready for long, as on a busy machine.
        """
        self.compose("up", "--detach", *arguments, files=files)
        deadline = time.monotonic() + within_s
        while unhealthy := self.unhealthy():
            assert time.monotonic() < deadline, unhealthy
            time.sleep(1)

    def containers(self, *services: str) -> list[dict[str, Any]]:
        """Inspect the running containers of *services*, or of all services."""
        ids = self.compose("ps", "--quiet", *services).split()
        found: list[dict[str, Any]] = json.loads(run("docker", "inspect", *ids)) if ids else []
        return found

    def kill(self, *services: str, limit: int | None = None) -> None:
        """Kill containers of *services* as a power cut would."""
        ids = [container["Id"] for container in self.containers(*services)[:limit]]
        assert ids
        run("docker", "kill", *ids)

    def unhealthy(self) -> dict[str, str]:
        """Return the running containers that are not healthy, with their state."""
        states = {c["Name"]: c["State"]["Health"]["Status"] for c in self.containers()}
        return {name: state for name, state in states.items() if state != "healthy"}


def run(*command: str, environment: Mapping[str, str] | None = None, stdin: str = "") -> str:
    """Run *command* and return its output; fail with the output if it fails."""
    result = subprocess.run(
        command,
        env=environment,
        cwd=ROOT,
        input=stdin,
        check=False,
        capture_output=True,
        text=True,
        timeout=COMMAND_TIMEOUT_S,
    )
    assert result.returncode == 0, f"{shlex.join(command)}\n{result.stdout}\n{result.stderr}"
    return result.stdout


def show(text: str) -> None:
    """Print a measurement or a log; pytest shows it with `-s` or in a failure."""
    print(text)  # noqa: T201  # for whoever runs the check
