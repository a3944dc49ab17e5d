"""compose.yml agrees with the code; no container engine is needed."""

import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest
import yaml

from photo_pipeline.api.access.api_keys.keys import digest_of, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.server.app import ABORT_TIMEOUT_S
from photo_pipeline.domain.values.pipeline import PIPELINE, SUBSCRIBERS
from photo_pipeline.pipeline.worker.sandbox.process import IMAGE_MODEL_BYTES, LIBRARY_BYTES
from photo_pipeline.roles import ROLES
from photo_pipeline.runtime.health.server import health_routes
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings import Settings, read_settings
from photo_pipeline.site.installation import RABBITMQ_VERSION
from support.deployment.containers import (
    CONTAINERFILE,
    PER_ROLE,
    SMALL,
    copy_deployment,
    image_environment,
    pgvector_services,
    read_compose,
    role_services,
)
from support.deployment.manifests import IMAGE
from support.manual import blocks, page
from support.paths import ROOT

SERVERS = {"rabbitmq", "mongo", "s3"}
ONE_SHOT = "mongo-set-up"
IMAGE_PORTS = {"8000", "9000"}

COMPOSE = read_compose(ROOT / "compose.yml", COMPOSE_PROFILES="s3")
SERVICES: dict[str, dict[str, Any]] = COMPOSE["services"]
ROLE_SERVICES = role_services(SERVICES)


def _settings(service: str) -> Settings:
    """Return the settings of a role's container: those of the image, then its own."""
    return read_settings(image_environment() | SERVICES[service]["environment"])


def test_image_runs_as_a_numeric_non_root_user() -> None:
    (user,) = re.findall(r"^USER (\d+):\d+$", CONTAINERFILE, flags=re.MULTILINE)
    assert int(user) > 0
    assert {s["user"] for s in ROLE_SERVICES.values()} == {f"{user}:{user}"}
    assert f"--chown={user}:{user} /volumes" in CONTAINERFILE


def test_health_check_uses_a_served_route_and_port() -> None:
    check = (ROOT / "deploy/container/healthcheck.py").read_text()
    (path,) = re.findall(r"GET (\S+) HTTP", check)
    assert path in {route.path for route in health_routes(Metrics())}
    (port,) = re.findall(r'environ\["(\w+)"\]', check)
    assert port in image_environment()
    exposed = re.findall(r"^EXPOSE (.*)$", CONTAINERFILE, flags=re.MULTILINE)[0].split()
    assert set(exposed) == IMAGE_PORTS
    for name in ROLE_SERVICES:
        http = _settings(name).http
        assert {str(http.http_port), str(http.health_port)} == IMAGE_PORTS
        assert http.http_host == http.health_host == ("0.0.0.0",)  # noqa: S104  # inside a container


def test_services_and_roles_correspond() -> None:
    assert set(SERVICES) - SERVERS - {ONE_SHOT} == set(ROLE_SERVICES)
    assert (
        set(ROLE_SERVICES) == {"api", *PIPELINE, *SUBSCRIBERS, "reconcile", "search"} == set(ROLES)
    )
    for name, service in ROLE_SERVICES.items():
        assert service["command"] == ["--role", name]


def test_stages_have_replicas() -> None:
    replicas = {name: s["deploy"]["replicas"] for name, s in SERVICES.items() if s.get("deploy")}
    assert replicas == {"resize": 3, "watermark": 2, "detect": 2}


CLOSING_S = 5.0  # connections to RabbitMQ and MongoDB


@pytest.mark.parametrize("name", ROLE_SERVICES)
def test_role_urls_point_to_the_servers(name: str) -> None:
    settings = _settings(name)
    rabbitmq, mongo = SERVICES["rabbitmq"]["environment"], SERVICES[ONE_SHOT]["environment"]
    user, password = rabbitmq["RABBITMQ_DEFAULT_USER"], rabbitmq["RABBITMQ_DEFAULT_PASS"]
    assert settings.broker.amqp_url == f"amqp://{user}:{password}@rabbitmq:5672/"
    script = (ROOT / "deploy/compose/mongo-set-up.js").read_text()
    constants = dict(re.findall(r'const (\w+) = "(.*)";', script))
    assert settings.store.mongo_url == (
        f"mongodb://{constants['USER']}:{mongo['MONGO_PASSWORD']}@{constants['HOST']}/{constants['DATABASE']}"
        f"?replicaSet={constants['SET']}"
    )
    root = SERVICES["mongo"]["environment"]["MONGO_INITDB_ROOT_PASSWORD"]
    assert mongo["MONGO_ROOT_PASSWORD"] == root
    assert constants["SET"] in SERVICES["mongo"]["command"]
    assert "guest" not in settings.broker.amqp_url


@pytest.mark.parametrize("name", ROLE_SERVICES)
def test_a_role_writes_where_a_volume_is_mounted(name: str) -> None:
    settings, service = _settings(name), SERVICES[name]
    mounted = {f"file://{v['target']}": v["source"] for v in service["volumes"]}
    assert mounted[settings.store.storage_url] == "photos"
    if settings.archive.archive_url is not None:
        assert mounted[settings.archive.archive_url] == "archive"
    assert (settings.archive.archive_url is not None) is (name == "archive")
    assert mounted[f"file://{service['environment']['TMPDIR']}"] == "temporary"
    made = re.findall(r"mkdir -m 0750 (.*)", CONTAINERFILE)[0].split()
    own = {Path(target).name for target, source in mounted.items() if source != "temporary"}
    assert own <= {Path(folder).name for folder in made}


@pytest.mark.parametrize("name", ROLE_SERVICES)
def test_a_role_has_time_to_finish(name: str) -> None:
    grace_s = int(re.fullmatch(r"(\d+)s", SERVICES[name]["stop_grace_period"])[1])
    assert grace_s >= _settings(name).process.shutdown_grace_s + 2 * ABORT_TIMEOUT_S + CLOSING_S


@pytest.mark.parametrize("name", PIPELINE)
def test_a_stage_may_reach_its_own_memory_limit_first(name: str) -> None:
    work = _settings(name).work
    child = work.stage_memory_bytes + LIBRARY_BYTES + (IMAGE_MODEL_BYTES if name == "detect" else 0)
    room = int(SERVICES[name]["mem_limit"]) - work.concurrency * child
    assert room >= 2 * _settings("api").http.max_upload_bytes


@pytest.mark.parametrize("name", [*SERVICES, "pgvector"])
def test_every_container_is_bounded_and_confined(name: str) -> None:
    service = SERVICES.get(name) or pgvector_services()[name]
    assert int(service["mem_limit"]) > 0
    assert 0 < service["cpus"] <= 1, "a machine with one CPU refuses more"
    assert service["pids_limit"] > 0
    assert {"max-size", "max-file"} <= set(service["logging"]["options"])
    assert service["read_only"] is True
    assert service["cap_drop"] == ["ALL"]
    assert service["security_opt"] == ["no-new-privileges:true"]
    assert service["user"] not in ("", "0", "root")
    assert any(mount.startswith("/tmp:") for mount in service["tmpfs"])  # noqa: S108
    assert service["restart"] == ("no" if name == ONE_SHOT else "unless-stopped")
    if name in {*SERVERS, "pgvector"}:
        assert service["healthcheck"]["test"]
    elif name != ONE_SHOT:
        assert "healthcheck" not in service, "the image's own"


def test_dependent_services_wait_for_the_servers() -> None:
    for service in ROLE_SERVICES.values():
        conditions = {
            name: (d["condition"], d["required"]) for name, d in service["depends_on"].items()
        }
        assert conditions == {
            "rabbitmq": ("service_healthy", True),
            ONE_SHOT: ("service_completed_successfully", True),
            "s3": ("service_healthy", False),
        }


def test_s3_is_optional_and_known_to_the_roles() -> None:
    without = read_compose(ROOT / "compose.yml")["services"]
    assert set(SERVICES) - set(without) == {"s3"}
    guide = (ROOT / "docs" / "operations/containers.md").read_text()
    (profile,) = re.findall(r"^COMPOSE_PROFILES=(.+)$", guide, flags=re.MULTILINE)
    (url,) = re.findall(r"^PHOTO_STORAGE_URL=(s3:.+)$", guide, flags=re.MULTILINE)
    services = read_compose(ROOT / "compose.yml", COMPOSE_PROFILES=profile, PHOTO_STORAGE_URL=url)[
        "services"
    ]
    server = services["s3"]
    assert urlsplit(url).hostname == server["environment"]["S3_BUCKET"]
    assert "endpoint=http://s3:8333" in url
    for role in role_services(services).values():
        assert role["environment"]["PHOTO_STORAGE_URL"] == url
        for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
            assert role["environment"][name] == server["environment"][name]
    assert "-master.telemetry=false" in server["command"]


@pytest.mark.parametrize("folder", [".", "2"], ids=["default", "after a loss"])
def test_emptied_archive_keeps_only_its_identity(folder: str, tmp_path: Path) -> None:
    (command,) = (b for b in blocks("sh", page("operations/archive")) if "-delete" in b)
    _, _, expression = command.partition("/var/lib/photo-pipeline/archive \\\n")
    volume = tmp_path / "archive"
    identity = volume / folder / "storage-ids/one.txt"
    original = volume / folder / "2027/01/01/photo/original/storage-ids.jpg"
    for file in (identity, original):
        file.parent.mkdir(parents=True)
        file.touch()

    subprocess.run(["find", volume, *shlex.split(expression)], check=True)

    assert list((volume / folder).rglob("*")) == [identity.parent, identity]


def test_only_stages_get_the_certificate(tmp_path: Path) -> None:
    guide = (ROOT / "docs" / "operations/containers.md").read_text()
    variables = re.findall(r"^(PHOTO_C2PA_\w+)=", guide, flags=re.MULTILINE)
    files = {name: str(tmp_path / name) for name in variables}
    compose = read_compose(ROOT / "compose.yml", **files)
    for name, service in role_services(compose["services"]).items():
        mounted = {
            secret["target"]: compose["secrets"][secret["source"]]["file"]
            for secret in service.get("secrets", [])
        }
        seen = {k: mounted[v] for k, v in service["environment"].items() if "C2PA" in k and v}
        assert seen == (files if name in PIPELINE else {})


def test_without_a_certificate_nothing_is_signed() -> None:
    assert {secret["file"] for secret in COMPOSE["secrets"].values()} == {"/dev/null"}
    for name in PIPELINE:
        assert _settings(name).signing.c2pa_key_file is None
        assert _settings(name).work.c2pa_trust_file is None


def test_the_api_names_the_conditions_for_data_mining() -> None:
    url = "https://example.org/conditions"
    api = read_compose(ROOT / "compose.yml", PHOTO_TDM_POLICY_URL=url)["services"]["api"]
    assert api["environment"]["PHOTO_TDM_POLICY_URL"] == url


def test_the_api_gets_the_daily_limit_of_owners() -> None:
    assert _settings("api").http.owner_max_per_day is None
    api = read_compose(ROOT / "compose.yml", PHOTO_OWNER_MAX_PER_DAY="200")["services"]["api"]
    assert read_settings(api["environment"]).http.owner_max_per_day == 200


def test_roles_share_the_allowed_labels() -> None:
    assert _settings("api").work.allowed_labels == ()
    services = read_compose(ROOT / "compose.yml", PHOTO_ALLOWED_LABELS="all")["services"]
    for role in ("api", "detect", "reconcile", "notify"):
        assert services[role]["environment"]["PHOTO_ALLOWED_LABELS"] == "all"


def test_aspect_ratios_are_the_default_unless_they_are_set_or_emptied() -> None:
    assert _settings("api").http.aspect_ratios == read_settings({}).http.aspect_ratios
    api = read_compose(ROOT / "compose.yml", PHOTO_ASPECT_RATIOS="")["services"]["api"]
    assert api["environment"]["PHOTO_ASPECT_RATIOS"] == ""


def test_each_api_process_gets_a_cpu() -> None:
    compose = read_compose(ROOT / "compose.yml", PHOTO_API_PROCESSES="3", API_MEMORY="1536m")
    api = compose["services"]["api"]
    assert (api["environment"]["PHOTO_API_PROCESSES"], float(api["cpus"])) == ("3", 3)
    assert int(api["mem_limit"]) == 3 * int(SERVICES["api"]["mem_limit"])


def test_api_gets_the_purge_url_without_its_token() -> None:
    purges = {"PHOTO_PURGE_URLS": "https://cdn.example", "PHOTO_PURGE_TOKEN": "hush"}
    api = read_compose(ROOT / "compose.yml", **purges)["services"]["api"]
    assert read_settings(api["environment"]).http.gated_max_age_s == 300
    assert "hush" not in str(api)


def test_varnish_is_purged_on_a_port_that_is_not_published() -> None:
    files = (ROOT / "compose.yml", ROOT / "deploy/compose/varnish.yml")
    varnish = read_compose(*files)["services"]["varnish"]
    assert "purge=:6092" in varnish["command"]
    assert [(port["target"], port["host_ip"]) for port in varnish["ports"]] == [(8080, "127.0.0.1")]
    (mount,) = varnish["volumes"]
    configuration = Path(varnish["entrypoint"][-1].replace(mount["target"], mount["source"]))
    assert '.host = "api";' in configuration.read_text()


def test_varnish_may_open_two_connections_for_each_thread() -> None:
    files = (ROOT / "compose.yml", ROOT / "deploy/compose/varnish.yml")
    varnish = read_compose(*files)["services"]["varnish"]
    assert varnish["ulimits"]["nofile"] > 2 * varnish["pids_limit"]


def test_only_api_and_management_ports_are_published() -> None:
    published = {
        (name, port["target"], port["published"], port.get("host_ip"))
        for name, service in SERVICES.items()
        for port in service.get("ports", [])
    }
    assert published == {
        ("api", 8000, "8000", "127.0.0.1"),
        ("rabbitmq", 15672, "15672", "127.0.0.1"),
    }


@pytest.mark.parametrize(
    ("environment", "allowed"),
    [
        ({}, True),  # published on this machine only
        ({"API_ADDRESS": "0.0.0.0"}, False),  # noqa: S104
        ({"API_ADDRESS": "0.0.0.0", "PHOTO_OPEN_TO_EVERYBODY": "yes"}, True),  # noqa: S104
        ({"PHOTO_PUBLIC_URL": "https://photos.example"}, False),
        ({"PHOTO_PUBLIC_URL": "https://photos.example", "PHOTO_OPEN_TO_EVERYBODY": "yes"}, True),
    ],
)
def test_published_api_needs_keys_or_an_explicit_opt_out(
    environment: dict[str, str], allowed: bool
) -> None:
    api = read_compose(ROOT / "compose.yml", **environment)["services"]["api"]
    settings = read_settings(image_environment() | api["environment"])
    assert settings.access.open_to_everybody is allowed


@pytest.mark.parametrize("files", [PER_ROLE, SMALL])
@pytest.mark.parametrize("allowed", [False, True])
def test_public_url_in_pipeline_env_needs_keys_too(tmp_path: Path, files, allowed: bool) -> None:
    opt_out = "PHOTO_OPEN_TO_EVERYBODY=yes" if allowed else ""
    (own := tmp_path / "pipeline.env").write_text(f"PHOTO_PUBLIC_URL=https://a.example\n{opt_out}")

    compose = read_compose(*(ROOT / name for name in files), PIPELINE_ENV_FILE=str(own))

    settings = read_settings(image_environment() | compose["services"]["api"]["environment"])
    assert settings.access.open_to_everybody is allowed


def test_stages_have_no_internet_access() -> None:
    assert COMPOSE["networks"]["inside"]["internal"] is True
    outside = {name for name, s in SERVICES.items() if "outside" in s["networks"]}
    assert outside == {"api", "notify", "rabbitmq"}


def test_server_data_is_in_named_volumes() -> None:
    assert set(COMPOSE["volumes"]) == {"photos", "archive", "temporary", *SERVERS}
    mounted = {
        (v["source"], v["target"])
        for name in SERVERS
        for v in SERVICES[name]["volumes"]
        if v["type"] == "volume"
    }
    assert mounted == {
        ("rabbitmq", "/var/lib/rabbitmq"),
        ("mongo", "/data/db"),
        ("s3", "/data"),
    }


def test_bind_mounts_exist() -> None:
    mounted = [v for s in SERVICES.values() for v in s.get("volumes", []) if v["type"] == "bind"]
    assert len(mounted) == 2
    for mount in mounted:
        assert Path(mount["source"]).is_file()
        assert mount["read_only"] is True


def test_one_image_serves_all_roles_and_is_built_once() -> None:
    (image,) = {service["image"] for service in ROLE_SERVICES.values()}
    assert image == IMAGE
    assert "/" not in image, "a namespace on Docker Hub could belong to anybody"
    assert SERVICES["api"]["build"]["tags"] == ["localhost/photo-pipeline:latest"]  # as released
    built = [name for name, service in SERVICES.items() if "build" in service]
    assert built == ["api"]
    assert SERVICES["api"]["build"]["dockerfile"] == "Containerfile"


def test_the_broker_stays_within_its_container() -> None:
    lines = (ROOT / "deploy/compose/rabbitmq.conf").read_text()
    (watermark,) = re.findall(
        r"^vm_memory_high_watermark.absolute = (\d+)MiB$", lines, re.MULTILINE
    )
    assert int(watermark) * 2**20 < int(SERVICES["rabbitmq"]["mem_limit"])


MAKE_ENV = "deploy/compose/make-env"


def _make_env(
    checkout: Path, *, engine: str = "29.0.1", volume: bool = False, other_volume: str = ""
) -> subprocess.CompletedProcess[str]:
    """Run the script in *checkout*, with a fake Docker of the version *engine*."""
    copy, docker = checkout / MAKE_ENV, checkout / "docker"
    copy.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(ROOT / MAKE_ENV, copy)
    docker.write_text(f"""#!/bin/sh
        [ -n "{engine}" ] || exit 1
        case $2 in
            inspect) exit {int(not volume)} ;;
            ls) echo {other_volume} ;;
            *) echo {engine} ;;
        esac
    """)
    docker.chmod(0o755)
    environment = {"PATH": f"{checkout}:{os.environ['PATH']}"}
    return subprocess.run([copy], capture_output=True, env=environment, text=True, check=False)


@pytest.mark.parametrize("engine", ["20.10.24+dfsg1", "26.1.5", "28.3.2", "5.4.2", ""])
def test_make_env_makes_a_key_for_an_old_or_unknown_engine(tmp_path: Path, engine: str) -> None:
    run = _make_env(tmp_path, engine=engine)
    (tmp_path / ".env").write_text(run.stdout)
    copy_deployment(tmp_path)
    compose = read_compose(tmp_path / "compose.yml")
    (valid,) = parse_keys(compose["services"]["api"]["environment"]["PHOTO_API_KEYS"])
    (key,) = re.findall(r"^PHOTO_API_KEY=(.+)$", run.stdout, flags=re.MULTILINE)
    assert (valid.digest, valid.scopes) == (digest_of(key), set(Scope) - {Scope.EDIT})
    assert key not in str(compose)
    assert "PHOTO_API_KEY" in run.stderr


@pytest.mark.parametrize(
    ("engine", "chosen"),
    [
        ("28.3.3", ""),
        ("28.5.1", ""),
        ("30.0.0", ""),
        ("26.1.5", "PHOTO_API_KEYS=website read 5e88"),
        ("26.1.5", "PHOTO_OPEN_TO_EVERYBODY=yes"),
    ],
)
def test_make_env_makes_no_key_for_a_safe_engine_or_against_a_choice(
    tmp_path: Path, engine: str, chosen: str
) -> None:
    (tmp_path / ".env").write_text(chosen)
    run = _make_env(tmp_path, engine=engine)
    assert (run.returncode, run.stderr) == (0, "")
    assert "PHOTO_API_KEY" not in run.stdout


@pytest.mark.parametrize(
    ("existing", "docker", "series"),
    [
        pytest.param("", {}, RABBITMQ_VERSION, id="new"),
        pytest.param("API_PORT=8001", {}, RABBITMQ_VERSION, id="new with a setting"),
        pytest.param("RABBITMQ_VERSION=4.2", {}, "4.2", id="chosen"),
        pytest.param("RABBITMQ_PASSWORD=kept", {}, "4.3", id="existing .env"),
        pytest.param("", {"volume": True}, "4.3", id="volume without .env"),
        pytest.param("", {"other_volume": "ours_rabbitmq"}, "4.3", id="renamed project"),
        pytest.param("", {"engine": ""}, "4.3", id="unreachable Docker"),
    ],
)
def test_make_env_gives_only_a_new_volume_the_newest_rabbitmq(
    tmp_path: Path, existing: str, docker: dict[str, Any], series: str
) -> None:
    (tmp_path / ".env").write_text(existing)
    run = _make_env(tmp_path, **docker)
    (tmp_path / ".env").write_text(existing + run.stdout)
    copy_deployment(tmp_path)
    image = read_compose(tmp_path / "compose.yml")["services"]["rabbitmq"]["image"]
    assert image.endswith(f":{series}-management")


def test_make_env_creates_all_passwords_once(tmp_path: Path) -> None:
    run = _make_env(tmp_path)
    (tmp_path / ".env").write_text(run.stdout)
    assert _make_env(tmp_path).returncode == 1
    (tmp_path / ".env").write_text("API_PORT=8001")
    assert _make_env(tmp_path).returncode == 0
    # The servers have started with other passwords, and clients may have no key.
    assert _make_env(tmp_path, engine="26.1.5", volume=True).stdout == ""
    passwords = dict(re.findall(r"^(\w*PASSWORD)=(.+)$", run.stdout, flags=re.MULTILINE))
    assert len(set(passwords.values())) == len(passwords)
    text = (ROOT / "compose.yml").read_text()
    assert f"{MAKE_ENV} >> .env" in text
    assert ".env" in (ROOT / ".gitignore").read_text().split()
    text += (ROOT / "deploy/compose/settings/common.env").read_text()
    defaults = dict(re.findall(r"\$\{(\w*PASSWORD):-(.*?)\}", text))
    assert {*defaults, "PGVECTOR_PASSWORD"} == set(passwords)
    compose = str(read_compose(ROOT / "compose.yml", COMPOSE_PROFILES="s3", **passwords))
    assert not [default for default in defaults.values() if default in compose]


@pytest.mark.parametrize("line_end", ["\n", ""])
def test_make_env_adds_the_password_of_pgvector_once(tmp_path: Path, line_end: str) -> None:
    existing = f"RABBITMQ_PASSWORD=kept{line_end}"
    (tmp_path / ".env").write_text(existing)
    run = _make_env(tmp_path, engine="26.1.5")
    assert run.returncode == 0
    completed = existing + run.stdout
    assert re.fullmatch("RABBITMQ_PASSWORD=kept\nPGVECTOR_PASSWORD=[0-9a-f]{48}\n", completed)
    (tmp_path / ".env").write_text(completed)
    again = _make_env(tmp_path)
    assert (again.returncode, again.stdout) == (1, "")


@pytest.mark.parametrize(
    ("chosen", "expected"),
    [("", (604_800, 10)), ("PHOTO_TRASH_S=0\nPHOTO_OWNER_MAX_QUEUED=0\n", (0, 0))],
)
def test_trash_and_turns_need_no_line_in_env(
    tmp_path: Path, chosen: str, expected: tuple[int, int]
) -> None:
    (tmp_path / ".env").write_text(chosen)
    copy_deployment(tmp_path)
    variables = read_compose(tmp_path / "compose.yml")["services"]["api"]["environment"]
    names = ("PHOTO_TRASH_S", "PHOTO_OWNER_MAX_QUEUED")
    settings = read_settings({name: variables[name] for name in names})
    assert (settings.store.trash_s, settings.http.owner_max_queued) == expected


def test_compose_check_override_is_valid() -> None:
    merged = read_compose(ROOT / "compose.yml", ROOT / "tests/containers/amqp.yml")
    ports = {(p["target"], p.get("host_ip")) for p in merged["services"]["rabbitmq"]["ports"]}
    assert ports == {(15672, "127.0.0.1"), (5672, "127.0.0.1")}


def test_yaml_has_no_duplicate_keys() -> None:
    """Compose silently takes the last of two equal keys."""

    class Strict(yaml.SafeLoader):
        def construct_mapping(self, node: yaml.MappingNode, deep: bool = False) -> Any:
            keys = [k.value for k, _ in node.value if k.tag != "tag:yaml.org,2002:merge"]
            assert len(keys) == len(set(keys)), node.start_mark
            return super().construct_mapping(node, deep)

    assert yaml.load((ROOT / "compose.yml").read_text(), Strict)  # noqa: S506
