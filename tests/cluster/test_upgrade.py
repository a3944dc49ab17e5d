"""Today's manifests over an installation of the last release that listed its volumes."""

import os
from dataclasses import replace
from pathlib import Path

from support.deployment.installation import TRIAL, new_installation
from support.deployment.photos import assert_found, assert_whole, upload
from support.manual import blocks, page, section

RELEASE = "4f10142"
OLD_IMAGE_VARIABLE = "CLUSTER_CHECK_OLD_IMAGE"
"""Names an image of that release. Without it, the old manifests run today's image."""


async def test_upgrade_and_removal_lose_nothing(tmp_path: Path) -> None:
    with new_installation(tmp_path) as cluster:
        old = replace(cluster, image=os.environ.get(OLD_IMAGE_VARIABLE, cluster.image))
        old.check_out_release(RELEASE)
        name, _, tag = old.image.rpartition(":")
        base = cluster.folder / "deploy/base/kustomization.yaml"
        base.write_text(
            base.read_text()
            .replace("newName: photo-pipeline", f"newName: {name}")
            .replace("newTag: 0.3.0", f'newTag: "{tag}"')
        )
        # That release requests 1.95 cores, which a small node with system pods does not have.
        for role in (cluster.folder / "deploy/base/roles").iterdir():
            role.write_text(role.read_text().replace("{cpu: 250m,", "{cpu: 50m,"))
        installed = cluster.attempt(
            f"kubectl create namespace {cluster.namespace}\n"
            f"{TRIAL}/make-secret | kubectl apply -f -\n"
            f"kubectl apply -k {TRIAL}"
        )
        assert installed.returncode == 0, installed.stderr
        key = next(word for word in installed.stderr.split() if word.startswith("photo_"))
        cluster.wait_until_ready()
        async with cluster.api(key) as http:
            photo_id = await upload(http, "coffee-gps.jpg")
            await assert_whole(http, [photo_id])

        def data() -> set[str]:
            return {each["metadata"]["uid"] for each in cluster.get("pvc,secrets")}

        before = data()
        steps = section(page("operations/upgrade-older"), "Protect a cluster's volumes")
        (protect,) = blocks("sh", steps)
        cluster.run(cluster.localize(protect))
        cluster.check_out()
        cluster.run(cluster.commands("Upgrade", 1).replace("my-photos", TRIAL))
        cluster.attempt(cluster.commands("Install", 1), stop_at_error=False)
        async with cluster.api(key) as http:
            await assert_whole(http, [photo_id, await upload(http, "rocket-adobe-rgb.jpg")])
            await assert_found(http, "a cup of coffee", photo_id)
        # This cluster has adopted no folder, so deploy/run-job lacks a key.
        cluster.kubectl(f"patch secret photo-api-keys --patch 'stringData: {{admin: {key}}}'")
        cluster.run_job("dead list")
        cluster.run_job("verify")
        cluster.run(cluster.commands("Remove").replace("my-photos", TRIAL))
        assert data() == before
