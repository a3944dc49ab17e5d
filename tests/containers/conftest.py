"""Build and start the Compose project, and remove it completely afterwards."""

import json
import os
import shlex
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final
from uuid import uuid4

import pytest

from photo_pipeline.embedded.ports import free_ports
from support.deployment.containers import PER_ROLE, SMALL, read_compose
from support.models import DEFAULT_NSFW_MODEL
from support.paths import ROOT
from support.servers.compose_stack import Stack, run, show
from support.servers.processes import Fleet, Space

BUILD_ARGUMENTS_VARIABLE: Final = "COMPOSE_CHECK_BUILD_ARGS"
"""More arguments for `docker build`, such as `--network host` where packages come by a proxy."""

HEALTHY_S: Final = 600  # pulling the images of the servers may be part of it


IN_S3: Final = {
    "COMPOSE_PROFILES": "s3",
    "PHOTO_STORAGE_URL": "s3://photos?endpoint=http://s3:8333",
}
"""The lines of "Photos in S3" in docs/operations/containers.md."""


@pytest.fixture(scope="session")
def image() -> None:
    """Build the image here, with more arguments; for `up --build` it then comes from the cache."""
    own_name = os.environ.get("PIPELINE_IMAGE", "")
    name = read_compose(ROOT / "compose.yml", PIPELINE_IMAGE=own_name)["services"]["api"]["image"]
    more = shlex.split(os.environ.get(BUILD_ARGUMENTS_VARIABLE, ""))
    run("docker", "build", *more, "--tag", name, "--file", "Containerfile", ".")
    size = json.loads(run("docker", "image", "inspect", name))[0]["Size"]
    show(f"image of {size / 1e6:.0f} MB")


@pytest.fixture(scope="module")
def stack(request: pytest.FixtureRequest, image: None) -> Iterator[Stack]:
    """Start compose.yml as it is, as a user would."""
    with _running(request, PER_ROLE) as stack:
        yield stack


@pytest.fixture(scope="module")
def stack_in_s3(request: pytest.FixtureRequest, image: None) -> Iterator[Stack]:
    """Start compose.yml with the photos in S3."""
    with _running(request, PER_ROLE, **IN_S3) as stack:
        yield stack


@pytest.fixture(scope="module")
def small_stack(request: pytest.FixtureRequest, image: None) -> Iterator[Stack]:
    """Start compose.yml with small.yml."""
    with _running(request, SMALL) as stack:
        yield stack


@pytest.fixture(scope="module", params=[SMALL, PER_ROLE], ids=["small", "per-role"])
def each_stack(request: pytest.FixtureRequest, image: None) -> Iterator[Stack]:
    """Start compose.yml with and without small.yml."""
    with _running(request, request.param) as stack:
        yield stack


@contextmanager
def _running(
    request: pytest.FixtureRequest, files: tuple[str, ...], **environment: str
) -> Iterator[Stack]:
    """Start *files*; apart from *environment*, only ports and project name are their own."""
    api, management = free_ports(2)
    stack = Stack(
        project=f"compose-check-{uuid4().hex[:8]}",
        url=f"http://127.0.0.1:{api}",
        management_url=f"http://127.0.0.1:{management}",
        files=files,
        environment={
            **os.environ,
            **DEFAULT_NSFW_MODEL,
            "API_PORT": str(api),
            "MANAGEMENT_PORT": str(management),
            "PIPELINE_ENV_FILE": os.devnull,
            **environment,
        },
    )
    failed = True
    try:
        started = time.monotonic()
        stack.up("--build", within_s=HEALTHY_S)
        show(f"healthy after {time.monotonic() - started:.1f} s")
        yield stack
        failed = request.session.testsfailed > 0
    finally:
        if failed:
            show(stack.compose("ps", "--all"))
            show(stack.compose("logs", "--tail", "30"))
        stack.compose("down", "--volumes", "--remove-orphans")
    assert not run("docker", "volume", "ls", "--quiet", "--filter", f"name={stack.project}")


@pytest.fixture
async def client(tmp_path: Path) -> AsyncIterator[Fleet]:
    """Yield an HTTP client; the processes run in containers already."""
    async with Fleet(Space(name="containers", storage=tmp_path, environment={})) as fleet:
        yield fleet
