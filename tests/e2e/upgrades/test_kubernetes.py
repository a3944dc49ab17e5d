"""Follow the manual's Kubernetes commands on a real API server: an upgrade deletes no data."""

import base64
import shutil
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from uuid import uuid4

import pytest
import yaml

from released.pin import unpack
from released.releases import has_commit, latest_first, since
from support.deployment.installation import (
    LAST_WITHOUT_FOLDER,
    TRIAL,
    Installation,
    released_manual,
)
from support.deployment.manifests import IMAGE
from support.manual import blocks, page, section
from support.servers.kubernetes_api import kubernetes_api

VERSION_0_3 = "4f10142"
VERSION_0_4 = "91d38d4"
VERSION_0_5 = "a18915e"
VERSION_0_7 = "466932f"
(PROTECT,) = blocks("sh", section(page("operations/upgrade-older"), "Kubernetes"))
DATA = {"Namespace", "photos", "archive"}
COPIES = ("namespace.yaml", "volumes.yaml")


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
    lines = blocks("sh", section(manual, "Single node"))[0].splitlines()
    script = "\n".join(line for line in lines if "kubectl" in line and "port-forward" not in line)
    cluster.run(cluster.localize(script).replace(f"-k {TRIAL}", "-k my-photos"))


def _released_installation(cluster: Installation) -> str:
    if not has_commit(LAST_WITHOUT_FOLDER):
        pytest.skip("needs the repository with its history")
    return replace(cluster, manual=released_manual()).commands("Single node")


def _upgrade(cluster: Installation) -> None:
    """Apply today's manifests, and then prune."""
    cluster.check_out()
    cluster.run(cluster.commands("Upgrade and rollback", 0))
    cluster.run(cluster.commands("Upgrade and rollback", 1))


def _data(cluster: Installation) -> dict[str, str]:
    """Return the uids of the namespace and the claims, unless they are being deleted."""
    (namespace,) = cluster.get(f"namespace {cluster.namespace}")
    claims = {claim["metadata"]["name"]: claim for claim in cluster.get("pvc")}
    return {
        name: thing["metadata"]["uid"]
        for name, thing in {"Namespace": namespace, **claims}.items()
        if "deletionTimestamp" not in thing["metadata"]
    }


def _trash_s(cluster: Installation) -> str | None:
    return _setting(cluster, "api", "PHOTO_TRASH_S")


def _setting(cluster: Installation, role: str, name: str) -> str | None:
    """Return the setting *name* that a pod of *role* would get."""
    maps = {each["metadata"]["name"]: each["data"] for each in cluster.get("configmaps")}
    (deployment,) = cluster.get(f"deployment {role}")
    (container,) = deployment["spec"]["template"]["spec"]["containers"]
    variables = {}
    for source in container["envFrom"]:
        variables |= maps.get(source["configMapRef"]["name"], {})
    return variables.get(name)


@pytest.mark.long
@pytest.mark.parametrize("release", [VERSION_0_3, VERSION_0_4])
def test_upgrade_with_prune_keeps_the_data(cluster: Installation, release: str) -> None:
    _install(cluster, release)
    before = _data(cluster)
    assert set(before) == DATA

    # Without the protection, the same upgrade would delete everything.
    cluster.check_out()
    prune = cluster.commands("Upgrade and rollback", 1).strip()
    unprotected = cluster.run(f"{prune} --dry-run=server")
    assert f"namespace/{cluster.namespace} pruned" in unprotected
    assert "persistentvolumeclaim/photos pruned" in unprotected

    cluster.run(cluster.localize(PROTECT))
    cluster.run(cluster.localize(PROTECT))
    _upgrade(cluster)
    assert _data(cluster) == before
    expected = yaml.safe_load((cluster.folder / "deploy/namespace.yaml").read_text())["metadata"]
    for thing in cluster.get(f"namespace/{cluster.namespace} pvc/photos pvc/archive"):
        assert thing["metadata"]["annotations"] == expected["annotations"]

    # Repeating the installation neither turns on the trash nor ends the protection.
    cluster.attempt(_released_installation(cluster), stop_at_error=False)
    assert _trash_s(cluster) is None
    cluster.run(prune)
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
    assert _trash_s(cluster) == "604800"
    # The upgrade keeps what the release has installed. Owners take turns since 0.7.0.
    max_queued = "10" if release in since(VERSION_0_7) else None
    assert _setting(cluster, "api", "PHOTO_OWNER_MAX_QUEUED") == max_queued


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
def test_installation_without_a_folder_has_a_trash_and_survives_prune(
    cluster: Installation,
) -> None:
    cluster.check_out()
    cluster.run(_released_installation(cluster))
    assert _trash_s(cluster) == "604800"
    cluster.run(cluster.commands("Upgrade and rollback", 1))
    assert set(_data(cluster)) == DATA
    assert _trash_s(cluster) == "604800"
    for role in ("api", "reconcile"):
        assert _setting(cluster, role, "PHOTO_OWNER_MAX_QUEUED") == "10"

    settings = {"name": "photo-pipeline", "behavior": "merge", "literals": ["PHOTO_TRASH_S=0"]}
    _write_overlay(cluster, configMapGenerator=[settings])
    _upgrade(cluster)
    assert _trash_s(cluster) == "0"


def test_make_secret_works_as_in_the_manual_of_0_3(cluster: Installation) -> None:
    cluster.check_out()
    cluster.run(f"kubectl create namespace {cluster.namespace}")
    result = cluster.attempt(f"{TRIAL}/make-secret | kubectl apply -f -")
    assert result.returncode == 0, result.stderr
    secrets = {each["metadata"]["name"]: each["data"] for each in cluster.get("secrets")}
    assert set(secrets) == {"photo-pipeline", "photo-api-keys"}
    assert base64.b64decode(secrets["photo-api-keys"]["admin"]).decode() in result.stderr.split()

    # A second installation still takes its namespace from kubectl.
    other = f"{cluster.namespace}-other"
    cluster.run(f"kubectl create namespace {other}")
    cluster.run(f"{TRIAL}/make-secret | kubectl -n {other} create -f -")
    assert "photo-api-keys" in cluster.run(f"kubectl -n {other} get secrets")
