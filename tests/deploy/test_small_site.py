"""small.yml runs all roles in one container, and pipeline.env passes any setting."""

import re
from pathlib import Path
from typing import Any

import pytest

from photo_pipeline.runtime.settings import SECTIONS, read_settings
from support.deployment.containers import (
    PER_ROLE,
    SMALL,
    copy_deployment,
    read_compose,
    role_services,
)
from support.manual import blocks, page
from support.paths import ROOT

MANUAL = page("operations/containers")
SETTINGS = {f"PHOTO_{name.upper()}" for each in SECTIONS.values() for name in each.model_fields}
FIXED = re.compile(r"PHOTO_((AMQP|MONGO)_URL|(HTTP|HEALTH)_(HOST|PORT)|SHUTDOWN_GRACE_S|C2PA_\w+)")

both_files = pytest.mark.parametrize("files", [PER_ROLE, SMALL], ids=["per-role", "small"])


def _running(files: tuple[str, ...], checkout: Path = ROOT, **environment: str) -> dict[str, Any]:
    """Return the services that have a running container after `up`."""
    compose = read_compose(*(checkout / file for file in files), **environment)
    return {
        name: service
        for name, service in compose["services"].items()
        if service.get("deploy", {}).get("replicas") != 0 and service["restart"] != "no"
    }


def test_three_containers_run_all_roles() -> None:
    services = _running(SMALL)
    assert set(services) == {"api", "rabbitmq", "mongo"}
    assert services["api"]["command"] == ["--role", "all"]


def test_switching_keeps_the_servers_and_volumes() -> None:
    usual = read_compose(ROOT / "compose.yml")
    small = read_compose(*(ROOT / file for file in SMALL))
    assert small["volumes"] == usual["volumes"]
    for server in ("rabbitmq", "mongo"):
        assert small["services"][server] == usual["services"][server]


@pytest.mark.parametrize("added", [(), ("presets",), ("varnish",)])
def test_one_container_has_the_settings_and_files_of_all_roles(added: tuple[str, ...]) -> None:
    more = tuple(f"deploy/compose/{name}.yml" for name in added)
    chosen = dict.fromkeys(SETTINGS, "2")
    api = _running(SMALL + more, **chosen)["api"]
    for role in role_services(_running(PER_ROLE + more, **chosen)).values():
        settings = {name: value for name, value in role["environment"].items() if value}
        assert settings.items() <= api["environment"].items()
        assert all(volume in api["volumes"] for volume in role["volumes"])
        assert all(secret in api["secrets"] for secret in role.get("secrets", []))
        assert int(role["mem_limit"]) < int(api["mem_limit"])


def test_published_small_site_needs_keys() -> None:
    api = _running(SMALL, API_ADDRESS="0.0.0.0")["api"]  # noqa: S104
    assert not read_settings(api["environment"]).access.open_to_everybody


@both_files
def test_pipeline_env_overrides_all_but_the_fixed_settings(
    files: tuple[str, ...], tmp_path: Path
) -> None:
    copy_deployment(tmp_path)
    # deploy/compose/api.env reads this setting last, and Compose then prefers the value in .env.
    overridden = SETTINGS - {"PHOTO_OPEN_TO_EVERYBODY"}
    (tmp_path / ".env").write_text("".join(f"{name}=1\n" for name in overridden))
    (tmp_path / "pipeline.env").write_text("".join(f"{name}=own\n" for name in SETTINGS))
    for role in role_services(_running(files, tmp_path)).values():
        ignored = [name for name in SETTINGS if role["environment"][name] != "own"]
        assert [name for name in ignored if not FIXED.fullmatch(name)] == []


@both_files
def test_settings_of_the_manual_are_valid(files: tuple[str, ...], tmp_path: Path) -> None:
    (example,) = (block for block in blocks("sh", MANUAL) if "PHOTO_REJECT_REASONS" in block)
    own = tmp_path / "own.env"
    own.write_text(f"{example}PHOTO_ARCHIVE_URL=\n")
    for role in role_services(_running(files, PIPELINE_ENV_FILE=str(own))).values():
        settings = read_settings(role["environment"])
        assert settings.http.reject_reasons == ("Spam", "Not your photo")
        assert settings.archive.archive_url is None


def test_secrets_in_dot_env_reach_only_their_role_unchanged(tmp_path: Path) -> None:
    copy_deployment(tmp_path)
    token = 'a #b "c" \\n\nd'  # noqa: S105
    (tmp_path / ".env").write_text(f"PHOTO_PURGE_TOKEN='{token}'\nMONGO_ROOT_PASSWORD=for-root\n")
    for name, role in role_services(_running(PER_ROLE, tmp_path)).items():
        assert (token in role["environment"].values()) is (name == "notify")
        assert "for-root" not in str(role)
