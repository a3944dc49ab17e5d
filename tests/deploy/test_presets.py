"""Compose and Kubernetes mount the presets so that the API sees their changes."""

from pathlib import Path

from support.deployment.containers import read_compose, role_services
from support.deployment.manifests import OWN_PRESETS, instructions, roles
from support.paths import ROOT

READERS = {"api", "archive"}


def test_compose_mounts_the_folder_of_the_presets() -> None:
    files = (ROOT / "compose.yml", ROOT / "deploy/compose/presets.yml")
    usual = role_services(read_compose(ROOT / "compose.yml")["services"])
    services = role_services(read_compose(*files)["services"])
    assert {name for name in services if services[name] != usual[name]} == READERS
    for name in READERS:
        file = Path(services[name]["environment"]["PHOTO_PRESETS_FILE"])
        (mount,) = (
            each for each in services[name]["volumes"] if each not in usual[name]["volumes"]
        )
        assert (mount["source"], mount["target"]) == (str(ROOT / "presets"), str(file.parent))
        assert mount["read_only"]


def test_kubernetes_mounts_the_whole_config_map() -> None:
    guide = instructions("presets")
    found = set()
    for name, workload in roles(OWN_PRESETS).items():
        for file in (v["value"] for v in workload.main["env"] if v["name"] == "PHOTO_PRESETS_FILE"):
            found.add(name)
            folder = str(Path(file).parent)
            (mount,) = (m for m in workload.main["volumeMounts"] if m["mountPath"] == folder)
            (volume,) = (v for v in workload.pod["volumes"] if v["name"] == mount["name"])
            assert "subPath" not in mount
            assert f"create configmap {volume['configMap']['name']} " in guide
    assert found == READERS
