"""Run the Compose commands of 0.8.0's manual in a copy of the deployment files, without an engine.

The manual no longer has them, but they must keep working.
"""

import os
import subprocess
import sys
from pathlib import Path

from support.deployment.containers import copy_deployment
from support.paths import ROOT
from support.servers.forked_python import forked_python

WRITE_FILES = r"""
deploy/compose/make-env >> .env
docker compose run --build --rm --no-deps --user "$(id -u):10001" --volume "$PWD:/clone" \
  --workdir /clone api init site --url https://photos.example.org \
  --origin https://example.org --backup s3:s3.example.net/photo-backups
"""
START = """
deploy/compose/option add small.yml site.yml &&
  docker compose up --detach --wait
"""
BACK_UP = r"""
printf '%s\n' AWS_ACCESS_KEY_ID=YOUR_KEY_ID AWS_SECRET_ACCESS_KEY=YOUR_SECRET >> site/backup.env
docker compose run --rm backup
(crontab -l || true; echo "17 3 * * * cd '$PWD' && \
grep -v -e PASSWORD= -e API_KEY= .env >site/compose.env; \
docker compose run --rm -T backup && curl -fsS 'YOUR_HEARTBEAT_URL'") | crontab -
"""
RESTORE_SITE = r"""
sudo apt-get install restic
chmod 600 site/backup.env
(set -a; . site/backup.env; restic restore latest --no-lock \
  --host photo-pipeline-site --target site)
"""
RESTORE_DATA = """
sudo chgrp -R 10001 site
sudo chmod 2750 site
deploy/compose/make-env >> .env
deploy/compose/option add small.yml site.yml
[ ! -f site/compose.env ] || cat site/compose.env >> .env
docker compose build
docker compose run --rm backup recover --from-backup latest
docker compose up --detach --wait
"""
MORE_WORKERS = r"""
printf '%s\n' PHOTO_CONCURRENCY=3 PIPELINE_MEMORY=9g >> .env
docker compose up --detach --wait
"""
EACH_STAGE = r"""
printf '%s\n' RESIZE_REPLICAS=1 WATERMARK_REPLICAS=1 DETECT_REPLICAS=2 >> .env
deploy/compose/option remove small.yml
docker compose up --detach --wait
"""
PUBLISH = """\
echo SERVERS_ADDRESS=10.0.0.1 >> .env
deploy/compose/option add servers.yml
docker compose up --detach --wait
"""
WITHOUT_ENGINE = """
docker() {  # runs the command of "docker compose run … api init" here, and ignores all others
  while [ $# != 0 ] && [ "$1" != init ]; do shift; done
  [ $# = 0 ] || "$FORKED_PYTHON" -m photo_pipeline "$@"
}
crontab() { [ "$1" = -l ] || cat >crontab; }
"""


def run_commands(checkout: Path, commands: str) -> subprocess.CompletedProcess[str]:
    variables = {
        "PATH": f"{checkout}/programs:{os.environ['PATH']}",
        "PYTHON": sys.executable,
        "FORKED_PYTHON": str(forked_python()),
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
    """Write a site of 0.8.0 into the empty folder *checkout*."""
    copy_deployment(checkout)
    add_program(checkout, "hostname", "echo 10.0.0.1")  # the manual's example
    follow(checkout, WRITE_FILES + START + BACK_UP)
