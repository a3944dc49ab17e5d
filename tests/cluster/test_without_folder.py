"""A cluster from the manual of 0.10.0 takes today's manifests, and later adopts a folder.

The tests follow one installation, so they depend on their order.
"""

import asyncio
import json
import os
import re
from collections.abc import Iterator
from dataclasses import replace

import pytest
import yaml
from aiohttp import ClientSession

from photo_pipeline.roles import ROLES
from support.deployment.cluster_site import ClusterSite, Provider
from support.deployment.installation import (
    LAST_WITHOUT_FOLDER,
    MANUAL,
    SLOW_S,
    TRIAL,
    Installation,
    new_installation,
    released_manual,
)
from support.deployment.photos import (
    ROCKET,
    assert_found,
    assert_whole,
    get_json,
    status_of,
    upload,
)
from support.manual import blocks
from support.servers.compose_stack import show
from support.waiting import until

PREVIOUS_IMAGE_VARIABLE = "CLUSTER_CHECK_PREVIOUS_IMAGE"
"""Names an image of 0.10.0. Without it, the old manifests run today's image."""
DEFAULTS = {"PHOTO_TRASH_S=604800", "PHOTO_OWNER_MAX_QUEUED=10"}
"""The old manifests set these, and today's leave them to the program."""


def _previous(cluster: Installation) -> Installation:
    return replace(cluster, image=os.environ.get(PREVIOUS_IMAGE_VARIABLE, cluster.image))


def _write_overlay(cluster: Installation) -> None:
    (claim,) = cluster.get("persistentvolumeclaim photos")
    name, _, tag = cluster.image.rpartition(":")
    (overlay,) = blocks("yaml", cluster.manual)
    (cluster.folder / "my-photos/kustomization.yaml").write_text(
        cluster.localize(overlay)
        .replace('registry.example.com/photo-pipeline, newTag: "1"', f'{name}, newTag: "{tag}"')
        .replace("value: retained", f"value: {claim['spec']['storageClassName']}")
    )


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Installation]:
    """Install 0.10.0 with the own overlay and the presets of its manual."""
    with new_installation(tmp_path_factory.mktemp("checkout"), released_manual()) as cluster:
        previous = _previous(cluster)
        previous.check_out_release(LAST_WITHOUT_FOLDER)
        cluster.run(cluster.commands("Single node").partition("kubectl apply -k")[0])
        own = cluster.folder / "my-photos"
        (own / "presets").mkdir(parents=True)
        (own / "presets/presets.toml").write_text('[own]\nwatermark.text = "Own"\n')
        (own / "volumes.yaml").write_text((cluster.folder / TRIAL / "volumes.yaml").read_text())
        _write_overlay(previous)
        cluster.run(cluster.commands("Your own overlay"))
        cluster.wait_until_ready()
        yield cluster


def _settings_of(cluster: Installation, role: str) -> set[str]:
    pod = cluster.role_pods()[role]["metadata"]["name"]
    variables = cluster.kubectl(f"exec {pod} -- env").splitlines()
    settings = {line for line in variables if line.startswith("PHOTO_")}
    return settings - DEFAULTS


async def test_new_manifests_keep_settings_key_and_presets(
    cluster: Installation, coffee: str
) -> None:
    key = cluster.api_key()
    settings = {role: _settings_of(cluster, role) for role in ROLES}
    async with cluster.api(key) as http:
        presets = await get_json(http, "/presets")

    cluster.check_out()
    _write_overlay(cluster)
    cluster.run(replace(cluster, manual=MANUAL).commands("Upgrade", 1))

    assert {role: _settings_of(cluster, role) for role in ROLES} == settings
    async with cluster.api(key) as http:
        assert await get_json(http, "/presets") == presets
        await assert_whole(http, [coffee, await upload(http, ROCKET, preset="own")])


async def test_restore_repairs_lost_data_and_keeps_takedowns(
    cluster: Installation, coffee: str
) -> None:
    function = cluster.commands("Backup", 0)
    async with cluster.api() as http:
        deleted = await upload(http, ROCKET)
        await assert_whole(http, [deleted])
        await asyncio.to_thread(cluster.run, function + cluster.commands("Backup", 2))
        later = await upload(http, ROCKET)
        await assert_whole(http, [later])
        async with http.delete(f"/photos/{deleted}") as response:
            assert response.status == 202
    lost = cluster.kubectl(
        "exec deploy/archive -- "
        f"find /var/lib/photo-pipeline/photos -type f -path '*{coffee}*' -print -delete"
    )
    assert lost
    show(cluster.run(function + cluster.commands("Backup", 3)))
    cluster.wait_until_ready()
    assert set(cluster.role_pods()) == set(ROLES)
    async with cluster.api() as http:
        await assert_whole(http, [coffee, later])
        await assert_found(http, "a cup of coffee", coffee)
        async with http.get(f"/photos/{deleted}/original") as response:
            assert response.status in {404, 410}


async def _add_key(cluster: Installation) -> str:
    (key,) = re.findall(r"photo_\S+", cluster.attempt(cluster.commands("Secrets")).stderr)
    async with cluster.api() as http:
        await _until_accepted(http, key)
    return key


async def _until_accepted(http: ClientSession, key: str) -> None:
    async def is_accepted() -> bool:
        return await status_of(http, "/photos", key) == 200

    await until(is_accepted, within_s=SLOW_S, interval_s=1)


async def _statuses(cluster: Installation, *keys: str) -> list[int]:
    async with cluster.api() as http:
        return [await status_of(http, "/photos", key) for key in keys]


async def test_api_keys_are_added_and_replaced(cluster: Installation) -> None:
    admin = cluster.api_key()
    website = await _add_key(cluster)
    assert await _statuses(cluster, admin) == [200]

    cluster.run(cluster.commands("Secrets", 1))
    # Keep one connection, because each process of the API rereads the keys at its own time.
    async with cluster.api() as http:
        await _until_accepted(http, cluster.api_key())
        assert [await status_of(http, "/photos", key) for key in (admin, website)] == [401, 401]


async def test_adopted_folder_keeps_the_keys(
    cluster: Installation, provider: Provider, coffee: str
) -> None:
    admin = cluster.api_key()
    website = await _add_key(cluster)
    site = ClusterSite(replace(cluster, manual=MANUAL), provider, "adopted")
    site.write_folder()
    cluster.run(site.cluster.commands("A cluster without a folder"))
    site.append("presets.toml", (cluster.folder / "my-photos/presets/presets.toml").read_text())
    site.write_overlay()
    _keep_storage_class(site)
    show(site.start())
    cluster.wait_until_ready()

    assert cluster.api_key() == admin
    assert await _statuses(cluster, admin, website, site.keys["admin"]) == [200, 200, 200]
    async with cluster.api(website) as http:
        await upload(http, ROCKET, 400, is_private="true")
        assert "own" in json.dumps(await get_json(http, "/presets"))

    show(cluster.run_job("backup"))
    async with cluster.api(admin) as http:
        await assert_whole(http, [coffee, await upload(http, ROCKET)])


def _keep_storage_class(site: ClusterSite) -> None:
    """Repeat the patch of the old overlay, because a StatefulSet's claims cannot change."""
    (claim,) = site.cluster.get("persistentvolumeclaim photos")
    overlay = yaml.safe_load(site.overlay.read_text())
    (old_overlay,) = blocks("yaml", released_manual())
    with_class = old_overlay.replace("retained", claim["spec"]["storageClassName"])
    overlay["patches"] += yaml.safe_load(with_class)["patches"]
    site.overlay.write_text(yaml.safe_dump(overlay))
