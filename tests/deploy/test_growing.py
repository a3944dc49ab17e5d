"""Plain Compose grows through the files that deploy/compose/option adds."""

from pathlib import Path

import pytest

from support.deployment.containers import read_compose, role_services
from support.deployment.site import (
    EACH_STAGE,
    MORE_WORKERS,
    PUBLISH,
    add_program,
    follow,
    run_commands,
)
from support.manual import blocks, page

UPGRADE = blocks("sh", page("operations/upgrade"))[1]
PASSWORDS = ("RABBITMQ_PASSWORD", "MONGO_PASSWORD", "MONGO_ROOT_PASSWORD")


def test_concurrency_does_not_follow_into_separate_stages(site: Path) -> None:
    follow(site, MORE_WORKERS + EACH_STAGE)
    services = read_compose(folder=site)["services"]
    assert services["api"]["environment"]["PHOTO_CONCURRENCY"] == "3"
    assert "PHOTO_CONCURRENCY" not in services["resize"]["environment"]
    assert services["resize"]["deploy"]["replicas"] == 1


def test_every_role_reaches_the_bucket(site: Path) -> None:
    follow(site, f"{EACH_STAGE}deploy/compose/option add bucket.yml")
    services = read_compose(folder=site, COMPOSE_PROFILES="tools")["services"]
    assert all("outside" in each["networks"] for each in role_services(services).values())
    assert "outside" not in services["mongo"]["networks"]


def test_servers_are_published_only_on_the_named_address(site: Path) -> None:
    follow(site, PUBLISH)
    services = read_compose(folder=site)["services"].values()
    ports = {port["target"]: port["host_ip"] for each in services for port in each.get("ports", ())}
    assert ports == {5672: "10.0.0.1", 27017: "10.0.0.1", 8000: "127.0.0.1", 15672: "127.0.0.1"}


@pytest.mark.parametrize("name", [*PASSWORDS, "SERVERS_ADDRESS"])
def test_servers_yml_has_no_default(site: Path, name: str) -> None:
    follow(site, PUBLISH)
    with pytest.raises(AssertionError, match=name):
        read_compose(folder=site, **{name: ""})


@pytest.mark.parametrize(
    "line",
    [
        "SERVERS_ADDRESS=0.0.0.0",
        "SERVERS_ADDRESS=",
        "RABBITMQ_PASSWORD='carrier-pigeon'",
        "MONGO_PASSWORD=card-index",
        "MONGO_ROOT_PASSWORD=master-key",
        "MONGO_ROOT_PASSWORD=",
    ],
)
def test_open_servers_are_refused(site: Path, line: str) -> None:
    process = run_commands(site, PUBLISH.replace("\n", f'\necho "{line}" >>.env\n', 1))
    assert line.partition("=")[0] in process.stderr
    assert "servers.yml" not in (site / ".env").read_text()


def test_public_address_is_neither_accepted_nor_offered(site: Path) -> None:
    add_program(site, "hostname", "echo 203.0.113.7 100.64.0.1")
    process = run_commands(site, PUBLISH.replace("10.0.0.1", "203.0.113.7"))
    assert "which has: 100.64.0.1;" in process.stderr
    assert "servers.yml" not in (site / ".env").read_text()


@pytest.mark.parametrize("password", ["carrier-pigeon", "master-key"])
def test_default_password_in_a_volume_is_refused(site: Path, password: str) -> None:
    add_program(site, "docker", f'echo "$*" | grep {password}')
    assert "still accepts its default password" in run_commands(site, PUBLISH).stderr
    assert "servers.yml" not in (site / ".env").read_text()


@pytest.mark.parametrize("step", ["pull", "build"])
def test_failed_upgrade_does_not_stop_the_site(tmp_path: Path, step: str) -> None:
    programs = f'git() {{ :; }}; docker() {{ echo "$2"; [ "$2" != {step} ]; }}\n'
    steps = run_commands(tmp_path, programs + UPGRADE).stdout.split()
    assert steps[-1] == step
    assert "stop" not in steps


def test_bare_compose_shows_only_the_log_of_the_roles(site: Path) -> None:
    services = read_compose(site / "compose.yml", COMPOSE_PROFILES="s3")["services"]
    hidden = {name for name, service in services.items() if service.get("attach") is False}
    assert hidden == {"rabbitmq", "mongo", "s3"}
