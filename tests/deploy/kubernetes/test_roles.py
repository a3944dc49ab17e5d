"""The Deployments agree with the code: roles, settings, ports, probes, time and memory."""

import re
from pathlib import Path
from typing import Any, Final

import pytest

from photo_pipeline import __version__
from photo_pipeline.api.endpoints.photos.status import MAX_POLL_S
from photo_pipeline.api.server.app import ABORT_TIMEOUT_S
from photo_pipeline.api.streaming.one_photo import HEARTBEAT_S
from photo_pipeline.cli.commands import app, check
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.pipeline.broker.consumer import CANCEL_TIMEOUT_S
from photo_pipeline.pipeline.worker.sandbox.process import IMAGE_MODEL_BYTES, LIBRARY_BYTES
from photo_pipeline.roles import ROLES, expand_roles
from photo_pipeline.runtime.health.checks import CHECK_TIMEOUT_S
from photo_pipeline.runtime.health.server import health_routes
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings import MIB, Settings, read_settings
from support.deployment.manifests import (
    IN_S3,
    OVERLAYS,
    RENDERED,
    S3_SETTINGS,
    SIGNED,
    SINGLE_NODE,
    VARIANTS,
    Workload,
    claims,
    commands,
    environment,
    in_bytes,
    in_cores,
    instructions,
    mount_of,
    named,
    of_kind,
    roles,
)
from support.deployment.schemas import check_core
from support.paths import ROOT

MARGIN_S: Final = 10
"""The margin for closing connections, on a node that is busy stopping other pods too."""

PARENT_BYTES: Final = 256 * MIB
"""A stage's own process: 81 MiB, 149 MiB after a photo of 100 megapixels."""


def _settings(folder: str, workload: Workload, tmp_path: Path) -> Settings:
    (tmp_path / "amqp-url").write_text("amqp://user:word@rabbitmq:5672/")
    (tmp_path / "mongo-url").write_text("mongodb://user:word@mongodb/photos?replicaSet=rs0")
    return read_settings(environment(folder, workload, tmp_path))


@pytest.mark.parametrize("folder", RENDERED)
def test_every_role_has_its_deployment(folder: str) -> None:
    assert set(roles(folder)) == set(ROLES)
    for name, workload in roles(folder).items():
        flag, role = workload.main["args"]
        assert (flag, expand_roles(role)) == ("--role", (name,))
        assert "command" not in workload.main  # the image's entrypoint
        selector = workload.manifest["spec"]["selector"]["matchLabels"]
        assert selector.items() <= workload.labels.items()


def test_the_base_has_the_usual_replicas() -> None:
    replicas = {name: w.manifest["spec"]["replicas"] for name, w in roles("base").items()}
    assert (replicas["resize"], replicas["watermark"], replicas["detect"]) == (3, 2, 2)


@pytest.mark.parametrize("folder", RENDERED)
def test_the_image_is_of_this_version(folder: str) -> None:
    for workload in roles(folder).values():
        assert workload.main["image"] == f"photo-pipeline:{__version__}"


@pytest.mark.parametrize("folder", RENDERED)
def test_settings_are_valid_and_match_the_pod(folder: str, tmp_path: Path) -> None:
    for name, workload in roles(folder).items():
        settings = _settings(folder, workload, tmp_path)
        ports = {p["name"]: p["containerPort"] for p in workload.main["ports"]}
        assert ports["health"] == settings.http.health_port
        assert ports.get("http") == (settings.http.http_port if name == "api" else None)
        assert settings.http.http_host == settings.http.health_host == ("0.0.0.0",)  # noqa: S104
        assert settings.store.storage_url == f"file://{mount_of(workload, 'photos')}"
        archive = f"file://{mount_of(workload, 'archive')}" if name == "archive" else None
        assert settings.archive.archive_url == archive
        assert settings.process.log_format == "json"
        mounted = {source["path"] for source in _secret_items(workload)}
        assert mounted == {"amqp-url", "mongo-url"}


def _secret_items(workload: Workload) -> list[Any]:
    (volume,) = (v for v in workload.pod["volumes"] if v["name"] == "secrets")
    return [i for source in volume["projected"]["sources"] for i in source["secret"]["items"]]


def _volumes(workload: Workload) -> dict[str, Any]:
    return {volume["name"]: volume for volume in workload.pod["volumes"]}


def test_only_notify_knows_the_webhooks() -> None:
    for name, workload in roles("base").items():
        variables = {v["name"] for v in workload.main["env"]}
        wanted = {"PHOTO_WEBHOOK_URLS", "PHOTO_WEBHOOK_SECRET"} if name == "notify" else set()
        assert {v for v in variables if "WEBHOOK" in v} == wanted


@pytest.mark.parametrize("folder", RENDERED)
def test_probes_use_served_routes(folder: str) -> None:
    served = {route.path for route in health_routes(Metrics())}
    for workload in roles(folder).values():
        startup, live, ready = (
            workload.main[f"{p}Probe"] for p in ("startup", "liveness", "readiness")
        )
        assert {p["httpGet"]["path"] for p in (startup, live, ready)} <= served
        # An outage must not restart a role: only readiness checks the servers.
        assert (startup["httpGet"]["path"], live["httpGet"]["path"]) == ("/healthz", "/healthz")
        assert ready["httpGet"]["path"] == "/readyz"
        assert ready["timeoutSeconds"] > CHECK_TIMEOUT_S
        for probe in (startup, live, ready):
            assert probe["httpGet"]["port"] == "health"
        assert startup["periodSeconds"] * startup["failureThreshold"] >= 60


@pytest.mark.parametrize("folder", RENDERED)
def test_a_pod_has_time_to_drain(folder: str, tmp_path: Path) -> None:
    for name, workload in roles(folder).items():
        grace_s = _settings(folder, workload, tmp_path).process.shutdown_grace_s
        needed_s = CANCEL_TIMEOUT_S + grace_s + MARGIN_S
        if name == "api":
            needed_s = workload.main["lifecycle"]["preStop"]["sleep"]["seconds"]
            needed_s += grace_s + 2 * ABORT_TIMEOUT_S + MARGIN_S
        assert workload.pod["terminationGracePeriodSeconds"] >= needed_s


@pytest.mark.parametrize("folder", RENDERED)
def test_resource_limits_cover_the_settings(folder: str, tmp_path: Path) -> None:
    for name, workload in roles(folder).items():
        resources = workload.main["resources"]
        requests, limits = resources["requests"], resources["limits"]
        assert in_bytes(requests["memory"]) <= in_bytes(limits["memory"])
        assert in_cores(requests["cpu"]) <= in_cores(limits["cpu"])
        if name == "api":
            processes = _settings(folder, workload, tmp_path).http.api_processes
            assert processes == in_cores(limits["cpu"])
            assert in_bytes(limits["memory"]) >= processes * in_bytes("512Mi")
        if name in PIPELINE:
            # A photo that needs too much must hit the child's own limit before the container's:
            # beyond that the kernel kills the whole container.
            work = _settings(folder, workload, tmp_path).work
            child = work.stage_memory_bytes + LIBRARY_BYTES + IMAGE_MODEL_BYTES
            needed = work.concurrency * child + PARENT_BYTES
            assert in_bytes(limits["memory"]) >= needed


@pytest.mark.parametrize("folder", RENDERED)
def test_replicas_are_spread_over_nodes_and_zones(folder: str) -> None:
    for workload in roles(folder).values():
        spread = workload.pod["topologySpreadConstraints"]
        assert {s["topologyKey"] for s in spread} == {
            "kubernetes.io/hostname",
            "topology.kubernetes.io/zone",
        }
        for constraint in spread:
            assert constraint["labelSelector"]["matchLabels"].items() <= workload.labels.items()
            assert "app.kubernetes.io/component" in constraint["matchLabelKeys"]


@pytest.mark.parametrize("folder", RENDERED)
def test_ingress_routes_to_the_api(folder: str, tmp_path: Path) -> None:
    api = roles(folder)["api"]
    service = named(folder, "Service", "api")
    assert service["spec"]["selector"].items() <= api.labels.items()
    (port,) = service["spec"]["ports"]
    assert port["targetPort"] in {p["name"] for p in api.main["ports"]}
    if folder == SINGLE_NODE:  # it has no certificate, and keys must not travel unencrypted
        assert not of_kind(folder, "Ingress")
        return
    (ingress,) = of_kind(folder, "Ingress")
    (rule,) = ingress["spec"]["rules"]
    (path,) = rule["http"]["paths"]
    assert path["backend"]["service"] == {"name": "api", "port": {"name": port["name"]}}
    http = _settings(folder, api, tmp_path).http
    assert http.public_url.text == (f"https://{rule['host']}" if "host" in rule else "")


def test_any_ingress_controller_fits() -> None:
    (ingress,) = of_kind("base", "Ingress")
    assert "annotations" not in ingress["metadata"]
    assert "ingressClassName" not in ingress["spec"]
    guide = (ROOT / "docs" / "operations/kubernetes.md").read_text()
    (size,) = re.findall(
        r"^\| unbuffered request bodies of (\d+) MiB \|", guide, flags=re.MULTILINE
    )
    assert int(size) * MIB > read_settings({}).http.max_upload_bytes
    (silence_s,) = re.findall(
        r"^\| connections that are idle for (\d+) s \|", guide, flags=re.MULTILINE
    )
    assert int(silence_s) > max(HEARTBEAT_S, MAX_POLL_S)


def test_with_s3_the_roles_share_no_volume(tmp_path: Path) -> None:
    assert all(f"- {setting}\n" in instructions("s3") for setting in S3_SETTINGS)
    for name, workload in roles(IN_S3).items():
        settings = _settings(IN_S3, workload, tmp_path)
        assert [settings.store.storage_url, settings.archive.archive_url] == [
            setting.partition("=")[2] for setting in S3_SETTINGS
        ]
        volumes = _volumes(workload)
        mounts = {mount["name"] for mount in workload.main["volumeMounts"]}
        assert mounts == set(volumes) == set(_volumes(roles("base")[name])) - {"photos", "archive"}
        files = settings.http.max_uploads if name == "api" else settings.work.concurrency
        needed = files * settings.http.max_upload_bytes
        assert in_bytes(volumes["tmp"]["emptyDir"]["sizeLimit"]) >= needed


def test_the_init_containers_check_their_role() -> None:
    for name in PIPELINE:
        workload = roles(SIGNED)[name]
        (container,) = workload.pod["initContainers"]
        command, bound, _ = app.parse_args(container["args"])
        assert command is check
        assert bound.arguments == {"role": name, "wait": "10min"}
        differs = {"name", "args", "ports", "startupProbe", "livenessProbe", "readinessProbe"}
        same = {key: value for key, value in workload.main.items() if key not in differs}
        assert container == {"name": "check", "args": container["args"], **same}


@pytest.mark.parametrize("overlay", OVERLAYS)
def test_volumes_can_be_provisioned(overlay: str) -> None:
    assert [claim["metadata"]["name"] for claim in claims(overlay)] == ["photos", "archive"]
    for claim in claims(overlay):
        check_core(claim)
        shared = overlay.endswith("production")
        mode = "ReadWriteMany" if shared else "ReadWriteOnce"
        assert claim["spec"]["accessModes"] == [mode]
        # The default class of a cluster seldom gives volumes that several nodes may write.
        assert ("storageClassName" in claim["spec"]) is shared


@pytest.mark.parametrize("folder", [*RENDERED, *VARIANTS])
def test_commands_have_the_settings_and_volumes_of_the_roles(folder: str) -> None:
    job, archive, api = commands(folder), roles(folder)["archive"], roles(folder)["api"]
    assert job.manifest["spec"]["replicas"] == 0
    assert job.main["image"] == api.main["image"]
    assert job.main["envFrom"] == api.main["envFrom"]  # so that `check` reports the site
    for role in (archive, roles(folder)["notify"]):
        assert all(variable in job.main["env"] for variable in role.main["env"])
    api_keys = {"api-keys": _volumes(api)["api-keys"]}
    assert _volumes(job) == _volumes(roles(folder)["search"]) | _volumes(archive) | api_keys
    assert not {"ports", "startupProbe", "livenessProbe", "readinessProbe"} & set(job.main)
    detect = roles(folder)["detect"].main
    assert job.main["resources"]["limits"] == detect["resources"]["limits"]
