"""In docs/guides/own-check.md, only the vision stage gets a way out of the network."""

import os
import shutil
from pathlib import Path

import pytest
import yaml

from support.deployment.containers import copy_deployment, read_compose
from support.deployment.manifests import (
    DEPLOY,
    NAME,
    OVERLAYS,
    PIPELINE_POD,
    Object,
    Workload,
    kustomize,
    strings,
)
from support.deployment.network_policies import Peer, address, allowed
from support.manual import DOCS, blocks, page

(OVERLAY,) = blocks("yaml", page("guides/own-check"))
SERVICE = address("203.0.113.7")


def test_compose_gives_only_vision_a_way_out(tmp_path: Path) -> None:
    copy_deployment(tmp_path)
    (tmp_path / "site").mkdir()
    shutil.copy(DOCS / "example/vision.yml", tmp_path / "site")
    (tmp_path / "site/settings.env").write_text("VISION_KEY=your-key\n")
    compose = read_compose(tmp_path / "compose.yml", tmp_path / "site/vision.yml")
    services = compose["services"]
    networks = compose["networks"]

    assert networks["inside"]["internal"]
    for decoder in ("resize", "watermark", "detect"):
        assert set(services[decoder]["networks"]) == {"inside"}
    assert not networks["vision"].get("internal")
    assert [name for name in services if "vision" in services[name]["networks"]] == ["vision"]

    vision = services["vision"]
    assert set(vision["networks"]) == {"inside", "vision"}
    assert vision["command"] == ["--role", "vision"]
    assert vision["image"] == services["api"]["image"]
    assert vision["volumes"] == services["resize"]["volumes"]
    assert vision["environment"]["VISION_KEY"] == "your-key"
    assert vision["read_only"]
    assert "secrets" not in vision


def _render(folder: Path, base: str) -> tuple[Object, ...]:
    shutil.copytree(DOCS / "example/vision", folder / "vision")
    start = os.path.relpath(DEPLOY / base, folder.resolve())
    overlay = {"resources": [start], **yaml.safe_load(OVERLAY)}
    (folder / "kustomization.yaml").write_text(yaml.safe_dump(overlay))
    return kustomize(folder)


@pytest.mark.parametrize("base", OVERLAYS)
def test_kubernetes_gives_only_vision_the_key_and_a_way_out(tmp_path: Path, base: str) -> None:
    objects = _render(tmp_path, base)
    policies = [each for each in objects if each["kind"] == "NetworkPolicy"]
    deployments = [Workload(each) for each in objects if each["kind"] == "Deployment"]
    roles = {each.name: each for each in deployments if PIPELINE_POD.items() <= each.labels.items()}
    vision = roles.pop("vision")
    resize = roles["resize"]

    for decoder in ("resize", "watermark", "detect"):
        assert not allowed(policies, Peer(roles[decoder].labels), SERVICE, 443)
    for role in roles.values():
        assert "vision" not in strings(role.pod)
    peer = Peer(vision.labels)
    assert allowed(policies, peer, SERVICE, 443)
    assert not allowed(policies, peer, address("10.1.2.3"), 443)
    assert allowed(policies, peer, Peer({NAME: "rabbitmq"}, ports={"amqp": 5672}), 5672)
    assert allowed(policies, peer, Peer({NAME: "mongodb"}, ports={"mongodb": 27017}), 27017)

    assert resize.main["args"] == ["--role", "resize,classifier"]
    assert vision.main["args"] == ["--role", "vision"]
    assert vision.main["envFrom"] == [*resize.main["envFrom"], {"secretRef": {"name": "vision"}}]
    assert vision.main["image"] == "registry.example/photo-checks:1.0"
    for field in ("env", "volumeMounts", "securityContext"):
        assert vision.main[field] == resize.main[field]
    for field in ("volumes", "securityContext"):
        assert vision.pod[field] == resize.pod[field]
