"""A site from ``install`` follows "Roll back", and the last release's Compose files run it.

``tests/e2e/upgrades/test_rollback.py`` follows the page's table with real processes.
"""

import shutil
from pathlib import Path
from typing import Any

import pytest

from released.releases import ROLLBACK_RELEASE, source_of
from support.deployment.containers import read_compose
from support.deployment.recorded_clone import RecordedClone

KEPT = ("command", "volumes", "ports", "mem_limit", "networks")
SERVERS = ("rabbitmq", "mongo")
BUCKET_COPY = "bucket-copy"


def with_tools(clone: RecordedClone) -> dict[str, Any]:
    return read_compose(folder=clone.folder, COMPOSE_PROFILES="tools")


def without_bucket_copy(config: dict[str, Any]) -> dict[str, Any]:
    """Remove the volume whose content the page's steps delete."""
    del config["volumes"][BUCKET_COPY]
    for name in ("backup", "nightly"):
        mounts = config["services"][name]["volumes"]
        mounts.remove(next(each for each in mounts if each.get("source") == BUCKET_COPY))
    return config


def values(service: dict[str, Any]) -> dict[str, str]:
    variables = service.get("environment", {}).items()
    return {name: value for name, value in variables if value}


@pytest.mark.parametrize(
    "setting", ["PHOTO_CONCURRENCY=3", "DETECT_REPLICAS=2", "PHOTO_STORAGE_URL=s3://photos"]
)
def test_last_release_gets_the_same_servers_volumes_and_settings(
    clone: RecordedClone, tmp_path: Path, setting: str
) -> None:
    assert {"caddy", "nightly"} <= clone.services().keys()
    clone.add_settings(setting)
    clone.succeed("./photo-pipeline up")
    before = without_bucket_copy(with_tools(clone))

    released = source_of(ROLLBACK_RELEASE, tmp_path / "released").parent
    shutil.rmtree(clone.folder / "deploy")
    shutil.copytree(released / "deploy", clone.folder / "deploy")
    shutil.copy(released / "compose.yml", clone.folder)

    after = with_tools(clone)
    assert after["volumes"] == before["volumes"]
    assert after["services"].keys() == before["services"].keys()
    for name, service in after["services"].items():
        earlier = before["services"][name]
        assert values(service) == values(earlier), name
        assert [service.get(key) for key in KEPT] == [earlier.get(key) for key in KEPT], name
    for name in SERVERS:  # their data cannot be downgraded
        assert after["services"][name]["image"] == before["services"][name]["image"]
