"""The files and scripts with which 0.8.0's manual grows a site keep working."""

from pathlib import Path

import pytest

from support.deployment.containers import copy_deployment, read_compose, role_services
from support.deployment.site import (
    EACH_STAGE,
    MORE_WORKERS,
    PUBLISH,
    SEND,
    add_program,
    follow,
    run_commands,
)
from support.manual import blocks, page

UPGRADE = blocks("sh", page("operations/upgrade"))[1]
PASSWORDS = ("RABBITMQ_PASSWORD", "MONGO_PASSWORD", "MONGO_ROOT_PASSWORD")
MOVE = "deploy/compose/move-photos photos https://s3.example.net"
ENGINE = """
echo "docker $*" >>calls
case "$*" in
  inspect*) echo "$PWD/volume" ;;
  *" ps "*) echo api ;;
  *"api PHOTO_PRESETS_FILE") echo /run/site/presets.toml ;;
  *"api PHOTO_STORAGE_URL") echo file:///var/lib/photo-pipeline/photos ;;
  *verify*) exit "${VERIFY_STATUS:-0}" ;;
esac
"""
RCLONE = """
echo "rclone $*" >>calls
case $1 in
  lsf) ls bucket ;;
  sync) touch bucket/originals ;;
esac
"""


@pytest.fixture
def moving(site: Path) -> Path:
    """Return a site with a volume and a bucket, whose programs only record their calls."""
    add_program(site, "docker", ENGINE)
    add_program(site, "rclone", RCLONE)
    follow(site, "mkdir -p bucket volume/storage-ids volume/originals; touch volume/originals/a")
    return site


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


def test_worker_gets_all_settings_but_no_other_secrets(site: Path, tmp_path: Path) -> None:
    worker = tmp_path / "photo-pipeline"
    worker.mkdir()
    copy_deployment(worker)
    add_program(site, "ssh", 'cd ..; shift; "$@"')
    follow(site, "echo PHOTO_UNSAFE_MODEL=our/model >>.env; echo VISION_KEY=key >pipeline.env")
    follow(site, "cp site/backup.env site/backup.env~")

    follow(site, PUBLISH + SEND + SEND)

    first = read_compose(folder=site, COMPOSE_PROFILES="tools")["services"]
    (service,) = read_compose(folder=worker, COMPOSE_PROFILES="tools")["services"].values()
    assert service["command"] == ["--role", "workers"]
    assert service["environment"] == first["api"]["environment"]
    assert service["build"]["args"] == first["api"]["build"]["args"]
    assert "ports" not in service
    sent = follow(site, "deploy/compose/pack-worker")
    assert first["backup"]["environment"]["RESTIC_PASSWORD"] not in sent
    assert first["mongo"]["environment"]["MONGO_INITDB_ROOT_PASSWORD"] not in sent


@pytest.mark.parametrize(
    ("before", "message"),
    [
        ("touch bucket/snapshots", "is not empty"),
        ("rmdir volume/storage-ids", "lacks storage-ids"),
        (MOVE, "already moved"),
        (f"{MOVE}; mv volume/moved/* volume; rmdir volume/moved", "is not empty"),
        ("exec 8>volume/backup.lock; flock 8", "a backup"),
    ],
    ids=["foreign-bucket", "empty-volume", "twice", "restored-volume", "backup"],
)
def test_move_deletes_nothing_in_a_bucket_in_use(moving: Path, before: str, message: str) -> None:
    process = run_commands(moving, f"{before}; rm -f calls; {MOVE}")
    assert message in process.stderr
    assert "rclone sync" not in (moving / "calls").read_text()


def test_failed_move_restarts_the_site_and_can_be_repeated(moving: Path) -> None:
    settings = moving / "site/settings.env"

    assert run_commands(moving, f"VERIFY_STATUS=1 {MOVE}").returncode
    assert (moving / "calls").read_text().endswith("docker compose up --detach\n")
    assert "PHOTO_STORAGE_URL" not in settings.read_text()

    follow(moving, MOVE)
    assert "PHOTO_STORAGE_URL='s3://photos?" in settings.read_text()
    assert [path.name for path in (moving / "volume").iterdir()] == ["moved"]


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
