"""The commands of docs/operations/kubernetes.md, in a real cluster: `make cluster-check`.

The tests follow one site through its life, so they depend on their order.
"""

import asyncio
import json
import re
import shlex
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
import yaml

from photo_pipeline.roles import ROLES
from photo_pipeline.site.env_file import EnvFile
from support.deployment.cluster_site import ClusterSite, Provider
from support.deployment.installation import (
    MANUAL,
    RESTORING,
    SLOW_S,
    Installation,
    new_installation,
)
from support.deployment.photos import (
    ROCKET,
    assert_found,
    assert_whole,
    finished,
    get_json,
    status_of,
    upload,
)
from support.manual import blocks, section
from support.paths import ROOT
from support.servers.compose_stack import show
from support.waiting import until

OWN_PRESETS = """
[branded]
watermark.image_file = "logo.png"
watermark.unmarked = "served"

[doubting]
detect.review = 0
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory, provider: Provider) -> Iterator[ClusterSite]:
    with new_installation(tmp_path_factory.mktemp("checkout")) as cluster:
        site = ClusterSite(cluster, provider, "in-a-volume")
        started = time.monotonic()
        show(site.install())
        show(f"installed after {time.monotonic() - started:.0f} s")
        yield site


@pytest.fixture(scope="module")
def cluster(site: ClusterSite) -> Installation:
    return site.cluster


@contextmanager
def _under_load(cluster: Installation, known_id: str) -> Iterator[dict[str, Any]]:
    """Run load.py in a pod like that of a command. The yielded report is filled at the end."""
    script = Path(__file__).with_name("load.py").read_text()
    report: dict[str, Any] = {}
    try:
        cluster.start_pod("load", cluster.command_template(), "python", "-c", script, known_id)
        yield report
        cluster.kubectl("exec load -- touch /tmp/stop")
        report |= json.loads(cluster.kubectl("logs --follow load"))
    finally:
        cluster.kubectl("delete pod load")
    show(f"requests {report['counts']}, of which {len(report['failures'])} failed")


def _uids(cluster: Installation) -> set[str]:
    return {pod["metadata"]["uid"] for pod in cluster.role_pods().values()}


def _starts(cluster: Installation) -> set[str]:
    """Return the ids of the roles' containers, which change with a new pod and with a restart."""
    pods = cluster.role_pods().values()
    return {each["containerID"] for pod in pods for each in pod["status"]["containerStatuses"]}


def _wait_for_old_pods(cluster: Installation) -> None:
    """Wait until the pods that are being deleted are gone."""
    for pod in cluster.get("pods"):
        if "deletionTimestamp" in pod["metadata"]:
            name = pod["metadata"]["name"]
            cluster.kubectl(f"wait --for=delete pod/{name} --timeout={SLOW_S}s")


def _assert_no_warning(cluster: Installation) -> dict[str, Any]:
    checks = json.loads(cluster.run_job("check --json"))["checks"]
    assert {name: each for name, each in checks.items() if each["verdict"] != "ok"} == {}
    return checks


def test_check_reports_the_site_without_a_warning(site: ClusterSite) -> None:
    checks = _assert_no_warning(site.cluster)
    assert "backup" in checks
    assert site.provider.heartbeats(site.name) == 1


async def test_photo_is_processed_and_found(cluster: Installation, coffee: str) -> None:
    async with cluster.api() as http:
        await assert_found(http, "a cup of coffee", coffee)


async def test_new_site_refuses_mistakes_and_has_no_watermark(
    site: ClusterSite, coffee: str
) -> None:
    async with site.cluster.api(site.keys["website"]) as http:
        await upload(http, ROCKET, 400, is_private="true")
        photo = await get_json(http, f"/status/{coffee}")
        assert {each["stage"] for each in photo["renditions"]} == {"resize"}
        assert photo["renditions"][0]["url"].startswith("https://photos.example.org/")


def test_secrets_reach_only_the_pods_that_need_them(site: ClusterSite) -> None:
    password = EnvFile.read(site.folder / "backup.env").get("RESTIC_PASSWORD")
    signing_secret = EnvFile.read(site.folder / "settings.env").get("PHOTO_SIGNING_SECRETS")
    config_maps = site.cluster.kubectl("get configmaps -o json")
    assert password not in config_maps
    assert signing_secret not in config_maps
    everything = "env; find -L /run/site /run/secrets -type f -exec cat {} +"
    for role in ROLES:
        readable = site.cluster.kubectl(f"exec deploy/{role} -- sh -c '{everything}'")
        assert signing_secret in readable
        assert password not in readable


def test_healthy_roles_log_no_warning_once_the_servers_run(cluster: Installation) -> None:
    cluster.kubectl("rollout restart deployment")
    cluster.wait_until_ready()
    _wait_for_old_pods(cluster)
    assert set(cluster.role_pods()) == set(ROLES)
    for pod in cluster.role_pods().values():
        for line in cluster.kubectl(f"logs {pod['metadata']['name']}").splitlines():
            assert json.loads(line)["level"] == "info", line


def test_repeating_the_installation_changes_nothing(site: ClusterSite) -> None:
    cluster = site.cluster
    secrets, pods = cluster.get("secrets"), _uids(cluster)
    result = cluster.attempt(cluster.commands("Install", 1), stop_at_error=False)
    assert result.stderr.count("already exists") == 1
    site.apply_folder()
    cluster.run("kubectl apply -k my-photos")
    assert (cluster.get("secrets"), _uids(cluster)) == (secrets, pods)


def test_passwords_survive_kubectl_apply(cluster: Installation) -> None:
    script = "deploy/overlays/single-node/make-secret"
    result = cluster.attempt(
        f"{script} | kubectl -n {cluster.namespace} apply --dry-run=server -f -"
    )
    assert "field is immutable" in result.stderr


async def test_commands_run_as_jobs(cluster: Installation, coffee: str) -> None:
    async with cluster.api() as http:
        before = await get_json(http, f"/status/{coffee}")
        output = await asyncio.to_thread(cluster.run, cluster.commands("Run commands"))
        assert "no dead letters" in output
        assert (await get_json(http, f"/status/{coffee}"))["revision"] > before["revision"]
        await assert_whole(http, [coffee])


def test_job_passes_arguments_and_exit_status_on(cluster: Installation) -> None:
    name = 'a "b" $c é.jpg'
    result = cluster.attempt(f"deploy/run-job -n {cluster.namespace} submit {shlex.quote(name)}")
    assert result.returncode != 0
    assert name in result.stdout


def test_check_in_a_role_pod_checks_that_role(cluster: Installation) -> None:
    assert "archive: can start" in cluster.kubectl("exec deploy/archive -- photo-pipeline check")


async def test_presets_and_keys_change_without_a_restart(site: ClusterSite) -> None:
    cluster = site.cluster
    containers = _starts(cluster)
    shutil.copy(ROOT / "docs/pictures/logo.png", site.folder)
    site.append("presets.toml", OWN_PRESETS)
    keys = site.folder / "keys"
    keys.write_text(re.sub(r"\nmoderator .*", "", keys.read_text()))
    printed = cluster.attempt(cluster.commands("Change", 1)).stderr
    (site.keys["shop"],) = re.findall(r"photo_\S+", printed)
    site.apply_folder()

    async with cluster.api() as http:

        async def has_changed() -> bool:
            has_preset = "branded" in json.dumps(await get_json(http, "/presets"))
            return has_preset and await status_of(http, "/photos", site.keys["shop"]) == 200

        await until(has_changed, within_s=SLOW_S, interval_s=1)
        assert await status_of(http, "/photos", site.keys["moderator"]) == 401
        branded = await finished(http, await upload(http, ROCKET, preset="branded"))
        assert "watermark" in {each["stage"] for each in branded["renditions"]}
    assert _starts(cluster) == containers


async def test_doubtful_photo_is_held(site: ClusterSite, coffee: str) -> None:
    async with site.cluster.api(site.keys["website"]) as http:
        photo = await finished(http, await upload(http, ROCKET, preset="doubting"))
        assert (photo["moderation"]["verdict"], photo["public"]) == ("review", False)
        assert await status_of(http, f"/photos/{photo['id']}/320", "") == 403
        assert await status_of(http, f"/photos/{coffee}/320", "") == 200


async def test_broken_presets_stop_no_running_pod(site: ClusterSite) -> None:
    cluster = site.cluster
    containers = _starts(cluster)
    presets = site.folder / "presets.toml"
    working = presets.read_text()
    site.append("presets.toml", "[broken")
    site.apply_folder()

    def has_noticed() -> bool:
        return "presets.invalid" in cluster.kubectl("logs deploy/api")

    await until(has_noticed, within_s=SLOW_S, interval_s=2)
    async with cluster.api() as http:
        await assert_whole(http, [await upload(http, ROCKET, preset="branded")])
    result = cluster.attempt(cluster.commands("Change"))
    assert result.returncode == 1
    assert "presets.toml" in result.stdout
    assert _starts(cluster) == containers
    presets.write_text(working)
    site.apply_folder()


async def test_removal_keeps_the_data(cluster: Installation, coffee: str) -> None:
    cluster.run(cluster.commands("Remove"))
    assert not cluster.get("deployments,statefulsets,services,cronjobs")
    cluster.kubectl(f"wait --for=delete pods --selector '!job-name' --timeout={SLOW_S}s")
    cluster.run("kubectl apply -k my-photos")
    cluster.wait_until_ready()
    async with cluster.api() as http:
        await assert_whole(http, [coffee])
        await assert_found(http, "a cup of coffee", coffee)


async def test_rolling_update_fails_no_request(site: ClusterSite, coffee: str) -> None:
    cluster = site.cluster
    (setting,) = blocks("yaml", section(MANUAL, "Change"))
    site.overlay.write_text(site.overlay.read_text() + setting)
    old = _uids(cluster)
    with _under_load(cluster, coffee) as report:
        started = time.monotonic()
        cluster.run(cluster.commands("Change", 2))
        show(f"updated after {time.monotonic() - started:.0f} s")
        _wait_for_old_pods(cluster)
    assert not report["failures"]
    assert not old & _uids(cluster)
    async with cluster.api() as http:
        await assert_whole(http, report["accepted"])


async def test_deleted_pods_lose_no_photo(cluster: Installation, coffee: str) -> None:
    with _under_load(cluster, coffee) as report:
        for pods in (
            "--selector app.kubernetes.io/component=resize --force",
            "--selector 'app.kubernetes.io/component in (detect, api)'",
            "rabbitmq-0",
            "mongodb-0",
        ):
            await asyncio.sleep(5)  # so that uploads are accepted between the failures
            cluster.kubectl(f"delete pod {pods}")
            cluster.wait_until_ready()
    assert report["accepted"]
    async with cluster.api() as http:
        await assert_whole(http, report["accepted"])


async def test_restore_of_a_running_site_needs_consent_and_keeps_takedowns(
    site: ClusterSite, coffee: str
) -> None:
    cluster = site.cluster
    restore = f"deploy/restore-site -n {cluster.namespace} my-photos"
    async with cluster.api() as http:
        deleted = await upload(http, ROCKET)
        await assert_whole(http, [deleted])
        await asyncio.to_thread(cluster.run_job, "backup")
        later = await upload(http, ROCKET)
        await assert_whole(http, [later])
        async with http.delete(f"/photos/{deleted}") as response:
            assert response.status == 202
        assert "add --yes" in cluster.attempt(restore).stderr
        assert await status_of(http, f"/photos/{coffee}/320", "") == 200

    output = cluster.run(f"{restore} --yes")
    assert "Unless the photo storage has survived" in output
    assert "archive --missing" not in output
    site.publish()
    async with cluster.api() as http:
        await assert_whole(http, [coffee, later])
        assert await status_of(http, f"/photos/{deleted}/320", "") in {401, 404, 410}


async def _back_up_on_schedule(site: ClusterSite) -> None:
    def last_success() -> str:
        return site.cronjob()["status"]["lastSuccessfulTime"]  # run-job has set it

    before = last_success()
    site.cluster.kubectl("""patch cronjob photo-backup -p '{"spec": {"schedule": "* * * * *"}}'""")
    await until(lambda: site.cronjob()["status"].get("active"), within_s=SLOW_S, interval_s=1)
    site.cluster.kubectl("""patch cronjob photo-backup -p '{"spec": {"suspend": true}}'""")
    await until(lambda: last_success() > before, within_s=SLOW_S, interval_s=1)


async def test_lost_cluster_is_restored_from_the_nightly_backup(
    site: ClusterSite, coffee: str
) -> None:
    cluster = site.cluster
    heartbeats = site.provider.heartbeats(site.name)
    async with cluster.api() as http:
        public = await get_json(http, "/photos", public="true", limit="200")
    with _under_load(cluster, coffee) as report:
        await _back_up_on_schedule(site)
    assert not report["failures"]
    assert site.provider.heartbeats(site.name) == heartbeats + 1
    lost_console_key = cluster.api_key()
    files = {name: (site.folder / name).read_bytes() for name in ("presets.toml", "logo.png")}

    restore = site.restore_commands(site)
    cluster.run(cluster.commands("Remove", 1))
    assert not cluster.get("persistentvolumeclaims")
    site.prepare_namespace()
    output = cluster.run(restore)
    show(output)

    assert f"run-job -n {cluster.namespace} archive --missing" in output
    assert files == {name: (site.folder / name).read_bytes() for name in files}
    with site.visitor() as visit:
        assert visit(f"/photos/{coffee}/320") == 0
        assert site.cronjob()["spec"]["suspend"]
        cluster.run_job("hide --preset branded")  # a takedown
        show(site.publish())
        assert visit(f"/photos/{coffee}/320") == 200
        assert not site.cronjob()["spec"]["suspend"]

    async with cluster.api(site.keys["admin"]) as http:
        uploads = [each for each in report["accepted"] if await _exists(http, site, each)]
        show(f"the snapshot has {len(uploads)} of {len(report['accepted'])} concurrent uploads")
        assert uploads
        await assert_whole(http, [*(each["id"] for each in public["items"]), *uploads])
        await assert_found(http, "a cup of coffee", coffee)
        assert await status_of(http, "/photos", site.keys["shop"]) == 200
        for revoked in (site.keys["moderator"], lost_console_key):
            assert await status_of(http, "/photos", revoked) == 401
    (refill,) = re.findall(r"`(deploy/run-job .* archive --missing)`", RESTORING)
    show(cluster.run(cluster.localize(refill)))
    assert coffee in cluster.kubectl("exec deploy/archive -- find /var/lib/photo-pipeline/archive")
    show(cluster.run_job("verify"))
    _assert_no_warning(cluster)


async def _exists(http: Any, site: ClusterSite, photo_id: str) -> bool:
    return await status_of(http, f"/status/{photo_id}", site.keys["admin"]) == 200


def test_production_passes_a_dry_run(site: ClusterSite) -> None:
    """The cluster lacks the kinds of the operators, unless you have applied their definitions."""
    cluster = site.cluster
    site.overlay.write_text(site.overlay.read_text().replace("single-node", "production"))
    objects = list(yaml.safe_load_all(cluster.run("kubectl kustomize my-photos")))
    versions = cluster.run("kubectl api-versions").split()
    known = [each for each in objects if each["apiVersion"] in versions]
    show(f"not checked: {sorted({each['kind'] for each in objects if each not in known})}")
    (cluster.folder / "production.yaml").write_text(yaml.safe_dump_all(known))
    assert "cronjob.batch/photo-backup" in cluster.kubectl(
        "apply --dry-run=server -f production.yaml"
    )
