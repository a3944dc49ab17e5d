"""deploy/restore-site on a real API server without nodes, and its steps with real servers.

tests/cluster runs both together.
"""

import asyncio
import io
import sys
import tarfile
from collections.abc import AsyncIterator
from pathlib import Path
from uuid import uuid4

import pytest

from photo_pipeline.cli import site_steps
from photo_pipeline.site.init import write_site
from support.backups import ROLES, Library
from support.deployment.installation import MANUAL, PUBLISH, Installation
from support.deployment.manifests import IMAGE
from support.manual import blocks
from support.owners import OPERATOR, Caller, http_session
from support.servers.kubernetes_api import kubernetes_api
from support.servers.processes import Fleet
from support.snapshots import Server

IN_CLUSTER = ("--kubernetes", "gallery", "my-photos")
ROLE_DEPLOYMENTS = "deployments --selector app.kubernetes.io/name=photo-pipeline"


@pytest.fixture(scope="module")
async def api_server(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[dict[str, str]]:
    async with kubernetes_api(tmp_path_factory.mktemp("kubernetes")) as variables:
        yield variables


@pytest.fixture
def cluster(api_server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Installation:
    """Return a new namespace. No Job can run there, so run-job only exits with $STATUS."""
    for name, value in api_server.items():
        monkeypatch.setenv(name, value)
    cluster = Installation(f"photos-{uuid4().hex[:8]}", tmp_path, IMAGE)
    cluster.check_out()
    (tmp_path / "deploy/run-job").write_text('#!/bin/sh\necho "$@"\nexit "$STATUS"\n')
    write_site(tmp_path / "my-photos/site", url="https://example.org", origins=(), repository=None)
    overlay = cluster.localize(blocks("yaml", MANUAL)[0])
    (tmp_path / "my-photos/kustomization.yaml").write_text(overlay)
    cluster.run(cluster.commands("Install", 1))
    return cluster


def restore(cluster: Installation, status: int):
    return cluster.attempt(f"STATUS={status} deploy/restore-site -n {cluster.namespace} my-photos")


def is_published(cluster: Installation) -> bool:
    service, cronjob = cluster.get("service/api cronjob/photo-backup")
    has_visitors = service["spec"]["selector"]["app.kubernetes.io/component"] == "api"
    assert cronjob["spec"]["suspend"] is not has_visitors
    return has_visitors


def test_only_the_operator_publishes_a_restored_site(cluster: Installation) -> None:
    assert "the restore is unfinished" in restore(cluster, 1).stderr
    assert not cluster.get(ROLE_DEPLOYMENTS)

    with_problems = restore(cluster, site_steps.WITH_PROBLEMS)
    assert "read the problems above" in with_problems.stderr
    assert f"restore --kubernetes {cluster.namespace} my-photos" in with_problems.stdout
    assert cluster.get(ROLE_DEPLOYMENTS)
    cluster.run(cluster.commands("Change").splitlines()[0])
    assert not is_published(cluster)

    cluster.run(cluster.localize(PUBLISH).splitlines()[0])
    assert is_published(cluster)
    assert "add --yes" in restore(cluster, 0).stderr
    assert is_published(cluster)


def test_unpublished_site_has_no_ingress(cluster: Installation) -> None:
    overlay = cluster.folder / "my-photos/kustomization.yaml"
    without_patches = overlay.read_text().partition("patches:")[0]
    overlay.write_text(without_patches.replace("overlays/single-node", "base"))
    assert restore(cluster, 0).returncode == 0
    assert not cluster.get("ingresses")
    cluster.run("kubectl apply -k my-photos")
    assert cluster.get("ingresses")


def test_overlay_for_another_namespace_changes_nothing_there(cluster: Installation) -> None:
    cluster.run("kubectl apply -k my-photos")
    assert cluster.attempt("STATUS=0 deploy/restore-site -n default my-photos").returncode != 0
    assert is_published(cluster)


async def step(server: Server, *arguments: str, stdin: bytes = b"") -> tuple[int, bytes, str]:
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", site_steps.__name__, *arguments),
        env=server.environment,
        stdin=asyncio.subprocess.PIPE,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.PIPE,
    )
    output, errors = await process.communicate(stdin)
    return process.returncode, output, errors.decode()


def with_archive(server: Server, archive: Path) -> Server:
    archive.mkdir(exist_ok=True)
    server.space.environment["PHOTO_ARCHIVE_URL"] = archive.as_uri()
    return server


@pytest.mark.parametrize(
    ("options", "run"), [((), "./photo-pipeline"), (IN_CLUSTER, "deploy/run-job -n gallery")]
)
async def test_site_is_restored_without_its_archive(servers, tmp_path: Path, options, run) -> None:
    archive = tmp_path / "archive"
    lost = with_archive(Server.new(servers, tmp_path / "lost", tmp_path / "repository"), archive)
    async with Fleet(lost.space) as fleet, http_session() as http:
        api = await fleet.start_api(f"{ROLES},archive")
        photos = Library(Caller(http, api.url, OPERATOR), {})
        await photos.upload("first")
        await lost.run("backup")
    archive.rename(tmp_path / "lost archive")
    new = with_archive(Server.new(servers, tmp_path / "new", tmp_path / "repository"), archive)

    backup_env = (lost.folder / "site/backup.env").read_bytes()
    _, packed, _ = await step(new, "print-site", stdin=backup_env)
    with tarfile.open(fileobj=io.BytesIO(packed)) as tar:
        assert sorted(tar.getnames()) == ["presets.toml", "settings.env"]

    status, output, errors = await step(new, "restore", *options)
    assert status == 0, errors
    assert b"completely" in output
    assert b"Ban, reject, hide, cover and delete again" in output
    assert f"{run} archive --missing" in output.decode()
    await new.run("verify")


async def test_restore_step_has_the_options_of_recover(servers, tmp_path: Path) -> None:
    """./photo-pipeline passes them on. The storage and the archive are intact."""
    site = Server.new(servers, tmp_path / "site", tmp_path / "repository")
    site = with_archive(site, tmp_path / "archive")
    async with Fleet(site.space) as fleet, http_session() as http:
        api = await fleet.start_api(f"{ROLES},archive")
        photos = Library(Caller(http, api.url, OPERATOR), {})
        await photos.upload("first")
        await site.run("backup")
        await photos.remove("/photos/{first}")
    options = (
        "--from-backup",
        "latest",
        "--database-only",
        "--skip-deletions",
        "2020-01-01..2100-01-01",
    )

    assert "add --yes" in (await step(site, "restore", *options))[2]
    status, output, errors = await step(site, "restore", *options, "--yes")

    assert status == 0, errors
    assert "only the database" in errors
    assert f"{photos.ids['first']}: brought back" in output.decode()
    assert b"Unless the photo storage has survived" in output
    assert b"archive --missing" not in output


async def test_copy_of_a_bucket_is_not_restored_into_a_volume(servers, s3, tmp_path: Path) -> None:
    lost = Server.new(servers, tmp_path / "lost", tmp_path / "repository")
    lost = lost.with_photos_in(s3, uuid4().hex)
    (tmp_path / "copy").mkdir()
    async with Fleet(lost.space) as fleet:
        await fleet.start_api()
        await lost.run("backup", BACKUP_PHOTOS=str(tmp_path / "copy"))
    new = Server.new(servers, tmp_path / "new", tmp_path / "repository")

    status, _, errors = await step(new, "restore", *IN_CLUSTER)

    assert status not in (0, site_steps.WITH_PROBLEMS)
    assert "had its photos in a bucket" in errors
