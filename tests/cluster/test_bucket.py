"""A site with its photos in a bucket is backed up, and restored in another namespace."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from support.deployment.cluster_site import ClusterSite, Provider
from support.deployment.installation import SLOW_S, new_installation
from support.deployment.photos import COFFEE, ROCKET, assert_whole, status_of, upload
from support.servers.compose_stack import show
from support.waiting import until

ROLES = "deployments --selector app.kubernetes.io/name=photo-pipeline"


@pytest.fixture(scope="module")
def old(tmp_path_factory: pytest.TempPathFactory, provider: Provider) -> Iterator[ClusterSite]:
    with new_installation(tmp_path_factory.mktemp("checkout")) as cluster:
        site = ClusterSite(cluster, provider, "in-a-bucket", in_bucket=True)
        output = site.install()
        show(output)
        assert " 0 with a warning, 0 failed" in output
        yield site


def test_backups_in_two_pods_do_not_overlap(old: ClusterSite) -> None:
    cluster = old.cluster
    template = old.cronjob()["spec"]["jobTemplate"]["spec"]["template"]
    hold_lock = "exec flock --no-fork $TMPDIR/photo-backup-*/backup.lock sleep infinity"
    template["spec"]["terminationGracePeriodSeconds"] = 1
    cluster.start_pod("first", template, "sh", "-c", hold_lock)
    second = cluster.attempt(f"deploy/run-job -n {cluster.namespace} backup")
    cluster.kubectl("delete pod first")
    assert second.returncode != 0
    assert "another backup or restore" in second.stdout


async def test_restore_has_the_later_changes_and_supersedes_the_old_site(
    old: ClusterSite, provider: Provider, tmp_path: Path
) -> None:
    async with old.cluster.api() as http:
        public = await upload(http, COFFEE)
        hidden = await upload(http, ROCKET)
        await assert_whole(http, [public, hidden])
        assert "updating the bucket's copy" in old.cluster.run_job("backup")
        later = await upload(http, "cat-small.jpg")
        await assert_whole(http, [later])
        async with http.patch(f"/photos/{hidden}", json={"private": True}) as response:
            assert response.ok
    old.cluster.kubectl(f"delete {ROLES} --cascade=foreground")

    with new_installation(tmp_path) as cluster:
        cluster.check_out()
        new = ClusterSite(cluster, provider, old.name)  # its overlay lacks the bucket
        new.write_overlay()
        new.prepare_namespace()
        restore = new.restore_commands(old)
        refusal = cluster.attempt(restore)
        assert refusal.returncode != 0
        assert "had its photos in a bucket" in refusal.stdout, refusal.stdout + refusal.stderr
        assert not cluster.get(ROLES)

        new.in_bucket = True
        new.write_overlay()
        show(cluster.run(restore))
        show(new.publish())
        async with cluster.api(old.keys["admin"]) as http:
            await assert_whole(http, [public, later])
            assert await status_of(http, f"/photos/{later}/320", "") == 200
            assert await status_of(http, f"/photos/{hidden}/320", "") in {401, 403, 404}
        show(cluster.run_job("verify"))

        old.cluster.run("kubectl apply -k my-photos")

        def has_noticed() -> bool:
            log = old.cluster.attempt(f"kubectl -n {old.cluster.namespace} logs deploy/api").stdout
            return "the site has moved" in log

        await until(has_noticed, within_s=SLOW_S, interval_s=2)
        async with old.cluster.api(probe="/healthz") as http:
            await upload(http, ROCKET, 503)
            assert await status_of(http, f"/photos/{hidden}/320", "") == 503
        backup = old.cluster.attempt(f"deploy/run-job -n {old.cluster.namespace} backup")
        assert "the site has moved" in backup.stdout
