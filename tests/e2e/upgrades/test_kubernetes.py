"""Follow the manual's Kubernetes commands on a real API server: upgrades, changes and backups."""

import base64
import json
import shutil
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any
from uuid import uuid4

import pytest
import yaml

from photo_pipeline.api.access.api_keys.keys import digest_of, parse_keys
from photo_pipeline.site.init import init_site
from released.pin import unpack
from released.releases import has_commit, latest_first, since
from support.deployment.installation import TRIAL, Installation
from support.deployment.manifests import IMAGE, render
from support.manual import blocks, page, section
from support.servers.kubernetes_api import kubernetes_api
from support.waiting import until

VERSION_0_3 = "4f10142"
VERSION_0_4 = "91d38d4"
VERSION_0_5 = "a18915e"
VERSION_0_10 = "50d6067"
OLDER_STEPS = page("operations/upgrade-older")
KEEP_SETTINGS, APPLY_FOLDER = blocks("sh", section(OLDER_STEPS, "Adopt a folder"))
(PROTECT,) = blocks("sh", section(OLDER_STEPS, "Protect a cluster's volumes"))
DATA = {"Namespace", "photos", "archive"}
COPIES = ("namespace.yaml", "volumes.yaml")
PRUNE = "deploy/prune my-photos"
CORE_KINDS = "configmaps,cronjobs,deployments,hpa,networkpolicies,pvc,services,statefulsets"
CUSTOM_KINDS = "podmonitors,prometheusrules,scaledobjects,servicemonitors,triggerauthentications"


@pytest.fixture(scope="module")
async def server(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[dict[str, str]]:
    async with kubernetes_api(tmp_path_factory.mktemp("kubernetes")) as variables:
        yield variables


@pytest.fixture
def cluster(
    server: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Installation:
    for name, value in server.items():
        monkeypatch.setenv(name, value)
    (tmp_path / "my-photos").mkdir()
    cluster = Installation(f"photos-{uuid4().hex[:8]}", tmp_path, IMAGE)
    _write_overlay(cluster)
    return cluster


def _write_overlay(cluster: Installation, *resources: str, **fields: object) -> None:
    """Write the operator's overlay. It has no ``namespace`` unless *fields* has one."""
    overlay = {"resources": [f"../{TRIAL}", *resources], **fields}
    (cluster.folder / "my-photos/kustomization.yaml").write_text(yaml.safe_dump(overlay))


def _install(cluster: Installation, release: str) -> None:
    """Install *release* with the kubectl commands of its own manual, and the operator's overlay."""
    code = cluster.folder / release
    if not has_commit(release):
        pytest.skip("needs the repository with its history")
    unpack(release, code)
    cluster.check_out(code / "deploy")
    manual = (code / "docs/operations/kubernetes.md").read_text()
    if install := blocks("sh", section(manual, "Install")):
        lines = [*install[1].splitlines(), "kubectl apply -k my-photos"]
    else:
        lines = blocks("sh", section(manual, "Single node"))[0].splitlines()
    script = "\n".join(line for line in lines if "kubectl" in line and "port-forward" not in line)
    cluster.run(cluster.localize(script).replace(f"-k {TRIAL}", "-k my-photos"))


def _upgrade(cluster: Installation) -> None:
    """Apply today's manifests, and then prune."""
    cluster.check_out()
    cluster.run(cluster.commands("Upgrade", 1))
    cluster.run(PRUNE)


def _change(cluster: Installation, *components: str) -> None:
    """Apply today's overlay with these *components*."""
    folders = [f"../deploy/components/{name}" for name in components]
    _write_overlay(cluster, namespace=cluster.namespace, components=folders)
    cluster.run(cluster.commands("Change", 2))


def _install_today(cluster: Installation, *components: str) -> None:
    cluster.check_out()
    cluster.run(cluster.commands("Install", 1))
    _change(cluster, *components)


def _create(cluster: Installation, *objects: Any) -> None:
    (cluster.folder / "objects.yaml").write_text(yaml.safe_dump_all(objects))
    cluster.kubectl("create -f objects.yaml")


def _objects(cluster: Installation, kinds: str) -> set[str]:
    """Return the names of the objects that are not being deleted."""
    return {
        f"{each['kind']}/{each['metadata']['name']}"
        for each in cluster.get(kinds)
        if "deletionTimestamp" not in each["metadata"]
    }


def _secret(cluster: Installation, name: str) -> dict[str, str]:
    (secret,) = cluster.get(f"secret {name}")
    return {entry: base64.b64decode(value).decode() for entry, value in secret["data"].items()}


def _data(cluster: Installation) -> dict[str, str]:
    """Return the uids of the namespace and the claims, unless they are being deleted."""
    (namespace,) = cluster.get(f"namespace {cluster.namespace}")
    claims = {claim["metadata"]["name"]: claim for claim in cluster.get("pvc")}
    return {
        name: thing["metadata"]["uid"]
        for name, thing in {"Namespace": namespace, **claims}.items()
        if "deletionTimestamp" not in thing["metadata"]
    }


@pytest.mark.long
@pytest.mark.parametrize("release", [VERSION_0_3, VERSION_0_4])
def test_upgrade_with_prune_keeps_the_data(cluster: Installation, release: str) -> None:
    _install(cluster, release)
    before = _data(cluster)
    assert set(before) == DATA

    # Without the protection, pruning would delete the photos.
    cluster.check_out()
    unprotected = cluster.run(f"{PRUNE} --dry-run=server")
    assert "persistentvolumeclaim/photos pruned" in unprotected

    cluster.run(cluster.localize(PROTECT))
    cluster.run(cluster.localize(PROTECT))
    _upgrade(cluster)
    assert _data(cluster) == before
    expected = yaml.safe_load((cluster.folder / "deploy/namespace.yaml").read_text())["metadata"]
    for thing in cluster.get(f"namespace/{cluster.namespace} pvc/photos pvc/archive"):
        assert thing["metadata"]["annotations"] == expected["annotations"]

    # Repeating the installation does not end the protection.
    cluster.attempt(cluster.commands("Install", 1), stop_at_error=False)
    cluster.run(PRUNE)
    cluster.run(cluster.commands("Remove"))
    assert _data(cluster) == before


@pytest.mark.long
@pytest.mark.parametrize("release", latest_first(since(VERSION_0_5)))
def test_upgrade_since_0_5_needs_no_protection(cluster: Installation, release: Path) -> None:
    _install(cluster, release.name)
    before = _data(cluster)
    assert set(before) == DATA
    _upgrade(cluster)
    assert _data(cluster) == before


@pytest.mark.long
def test_prune_by_the_operators_own_label_keeps_the_data(cluster: Installation) -> None:
    _write_overlay(cluster, labels=[{"pairs": {"team": "photos"}}])
    _install(cluster, VERSION_0_3)
    before = _data(cluster)
    cluster.run(cluster.localize(PROTECT))
    cluster.check_out()
    cluster.run("kubectl apply -k my-photos --prune --selector team=photos")
    assert _data(cluster) == before


@pytest.mark.long
def test_copies_can_leave_the_overlay(cluster: Installation) -> None:
    """The upgrade page of 0.4.0 had operators list these copies."""
    _install(cluster, VERSION_0_4)
    for file in ("deploy/namespace.yaml", f"{TRIAL}/volumes.yaml"):
        shutil.copy(cluster.folder / file, cluster.folder / "my-photos")
    _write_overlay(cluster, *COPIES, namespace=cluster.namespace)
    cluster.run("kubectl apply -k my-photos")
    before = _data(cluster)
    cluster.run(cluster.localize(PROTECT))
    _write_overlay(cluster, namespace=cluster.namespace)
    _upgrade(cluster)
    assert _data(cluster) == before


@pytest.mark.long
def test_cluster_that_adopts_a_folder_keeps_its_key_and_presets(cluster: Installation) -> None:
    _install(cluster, VERSION_0_10)
    before = _data(cluster)
    old_key = cluster.api_key()
    presets = "[shop]\nwatermark = false\n"
    (cluster.folder / "my-photos/presets").mkdir()
    (cluster.folder / "my-photos/presets/presets.toml").write_text(presets)

    cluster.check_out()
    site = cluster.folder / "my-photos/site"
    init_site(site, url="https://photos.example.org", origins=(), repository=None, as_json=True)
    cluster.run(cluster.localize(KEEP_SETTINGS))
    components = ["../deploy/components/site", "../deploy/components/backup"]
    _write_overlay(cluster, namespace=cluster.namespace, components=components)
    cluster.run(cluster.localize(APPLY_FOLDER))
    _upgrade(cluster)

    digests = {key.digest for key in parse_keys(_secret(cluster, "photo-api-keys")["keys"])}
    assert {digest_of(old_key), digest_of(cluster.api_key())} <= digests
    files = _secret(cluster, "photo-site")
    assert files["presets.toml"] == presets
    assert "PHOTO_SIGNING_SECRETS" not in files["settings.env"]
    assert "PHOTO_OWNER_MAX_PER_DAY" not in files["settings.env"]
    assert before.items() <= _data(cluster).items()


def test_upgrade_first_stops_every_role_and_command(cluster: Installation) -> None:
    _install_today(cluster, "site", "backup")
    cluster.kubectl("create job nightly --from cronjob/photo-backup")
    roles = {each["metadata"]["uid"] for each in cluster.get("deployments")}
    servers = cluster.get("statefulsets")

    _upgrade(cluster)

    restarted = {each["metadata"]["uid"] for each in cluster.get("deployments")}
    assert len(restarted) == len(roles)
    assert restarted.isdisjoint(roles)
    assert not cluster.get("jobs,pods")
    assert cluster.get("statefulsets") == servers


@pytest.mark.long
def test_dropped_components_leave_nothing_behind(cluster: Installation) -> None:
    """The cluster lacks the kinds of KEDA and Prometheus at first."""
    _install_today(cluster)
    plain = _objects(cluster, CORE_KINDS)
    data = _data(cluster)
    _change(cluster, "s3", "pgvector", "site", "backup")
    assert "NetworkPolicy/roles-to-s3" in _objects(cluster, CORE_KINDS)
    _change(cluster)
    assert _objects(cluster, CORE_KINDS) == plain

    _define_custom_kinds(cluster)
    _change(cluster, "autoscaling", "monitoring", "tls")
    _create(cluster, _autoscaler_of_keda(cluster))
    cluster.run(PRUNE)
    assert {each["metadata"]["name"] for each in cluster.get("hpa")} == {"api", "keda-hpa-resize"}
    cluster.kubectl("delete hpa keda-hpa-resize")

    _change(cluster)
    assert _objects(cluster, f"{CORE_KINDS},{CUSTOM_KINDS}") == plain
    assert _data(cluster) == data


def _define_custom_kinds(cluster: Installation) -> None:
    """Let the server store the objects of KEDA and Prometheus, whatever their content."""
    objects = render("base + autoscaling + monitoring")
    versions = {each["kind"]: each["apiVersion"] for each in objects}
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    for kind, api_version in versions.items():
        plural = f"{kind.lower()}s"
        if plural not in CUSTOM_KINDS.split(","):
            continue
        group, name = api_version.split("/")
        version = {"name": name, "served": True, "storage": True}
        definition = {
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": f"{plural}.{group}"},
            "spec": {
                "group": group,
                "scope": "Namespaced",
                "names": {"kind": kind, "plural": plural},
                "versions": [version | {"schema": {"openAPIV3Schema": schema}}],
            },
        }
        _create(cluster, definition)
    cluster.run(f"until kubectl get {CUSTOM_KINDS}; do :; done")


def _autoscaler_of_keda(cluster: Installation) -> dict[str, Any]:
    """Return an autoscaler with the labels and annotations of its ScaledObject, as KEDA does."""
    (scaled,) = cluster.get("scaledobject resize")
    labels = {"app.kubernetes.io/managed-by": "keda-operator", **scaled["metadata"]["labels"]}
    annotations = scaled["metadata"]["annotations"]
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "resize"}
    return {
        "apiVersion": "autoscaling/v2",
        "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": "keda-hpa-resize", "labels": labels, "annotations": annotations},
        "spec": {"scaleTargetRef": target, "maxReplicas": 2},
    }


async def test_backup_is_repeated_only_after_a_disruption(cluster: Installation) -> None:
    """The real controller runs the Job, and the test ends its pods in the place of a node."""
    _install_today(cluster, "site", "backup")
    cluster.kubectl("create job nightly --from cronjob/photo-backup")

    def waiting_pods() -> list[Any]:
        return cluster.get("pods --field-selector status.phase=Pending")

    def has_failed() -> bool:
        (job,) = cluster.get("job nightly")
        return "Failed" in {each["type"] for each in job["status"].get("conditions", [])}

    def end(pod: Any, exit_status: int, *conditions: str) -> None:
        container = {"name": "photo-pipeline", "state": {"terminated": {"exitCode": exit_status}}}
        status = {
            "phase": "Failed",
            "conditions": [{"type": each, "status": "True"} for each in conditions],
            "containerStatuses": [container],
        }
        patch = json.dumps({"status": status})
        cluster.kubectl(f"patch pod {pod['metadata']['name']} --subresource status -p '{patch}'")

    (first,) = await until(waiting_pods, interval_s=1)
    end(first, 143, "DisruptionTarget")
    (second,) = await until(waiting_pods, interval_s=1)
    end(second, 1)

    await until(lambda: has_failed() or waiting_pods(), interval_s=1)
    assert not waiting_pods()
