"""The manifests are complete and valid, and contain nothing that must not be committed."""

import os
import re
import subprocess
from pathlib import Path
from typing import Any, Final

import pytest
import yaml

from photo_pipeline.embedded.rabbitmq_node import MAX_WAL_BYTES
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.site.installation import RABBITMQ_VERSION
from support.deployment.containers import copy_deployment, read_compose, role_services
from support.deployment.manifests import (
    DEPLOY,
    IMAGE,
    OVERLAYS,
    PRODUCTION,
    RENDERED,
    SINGLE_NODE,
    SMALL_SITE,
    VARIANTS,
    Workload,
    claims,
    kustomize,
    named,
    of_kind,
    render,
    strings,
    workloads,
)
from support.deployment.schemas import LATEST, check_core, faults
from support.manual import blocks, page, section
from support.paths import ROOT

KUBERNETES: Final = ("1.33", LATEST)
"""The oldest supported version (docs/operations/kubernetes.md), and the newest known."""

CUSTOM_KINDS: Final = (
    *("ScaledObject", "TriggerAuthentication", "PodMonitor", "ServiceMonitor", "PrometheusRule"),
    *("RabbitmqCluster", "MongoDBCommunity"),
)

SERVERS: Final = ("rabbitmq", "mongo")

USER_CONFIG_MAPS: Final = frozenset({"private-ca", "photo-trust-list"})
"""The ConfigMaps that the user creates, following docs/operations/kubernetes.md."""


def _is_custom(resource: Any) -> bool:
    group = resource["apiVersion"].rpartition("/")[0]
    return "." in group and not group.endswith(".k8s.io")


def _own_claims(folder: str) -> set[str]:
    return {claim["metadata"]["name"] for claim in of_kind(folder, "PersistentVolumeClaim")}


@pytest.mark.parametrize("version", KUBERNETES)
@pytest.mark.parametrize("folder", [*RENDERED, *VARIANTS])
def test_core_objects_are_valid(folder: str, version: str) -> None:
    resources = [resource for resource in render(folder) if not _is_custom(resource)]
    assert len(resources) > 20
    for resource in resources:
        check_core(resource, version)


@pytest.mark.parametrize("kind", CUSTOM_KINDS)
def test_custom_resources_are_valid(kind: str) -> None:
    for folder in (*RENDERED, *VARIANTS):
        for resource in of_kind(folder, kind):
            assert faults(resource) == [], (folder, resource["metadata"]["name"])


def test_every_custom_kind_is_checked() -> None:
    kinds = {
        folder: {resource["kind"] for resource in render(folder) if _is_custom(resource)}
        for folder in (*RENDERED, *VARIANTS)
    }
    assert set().union(*kinds.values()) == kinds[PRODUCTION] == set(CUSTOM_KINDS)
    assert {folder for folder, found in kinds.items() if not found} == {
        "base",
        SINGLE_NODE,
        SMALL_SITE,
    }


def test_misspelt_field_of_a_custom_resource_is_a_fault() -> None:
    resource = dict(named(PRODUCTION, "ScaledObject", "resize"))
    resource["spec"] = {**resource["spec"], "maxReplicas": 3}
    assert any("maxReplicas" in fault for fault in faults(resource))


def test_definitions_are_read_from_crd_dir(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    spec = {"type": "object", "properties": {"size": {"type": "integer"}}}
    version = {"name": "v1", "schema": {"openAPIV3Schema": {"properties": {"spec": spec}}}}
    definition = {"group": "example.com", "names": {"kind": "Box"}, "versions": [version]}
    documents = [{"kind": "Namespace"}, {"kind": "CustomResourceDefinition", "spec": definition}]
    (tmp_path / "operator.yml").write_text(yaml.safe_dump_all(documents))
    monkeypatch.setenv("CRD_DIR", str(tmp_path))
    box = {"apiVersion": "example.com/v1", "kind": "Box"}
    assert faults(box | {"spec": {"size": 1}}) == []
    assert len(faults(box | {"spec": {"size": "1", "colour": "red"}})) == 2


def test_every_component_is_checked() -> None:
    components = {path.name for path in (DEPLOY / "components").iterdir()}
    combined = {name for folder in VARIANTS for name in folder.split(" + ")[1:]}
    assert combined == components


@pytest.mark.parametrize("folder", [*RENDERED, *VARIANTS])
def test_everything_is_in_the_one_namespace(folder: str) -> None:
    for resource in render(folder):
        assert resource["metadata"]["namespace"] == "photo-pipeline", resource["metadata"]


@pytest.mark.parametrize("folder", [*RENDERED, *VARIANTS])
def test_removing_the_application_keeps_the_data(folder: str) -> None:
    assert not of_kind(folder, "Namespace", "Secret")
    assert _own_claims(folder) <= {"backup"}  # the next backup fills it again
    for server in of_kind(folder, "StatefulSet"):
        assert "persistentVolumeClaimRetentionPolicy" not in server["spec"]  # the default retains


@pytest.mark.parametrize("folder", [*RENDERED, *VARIANTS])
def test_only_the_servers_of_operators_are_never_pruned(folder: str) -> None:
    """Their network policies and disruption budgets must stay as long as they do."""
    script = (DEPLOY / "prune").read_text()
    kept = set()
    for resource in render(folder):
        labels = resource["metadata"].get("labels", {})
        if labels.get("app.kubernetes.io/part-of") == "photo-pipeline":
            assert f"{resource['apiVersion']}/{resource['kind']}" in script
        else:
            kept.add(resource["metadata"]["name"])
    assert kept == ({"mongodb", "rabbitmq"} if folder.startswith(PRODUCTION) else set())


def test_one_line_names_the_image(tmp_path: Path) -> None:
    copy_deployment(tmp_path)
    name, file = "registry.example:5000/team/photos:9", tmp_path / "deploy/base/image.yml"
    file.write_text(file.read_text().replace(IMAGE, name))
    pods = [Workload(each) for each in kustomize(file.parent) if each["kind"] == "Deployment"]
    services = role_services(read_compose(tmp_path / "compose.yml")["services"])
    make = ["make", "--silent", "--file", ROOT / "Makefile", "image-name"]
    printed = subprocess.check_output(make, cwd=tmp_path, text=True, env={"PATH": os.defpath})
    assert {pod.main["image"] for pod in pods} == {name}
    assert {service["image"] for service in services.values()} == {name}
    assert printed == f"{name}\n"


def _rabbitmq_images(resources: Any) -> set[str]:
    return {each for each in strings(resources) if re.fullmatch(r"rabbitmq:\S+-management", each)}


@pytest.mark.parametrize("folder", OVERLAYS)
def test_existing_cluster_keeps_its_series_of_rabbitmq(folder: str) -> None:
    assert _rabbitmq_images(list(render(folder))) == {"rabbitmq:4.3-management"}


@pytest.mark.parametrize("overlay", ["single-node", "production"])
def test_overlay_in_the_manual_sets_what_it_names(tmp_path: Path, overlay: str) -> None:
    copy_deployment(tmp_path)
    text = "".join(blocks("yaml", page("operations/kubernetes"))).replace("single-node", overlay)
    (tmp_path / "my-photos").mkdir()
    text = text.replace("namespace: photo-pipeline", "namespace: team")
    (tmp_path / "my-photos/kustomization.yaml").write_text(text)
    resources = kustomize(tmp_path / "my-photos")
    assert {resource["metadata"]["namespace"] for resource in resources} == {"team"}
    ours = {each for each in strings(resources) if re.fullmatch(r"\S*photo-pipeline:\S+", each)}
    assert ours == {"registry.example.com/photo-pipeline:1"}
    assert _rabbitmq_images(resources) == {f"rabbitmq:{RABBITMQ_VERSION}-management"}
    assert not [each for each in strings(resources) if "photos.example.com" in each]
    (settings,) = (r["data"] for r in resources if "PHOTO_LOG_LEVEL" in r.get("data", {}))
    assert settings["PHOTO_LOG_LEVEL"] == "warning"


def test_patch_in_single_node_sets_the_servers_storage_class(tmp_path: Path) -> None:
    copy_deployment(tmp_path)
    comments = (DEPLOY / SINGLE_NODE / "kustomization.yaml").read_text()
    patch = "".join(re.findall(r"^#   (.*\n)", comments, flags=re.MULTILINE))
    (tmp_path / "kustomization.yaml").write_text(f"resources: [deploy/{SINGLE_NODE}]\n{patch}")
    servers = [each for each in kustomize(tmp_path) if each["kind"] == "StatefulSet"]
    classes = [each["spec"]["volumeClaimTemplates"][0]["spec"] for each in servers]
    assert [each["storageClassName"] for each in classes] == ["retained", "retained"]


@pytest.mark.parametrize("folder", OVERLAYS)
def test_images_have_a_version(folder: str) -> None:
    images = {c["image"] for w in workloads(folder) for c in w.containers}
    images |= {c["spec"]["image"] for c in of_kind(folder, "RabbitmqCluster")}
    assert len(images) >= 2
    for image in images:
        assert re.search(r":\d[\w.-]*$", image), image


@pytest.mark.parametrize("folder", [*RENDERED, *VARIANTS])
def test_referenced_objects_exist(folder: str) -> None:
    overlay = SINGLE_NODE if folder == SINGLE_NODE else PRODUCTION
    volumes = {claim["metadata"]["name"] for claim in claims(overlay)} | _own_claims(folder)
    maps = {each["metadata"]["name"] for each in of_kind(folder, "ConfigMap")} | USER_CONFIG_MAPS
    for workload in workloads(folder):
        for volume in workload.pod.get("volumes", []):
            if "persistentVolumeClaim" in volume:
                assert volume["persistentVolumeClaim"]["claimName"] in volumes
            if "configMap" in volume:
                assert volume["configMap"]["name"] in maps


def test_rabbitmq_has_the_consumer_timeout_that_roles_assume() -> None:
    files = [
        ROOT / "deploy/overlays/single-node/rabbitmq/20-photo-pipeline.conf",
        ROOT / "deploy/overlays/production/servers/rabbitmq.yaml",
    ]
    assumed_ms = f"{read_settings({}).work.consumer_timeout_s * 1000:.0f}"
    for file in files:
        declared = re.findall(r"^\s*consumer_timeout = (\d+)$", file.read_text(), re.MULTILINE)
        assert declared == [assumed_ms], file


def test_log_of_quorum_queues_is_limited_like_that_of_the_embedded_server() -> None:
    files = ("compose/rabbitmq.conf", "overlays/single-node/rabbitmq/20-photo-pipeline.conf")
    for file in files:
        lines = (ROOT / "deploy" / file).read_text().splitlines()
        limits = [line for line in lines if re.match(r"\S+wal_max_size_bytes", line)]
        assert limits == [f"raft.wal_max_size_bytes = {MAX_WAL_BYTES}"], file

    name = "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS"
    in_compose = read_compose(ROOT / "compose.yml")["services"]["rabbitmq"]["environment"][name]
    assert f"-rabbit quorum_wal_max_size_bytes {MAX_WAL_BYTES}" in in_compose
    sets = {each["metadata"]["name"]: each for each in of_kind(SINGLE_NODE, "StatefulSet")}
    (container,) = sets["rabbitmq"]["spec"]["template"]["spec"]["containers"]
    assert {"name": name, "value": in_compose} in container["env"]


def test_all_manifests_name_the_same_servers() -> None:
    compose = read_compose(ROOT / "compose.yml")["services"]
    images = {compose[name]["image"].removeprefix("docker.io/library/") for name in SERVERS}
    plain = {c["image"] for w in workloads(SINGLE_NODE) for c in w.containers}
    assert images == {image for image in plain if not image.startswith("photo-pipeline:")}
    rabbitmq, mongodb = (
        of_kind(PRODUCTION, kind)[0]["spec"] for kind in ("RabbitmqCluster", "MongoDBCommunity")
    )
    assert rabbitmq["image"] in images
    series, _, patch = mongodb["version"].rpartition(".")
    assert f"mongo:{series}" in images
    assert int(patch) >= 17, "before 8.0.17, anybody who reaches the port can read its memory"
    table = section(page("start/install"), "Server versions")
    deployed = dict(re.findall(r"(?m)^\| (\w+) \|[^|]*\|[^|]*\| ([^|]*) \|", table))
    for image in images:
        name, version = re.match(r"(\w+):([\d.]+)", image).groups()
        assert version in deployed[{"rabbitmq": "RabbitMQ", "mongo": "MongoDB"}[name]]
