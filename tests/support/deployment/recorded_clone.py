"""Run ``./photo-pipeline`` in a clone whose Docker only records what it is asked to start.

Compose itself resolves every configuration, git is real, and so are the steps that read and write
the site's files. The steps are forks, unless a test sets STEP_PYTHON to a real interpreter.
tests/containers runs the script with an engine.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from photo_pipeline.site.clone import DOT_ENV, NEXT_DOT_ENV
from photo_pipeline.site.preparation import prepare
from support.deployment.containers import copy_deployment, read_compose
from support.deployment.site import add_program
from support.manual import blocks, page
from support.paths import ROOT
from support.programs import docker_compose
from support.servers.forked_python import forked_python

INSTALL: Final = blocks("sh", page("start/going-live"))[0].strip()
BACKUP_SECRET: Final = "secret-of-the-backups"  # noqa: S105  # of no bucket
HEARTBEAT_URL: Final = "https://monitor.example/ping/secret-path"
ANSWERS: Final = f"backup-id\n{BACKUP_SECRET}\n{HEARTBEAT_URL}\n"

DOCKER: Final = r"""
state=$(dirname "$0")/state
call=$(echo "docker $*" | sed -E 's/ --progress quiet//; s/^docker run .*site_steps/step/')
echo "$call" >>"$state/calls"
if [ "$(wc -l <"$state/calls")" = "${INTERRUPT_AT:-}" ]; then
  kill -s "$SIGNAL" 0
  exit 130
fi
case $call in ${FAIL_AT:-nothing})
  printf %s "${FAIL_AFTER:-}"
  echo "the planted failure" >&2
  exit "${FAIL_WITH:-1}" ;;
esac
case $call in
  "docker compose version --short") echo "${COMPOSE_VERSION:-2.26.1}" ;;
  "docker compose "*" deploy/base/image.yml config --images")
    # The script asks before each step. Compose answers once for the same files and variable.
    inputs=$(cat .env deploy/base/image.yml 2>&1; echo "${PIPELINE_IMAGE:-}")
    if [ "$inputs" != "$(cat "$state/image-inputs" 2>/dev/null)" ]; then
      shift
      name=$("$COMPOSE" "$@") || exit
      echo "$name" >"$state/image-name"
      printf '%s\n' "$inputs" >"$state/image-inputs"
    fi
    cat "$state/image-name" ;;
  "docker compose"*" config"*) shift; exec "$COMPOSE" "$@" ;;
  "docker info "*) echo "${SECURITY_OPTIONS:-[name=seccomp,profile=builtin]}" ;;
  "docker inspect --format {{.Image}} "*) echo sha256:running ;;
  "docker inspect --format {{.Config.Image}} "*) echo photo-pipeline:running ;;
  "docker compose restart rabbitmq") rm -f "$state/stuck-broker" "$state/queues-until-restart" ;;
  *" list_queues "*) cat "$state"/queues* ;;
  "docker compose exec -T rabbitmq sh "*) [ ! -e "$state/stuck-broker" ] ;;
  *" preflight "*)
    [ ! -e "$state/preflight-status" ] || exit "$(cat "$state/preflight-status")"
    [ ! -e "$state/stuck-broker" ] ;;
  "docker volume inspect "*) [ -e "$state/volumes" ] ;;
  "step ready") [ -e "$state/image" ] ;;
  "step "*)
    while [ "$1" != photo_pipeline.cli.site_steps ]; do shift; done
    shift
    exec "$STEP_PYTHON" -m support.deployment.steps_without_servers "$@" ;;
  *" build "*) touch "$state/image" ;;
  "docker compose up "* | "docker compose start "*)
    touch "$state/volumes" "$state/running"
    echo "${API_ADDRESS:-}" >"$state/address" ;;
  "docker compose stop"*) rm -f "$state/running" ;;
  "docker compose ps --services"*) [ ! -e "$state/running" ] || printf '%s\n' api mongo nightly ;;
  "docker compose ps --format"*Health*) cat "$state/health" 2>/dev/null || true ;;
  "docker compose ps --format"*) ;;
  "docker compose ps "*) [ ! -e "$state/running" ] || echo container ;;
  *" authenticate_user "* | "docker compose exec -T mongo "*)
    [ -e "$state/default-passwords" ] ;;
  "docker compose run "*) printenv PHOTO_API_KEY >"$state/key" || true ;;
esac
"""
SSH: Final = (
    'cd "$(dirname "$0")/../../$1" && shift && PATH=$PWD/photo-pipeline/programs:$PATH "$@"'
)
"""Runs the command in the folder beside the clone that has the host's name."""


@dataclass(frozen=True, slots=True)
class CommandResult:
    status: int
    output: str
    calls: list[str]

    def position(self, text: str) -> int:
        """Return the index of the first call that has *text*."""
        found = [index for index, call in enumerate(self.calls) if text in call]
        assert found, f"no call has {text!r}:\n" + "\n".join(self.calls)
        return found[0]

    def has_order(self, *texts: str) -> bool:
        positions = list(map(self.position, texts))
        return positions == sorted(set(positions))

    @property
    def touched_containers(self) -> bool:
        verbs = ("up", "stop", "down", "start", "restart", "rm", "kill")
        return any(
            call.startswith(f"docker compose {verb}") for verb in verbs for call in self.calls
        )


@dataclass(frozen=True, slots=True)
class RecordedClone:
    folder: Path

    @property
    def state(self) -> Path:
        """The folder whose files say what the engine would have."""
        return self.folder / "programs/state"

    @property
    def is_running(self) -> bool:
        return (self.state / "running").exists()

    def add_programs(self) -> None:
        add_program(self.folder, "docker", DOCKER)
        add_program(self.folder, "ssh", SSH)
        self.state.mkdir(exist_ok=True)

    def run(self, commands: str, answers: str = "", **variables: str) -> CommandResult:
        (self.state / "calls").write_text("")
        environment = {
            "PATH": f"{self.folder}/programs:{os.environ['PATH']}",
            "HOME": "/nonexistent",
            "PYTHON": sys.executable,
            "STEP_PYTHON": str(forked_python()),
            "PYTHONPATH": f"{ROOT / 'src'}:{ROOT / 'tests'}",
            "COMPOSE": str(docker_compose()),
            **{f"GIT_{who}_NAME": "Test" for who in ("AUTHOR", "COMMITTER")},
            **{f"GIT_{who}_EMAIL": "test@example.org" for who in ("AUTHOR", "COMMITTER")},
            **variables,
        }
        process = subprocess.run(
            ["/bin/sh", "-ec", commands],
            cwd=self.folder,
            env=environment,
            input=answers,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
            start_new_session=True,  # so that an interruption reaches no other process
        )
        calls = (self.state / "calls").read_text().splitlines()
        return CommandResult(process.returncode, process.stdout, calls)

    def succeed(self, commands: str, answers: str = "", **variables: str) -> CommandResult:
        result = self.run(commands, answers, **variables)
        assert result.status == 0, result.output
        return result

    def add_settings(self, *lines: str) -> None:
        with (self.folder / "site/settings.env").open("a") as file:
            file.writelines(f"{line}\n" for line in lines)

    def set_options(self, value: str) -> None:
        """Replace the line SITE_OPTIONS; *value* is as it would be typed."""
        settings = self.folder / "site/settings.env"
        line = re.compile("^SITE_OPTIONS=.*", re.MULTILINE)
        settings.write_text(line.sub(f"SITE_OPTIONS={value}", settings.read_text()))

    def services(self) -> dict[str, Any]:
        """Return what a bare ``docker compose`` would run."""
        return read_compose(folder=self.folder)["services"]

    def copy_to(self, folder: Path) -> RecordedClone:
        return RecordedClone(shutil.copytree(self.folder, folder, symlinks=True))

    def publish_release(self, origin: Path) -> None:
        """Let ``git pull`` find one more commit."""
        path = shlex.quote(str(origin))
        self.succeed(f"""
            git clone --quiet . {path}
            git -C {path} commit --quiet --allow-empty --message next
            git config remote.origin.url {path}
            git config remote.origin.fetch '+refs/heads/*:refs/remotes/origin/*'
            git config branch.main.remote origin
            git config branch.main.merge refs/heads/main
        """)


def new_clone(folder: Path) -> RecordedClone:
    folder.mkdir(parents=True, exist_ok=True)
    copy_deployment(folder)
    for name in ("photo-pipeline", ".gitignore"):
        shutil.copy(ROOT / name, folder)
    clone = RecordedClone(folder)
    clone.add_programs()
    clone.succeed("""
        git init --quiet --initial-branch main
        git add .gitignore photo-pipeline compose.yml
        git commit --quiet --message first
    """)
    return clone


def installed_clone(folder: Path) -> RecordedClone:
    clone = new_clone(folder)
    clone.succeed(INSTALL, ANSWERS)
    return clone


def apply_settings() -> dict[str, Any]:
    """Derive .env in the working folder, in this process, and return the resulting services."""
    prepare()
    NEXT_DOT_ENV.replace(DOT_ENV)
    return read_compose(folder=Path.cwd(), COMPOSE_PROFILES="tools")["services"]
