"""One line in site/settings.env states each decision, and Compose follows it."""

import json
import socket
import stat
from pathlib import Path

import pytest

from photo_pipeline.api.access.api_keys.key_file import read_keys
from photo_pipeline.api.access.api_keys.keys import digest_of
from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.site import refusals
from photo_pipeline.site.clone import DOT_ENV, KEYS, SETTINGS, DotEnv
from photo_pipeline.site.env_file import EnvFile
from photo_pipeline.site.ports import refuse_taken_ports
from photo_pipeline.site.preparation import prepare
from support.deployment.containers import read_compose, role_services
from support.deployment.recorded_clone import (
    BACKUP_SECRET,
    HEARTBEAT_URL,
    RecordedClone,
    apply_settings,
)
from support.paths import ROOT

GIB = 2**30
BUCKET = "PHOTO_STORAGE_URL='s3://photos?endpoint=https://s3.example.net&region=eu'"


@pytest.fixture
def own_address(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(refusals, "is_own_address", lambda _: True)


def running(services: dict) -> set[str]:
    return {name for name, each in services.items() if each.get("deploy", {}).get("replicas") != 0}


def test_new_site_has_a_proxy_a_schedule_and_the_latest_defaults(clone: RecordedClone) -> None:
    services = clone.services()

    assert running(services) == {"api", "rabbitmq", "mongo", "mongo-set-up", "caddy", "nightly"}
    assert services["caddy"]["command"][-3:] == ["https://photos.example.org", "--to", "api:8000"]
    assert services["rabbitmq"]["image"].endswith("rabbitmq:4.4-management")
    assert services["nightly"]["environment"]["BACKUP_HEARTBEAT_URL"] == HEARTBEAT_URL
    settings = read_settings(services["api"]["environment"])
    assert settings.access.api_keys_file == Path("/run/site/keys")
    assert not settings.access.open_to_everybody


def test_nightly_differs_from_backup_only_in_its_schedule(clone: RecordedClone) -> None:
    services = apply_settings()
    nightly, backup = services["nightly"], services["backup"]
    differences = {key for key in nightly | backup if nightly.get(key) != backup.get(key)}
    assert differences == {"command", "profiles", "restart", "healthcheck"}


def test_secrets_stay_where_they_are_needed(clone: RecordedClone) -> None:
    services = apply_settings()
    del services["backup"], services["nightly"]
    in_backup = "".join(path.read_text() for path in Path("site").iterdir())

    assert BACKUP_SECRET not in json.dumps(services)
    for name, value in DotEnv.read().own.values.items():
        assert value not in in_backup, name
    assert DotEnv.read().get("PHOTO_API_KEY") not in json.dumps(services)
    for file in (".env", "site/backup.env"):
        assert stat.S_IMODE(Path(file).stat().st_mode) == 0o600
    assert stat.S_IMODE(SETTINGS.stat().st_mode) == 0o640


@pytest.mark.parametrize(
    ("lines", "memory_gib"),
    [
        ((), 4),
        (("PHOTO_CONCURRENCY=2",), 6.5),
        (("PHOTO_CONCURRENCY=3",), 9),
        (("PHOTO_CONCURRENCY=3", "PIPELINE_MEMORY=7g"), 7),
        (("PHOTO_API_PROCESSES=4", "DETECT_REPLICAS=1"), 2),
    ],
)
def test_memory_limit_follows(clone: RecordedClone, lines: tuple[str], memory_gib: float) -> None:
    clone.add_settings(*lines)
    assert int(apply_settings()["api"]["mem_limit"]) == memory_gib * GIB


def test_replicas_separate_the_stages_and_a_bucket_connects_them(clone: RecordedClone) -> None:
    clone.add_settings("DETECT_REPLICAS=4")
    services = apply_settings()
    assert services["api"]["command"] == ["--role", "api"]
    assert services["detect"]["deploy"]["replicas"] == 4
    assert set(services["detect"]["networks"]) == {"inside"}

    clone.add_settings(BUCKET)
    assert all("outside" in each["networks"] for each in role_services(apply_settings()).values())


def test_removed_line_loses_its_effect(clone: RecordedClone) -> None:
    before = apply_settings()
    settings = SETTINGS.read_text()
    clone.add_settings("DETECT_REPLICAS=4", "API_PORT=9", "PLATES=yes", "PHOTO_PURGE_TOKEN=word")
    assert apply_settings() != before

    SETTINGS.write_text(settings)

    assert apply_settings() == before


def test_varnish_stands_between_caddy_and_the_api(clone: RecordedClone) -> None:
    clone.set_options("'caddy varnish'")
    clone.add_settings("PHOTO_PURGE_URLS=https://cdn.example")
    services = apply_settings()
    assert services["caddy"]["command"][-1] == "varnish:8080"
    assert services["api"]["environment"]["ADDED_PURGE_URLS"].split() == ["http://varnish:6092"]
    assert services["api"]["environment"]["PHOTO_PURGE_URLS"] == "https://cdn.example"


def test_caddy_gets_the_url_without_a_slash(clone: RecordedClone) -> None:
    clone.add_settings("PHOTO_PUBLIC_URL=https://photos.example.net/")
    assert "https://photos.example.net" in apply_settings()["caddy"]["command"]


def test_no_lasting_service_disables_its_health_check(clone: RecordedClone) -> None:
    """With such a service, ``up --wait`` of Compose 2.26 always fails."""
    services = clone.services()
    del services["mongo-set-up"]
    assert not any(each.get("healthcheck", {}).get("disable") for each in services.values())


def test_pgvector_separates_the_roles(clone: RecordedClone) -> None:
    clone.set_options("pgvector")
    assert {"pgvector", "search"} <= running(apply_settings())


def test_own_file_gets_its_variables(clone: RecordedClone) -> None:
    Path("site/my tunnel.yml").write_text("services: {tunnel: {image: 'tunnel:${TUNNEL_VERSION}'}}")
    clone.set_options("""'caddy "site/my tunnel.yml"'""")
    clone.add_settings("TUNNEL_VERSION=3")
    assert apply_settings()["tunnel"]["image"] == "tunnel:3"


@pytest.mark.parametrize(("model", "argument"), [("our/model", "our/model"), ("/run/site/m", "")])
def test_only_a_hub_model_is_built_in(clone: RecordedClone, model: str, argument: str) -> None:
    clone.add_settings(f"PHOTO_UNSAFE_MODEL={model}")
    api = apply_settings()["api"]
    assert api["environment"]["PHOTO_UNSAFE_MODEL"] == model
    assert api["build"]["args"]["PHOTO_UNSAFE_MODEL"] == argument
    assert Path(".unfinished/build").exists() == bool(argument)


def test_no_role_gets_a_path_of_the_host(clone: RecordedClone) -> None:
    clone.add_settings("PHOTO_C2PA_TRUST_FILE=./trust.pem", "DETECT_REPLICAS=1")
    services = role_services(apply_settings())
    paths = {name: each["environment"]["PHOTO_C2PA_TRUST_FILE"] for name, each in services.items()}
    assert set(paths.values()) == {"", "/run/secrets/trust.pem"}
    assert paths["resize"]


@pytest.mark.usefixtures("own_address")
@pytest.mark.parametrize("address", ["10.0.0.1", "172.31.0.1", "192.168.1.1", "100.64.0.1"])
def test_private_address_publishes_the_servers(clone: RecordedClone, address: str) -> None:
    clone.add_settings(f"SERVERS_ADDRESS={address}")
    assert [port["host_ip"] for port in apply_settings()["mongo"]["ports"]] == [address]


@pytest.mark.usefixtures("own_address")
@pytest.mark.parametrize(
    ("lines", "remedy"),
    [
        ("SERVERS_ADDRESS=203.0.113.7", "must be a private IP address"),
        ("SERVERS_ADDRESS=172.32.0.1", "must be a private IP address"),
        ("SERVERS_ADDRESS=0.0.0.0", "must be a private IP address"),
        ("SITE_OPTION=caddy", "did you mean SITE_OPTIONS?"),
        ("site_options=caddy", "did you mean SITE_OPTIONS?"),
        ("DETECT_REPLICA=2", "did you mean DETECT_REPLICAS?"),
        ("SITE_OPTIONS='cady nightly'", "did you mean caddy?"),
        ("SITE_OPTIONS=presets", "the options are caddy, nightly"),
        ("SITE_OPTIONS=deploy/compose/worker.yml", "the options are caddy, nightly"),
        ("SITE_OPTIONS=site/missing.yml", "neither an option nor your file"),
        ("SITE_OPTIONS='caddy", "lacks a closing quote"),
        ("SITE_OPTIONS=varnish", "the last line would remove caddy"),
        ("SITE_OPTIONS='varnish caddy'", "the last line would remove nightly"),
        ("COMPOSE_FILE=compose.yml", "name your files in SITE_OPTIONS"),
        ("PHOTO_CONCURRENCY=many", "must be a whole number"),
        ("PHOTO_CONCURRENCY=3\nDETECT_REPLICAS=2", "remove PHOTO_CONCURRENCY"),
        ("PHOTO_PUBLIC_URL=https://example.org/photos", "without a path or a port"),
        ("BACKUP_HEARTBEAT_URL=monitor", "a URL such as"),
    ],
)
def test_mistake_names_its_remedy(clone: RecordedClone, lines: str, remedy: str) -> None:
    before = DOT_ENV.read_text()
    clone.add_settings(lines)
    with pytest.raises(SettingsError) as raised:
        prepare()
    assert remedy in raised.value.message
    assert DOT_ENV.read_text() == before


def test_second_line_may_add_an_option(clone: RecordedClone) -> None:
    clone.add_settings("SITE_OPTIONS='caddy nightly varnish'")
    assert {"caddy", "nightly", "varnish"} <= apply_settings().keys()


def test_setting_with_a_wrong_prefix_gets_a_warning(
    clone: RecordedClone, capsys: pytest.CaptureFixture[str]
) -> None:
    clone.add_settings("TRASH_S=30d", "PHOTOS_TRASH_S=30d", "VISION_TRASH_S=1", "VISION_KEY=key")
    prepare()
    assert capsys.readouterr().err.splitlines() == [
        f"warning: site/settings.env: {name} is no setting; did you mean PHOTO_TRASH_S?"
        for name in ("TRASH_S", "PHOTOS_TRASH_S")
    ]


def test_copied_site_gets_no_default_passwords(clone: RecordedClone) -> None:
    DOT_ENV.unlink()
    with pytest.raises(SettingsError, match="make-env"):
        prepare()


def test_address_of_another_machine_is_refused(clone: RecordedClone) -> None:
    assert refusals.is_own_address("127.0.0.1")
    clone.add_settings("SERVERS_ADDRESS=100.127.255.254")
    with pytest.raises(SettingsError, match="not an IP address of this machine"):
        prepare()


@pytest.mark.usefixtures("own_address")
@pytest.mark.parametrize(("name", "default"), refusals.DEFAULT_PASSWORDS.items())
def test_servers_with_a_default_password_stay_closed(
    clone: RecordedClone, name: str, default: str
) -> None:
    assert f"${{{name}:-{default}}}" in (ROOT / "compose.yml").read_text()
    env = EnvFile.read(DOT_ENV)
    env.set(name, default)
    env.save(DOT_ENV)
    clone.add_settings("SERVERS_ADDRESS=10.0.0.1")
    with pytest.raises(SettingsError, match=name):
        prepare()


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_files_from_windows_give_the_same_site(clone: RecordedClone, encoding: str) -> None:
    clone.add_settings("PHOTO_CONCURRENCY=2", "API_PORT = 8001 # ours")
    before = apply_settings()
    for path in (SETTINGS, DOT_ENV, KEYS):
        path.write_text(path.read_text().rstrip(), encoding=encoding, newline="\r\n")
    assert apply_settings() == before


def test_revoked_console_key_stays_revoked(clone: RecordedClone) -> None:
    revoked = DotEnv.read().get("PHOTO_API_KEY")
    lines = KEYS.read_text().splitlines()
    own_line = f"console read {digest_of('own').hex()}"
    KEYS.write_text("\n".join([*lines[:-1], own_line]))

    apply_settings()

    digests = {key.digest for key in read_keys(KEYS)}
    assert digest_of(revoked) not in digests
    assert {digest_of(DotEnv.read().get("PHOTO_API_KEY")), digest_of("own")} <= digests


def test_rehearsal_shares_nothing_with_the_site(clone: RecordedClone) -> None:
    leads = ("PHOTO_WEBHOOK_URLS=https://app.example", "PHOTO_PURGE_URLS=https://cdn.example")
    clone.add_settings(BUCKET, *leads, "COMPOSE_PROJECT_NAME=live")
    apply_settings()

    result = clone.succeed("./photo-pipeline rehearse")
    command = result.calls[result.position(" run ")].partition(" run ")[0]
    configuration = json.loads(clone.succeed(f"{command} config --format json").output)

    assert set(configuration["services"]) == {"rehearsal", "mongo", "mongo-set-up"}
    assert "example" not in json.dumps(configuration["services"])
    assert not any("ports" in each for each in configuration["services"].values())
    site = read_compose(folder=clone.folder)
    for kind in ("volumes", "networks"):
        names = {each["name"] for each in configuration[kind].values()}
        assert names.isdisjoint(each["name"] for each in site[kind].values())
    removals = [call for call in result.calls if " down" in call]
    assert removals == [f"{command} down --volumes --remove-orphans"] * 2


@pytest.mark.parametrize(
    ("listening", "published", "own", "is_refused"),
    [
        ("127.0.0.1", "127.0.0.1", False, True),
        ("127.0.0.1", "0.0.0.0", False, True),  # noqa: S104
        ("127.0.0.2", "127.0.0.1", False, False),
        ("127.0.0.1", "127.0.0.1", True, False),
    ],
)
def test_only_a_port_of_another_program_is_refused(
    listening: str, published: str, own: bool, is_refused: bool
) -> None:
    with socket.create_server((listening, 0)) as server:
        number = server.getsockname()[1]
        port = {"host_ip": published, "published": str(number), "target": 8000, "protocol": "tcp"}
        configuration = json.dumps({"services": {"api": {"ports": [port]}}})
        own_ports = f"127.0.0.1:{number}->8000/tcp, 9000/tcp" if own else ""
        if is_refused:
            with pytest.raises(SettingsError, match=f"port {number}.*set API_PORT"):
                refuse_taken_ports(configuration, own_ports)
        else:
            refuse_taken_ports(configuration, own_ports)
